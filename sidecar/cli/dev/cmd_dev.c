/* stepdown dev: a local cluster for development and tests. */
#include <errno.h>
#include <string.h>

#include "cli/common/verbs.h"
#include "cli/dev/dev_run.h"

#define DEFAULT_BROKERS 3

struct options {
        const char *dir;
        int32_t n_brokers, broker; /* 0: not given */
};

static const struct cli_option options[] = {
        {"dir", CLI_STRING, offsetof(struct options, dir), "PATH",
         "directory for the cluster's configuration, data and logs", 0, 0},
        {"brokers", CLI_INT32, offsetof(struct options, n_brokers), "N",
         "up: number of brokers in a new cluster (default 3)", 1, DEV_BROKERS_MAX},
        {"broker", CLI_INT32, offsetof(struct options, broker), "N", "restart: the broker to restart", 1,
         DEV_BROKERS_MAX},
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, ""},
        {CLI_FAILED, ""},
        {CLI_USAGE, ""},
        {0, NULL},
};

static int up(const struct options *o)
{
        struct dev_programs programs;
        struct dev_cluster c;
        int r = dev_programs_find(&programs);

        if (r == 0)
                r = dev_cluster_open(o->dir, o->n_brokers ?: DEFAULT_BROKERS, &c);
        if (r != 0)
                return r;
        if (o->n_brokers && o->n_brokers != c.n_brokers)
                return dev_fail(-EINVAL, "the cluster in %s was created with --brokers %d; use another --dir",
                                o->dir, c.n_brokers);
        r = dev_run_up(&c, &programs);
        if (r < 0)
                return r;
        printf("The cluster is running at ");
        dev_cluster_print_bootstrap(&c, stdout);
        printf("\n");
        return 0;
}

static int open_running(const struct options *o, struct dev_cluster *ret)
{
        int r = dev_cluster_open(o->dir, 0, ret);

        if (r == 0 && !dev_process_is_running(&ret->zookeeper))
                return dev_fail(-ESRCH, "the cluster in %s is not running; start it with stepdown dev up",
                                o->dir);
        return r;
}

static int env(const struct options *o)
{
        struct dev_cluster c;
        int r = open_running(o, &c);

        if (r < 0)
                return r;
        printf("export STEPDOWN_BOOTSTRAP=");
        dev_cluster_print_bootstrap(&c, stdout);
        printf("\nexport STEPDOWN_ENDPOINTS=");
        dev_cluster_print_endpoints(&c, stdout);
        printf("\n");
        return 0;
}

static int restart(const struct options *o)
{
        struct dev_programs programs;
        struct dev_cluster c;
        int r = dev_programs_find(&programs);

        if (r == 0)
                r = open_running(o, &c);
        if (r != 0)
                return r;
        if (o->broker > c.n_brokers)
                return dev_fail(-EINVAL, "the cluster in %s has no broker %d", o->dir, o->broker);
        r = dev_run_stop_broker(&c.brokers[o->broker - 1]);
        return r < 0 ? r : dev_run_up(&c, &programs);
}

static int down(const struct options *o)
{
        struct dev_cluster c;
        int r = dev_cluster_open(o->dir, 0, &c);

        if (r == 0)
                r = dev_run_down(&c);
        if (r == 0)
                printf("The cluster is stopped. Its data remains in %s\n", o->dir);
        return r;
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        static const struct {
                const char *name;
                int (*run)(const struct options *o);
        } actions[] = {{"up", up}, {"env", env}, {"restart", restart}, {"down", down}};
        struct options o = {0};
        int n, status;

        if (!cli_begin(self, argc, argv, &o, &n, &status))
                return status;
        for (size_t i = 0; n == 1 && i < ARRAY_SIZE(actions); i++) {
                if (strcmp(argv[1], actions[i].name) != 0)
                        continue;
                if (!o.dir || !o.dir[0])
                        return cli_usage(self, "specify the cluster's directory with --dir");
                if (o.n_brokers && actions[i].run != up)
                        return cli_usage(self, "--brokers applies only to up");
                if ((o.broker > 0) != (actions[i].run == restart))
                        return cli_usage(self, "restart requires --broker, and no other action takes it");
                return actions[i].run(&o) < 0 ? CLI_FAILED : CLI_OK;
        }
        return cli_usage(self, "specify one of up, env, restart or down");
}

const struct cli_verb cli_verb_dev = {
        .name = "dev",
        .synopsis = "up|env|restart|down --dir PATH [OPTIONS]",
        .summary = "run a local cluster for development",
        .details = "up starts ZooKeeper, the brokers and their sidecars on 127.0.0.1 and returns when they\n"
                   "serve. env prints their addresses for eval. restart restarts one broker. down stops\n"
                   "the cluster and keeps its data.",
        .examples = "stepdown dev up --dir /tmp/cluster\n"
                    "stepdown dev down --dir /tmp/cluster",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
        .actions = "up|env|restart|down",
};
