/* stepdown dev: a local cluster for development and tests. */
#include <errno.h>
#include <limits.h>
#include <string.h>

#include "cli/common/verbs.h"
#include "cli/dev/dev_config.h"
#include "cli/dev/dev_net.h"
#include "cli/dev/dev_roll.h"
#include "cli/dev/dev_run.h"
#include "cli/dev/dev_settings.h"

#define DEFAULT_BROKERS    3
#define DEFAULT_PORT       9092
#define DEFAULT_ADMIN_PORT 9644
#define AT(member)         offsetof(struct options, member)

struct options {
        const char *dir;
        bool has_default_dir, foreground;
        int32_t n_brokers, broker, port; /* 0: not given */
        struct cli_list settings;
};

static const struct cli_option options[] = {
        {"dir", CLI_STRING, AT(dir), "PATH",
         "directory for the cluster's configuration, data and logs (default ~/.local/state/stepdown/dev)", 0,
         0},
        {"brokers", CLI_INT32, AT(n_brokers), "N", "up: number of brokers in a new cluster (default 3)", 1,
         DEV_BROKERS_MAX},
        {"port", CLI_INT32, AT(port), "PORT",
         "up: port of broker 1, which the others follow (default 9092; with --dir, any free ports)", 1,
         DEV_FIRST_PORT_MAX},
        {"set", CLI_LIST, AT(settings), "KEY=VALUE", "up: store a setting for all brokers; KEY= removes it",
         0, 0},
        {"foreground", CLI_FLAG, AT(foreground), NULL,
         "up: run until Ctrl-C or SIGTERM, then stop the cluster", 0, 0},
        {"broker", CLI_INT32, AT(broker), "N", "restart: the broker to restart", 1, DEV_BROKERS_MAX},
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, ""},         {CLI_FAILED, ""}, {CLI_USAGE, ""}, {CLI_UNAVAILABLE, ""},
        {CLI_INCOMPLETE, ""}, {CLI_RISK, ""},   {0, NULL},
};

static int choose_ports(const struct options *o, struct dev_cluster *c)
{
        bool is_new = c->zookeeper_port == 0, is_down = dev_cluster_is_down(c);

        /* Running brokers would keep their addresses. */
        if (o->port && o->port != c->first_port && !is_down)
                return dev_fail(-EBUSY, "the cluster in %s runs on other ports; run stepdown dev down first",
                                o->dir);
        if (o->port)
                c->first_port = o->port;
        if (c->first_port == 0 && ((is_new && o->has_default_dir) || dev_image_is_inside()))
                c->first_port = DEFAULT_PORT;
        /* The other subcommands look there if they are given no address. */
        for (int i = 0; is_down && o->has_default_dir && i < c->n_brokers; i++)
                if (dev_port_reserve(DEFAULT_ADMIN_PORT + i) == 0)
                        c->brokers[i].admin_port = DEFAULT_ADMIN_PORT + i;
        return 0;
}

/* A stored setting that the brokers reject would also fail every later start, so they check it first. */
static int store_settings(const struct options *o, const struct dev_programs *programs, struct dev_cluster *c)
{
        int r = dev_settings_change(c->settings, &o->settings);

        if (r == 0)
                r = dev_settings_check(c->settings, programs->broker, DEV_FIRST_BROKER_CONFIG);
        return r < 0 ? r : dev_cluster_save(c);
}

static void print_running(const struct dev_cluster *c, const struct dev_image *image)
{
        printf("The cluster is running at ");
        if (image->is_inside)
                printf("%s for the host, and at %s:%d for other containers", image->mapped[0], image->name,
                       DEV_IMAGE_CONTAINER_PORT);
        else
                dev_cluster_print_bootstrap(c, stdout);
        printf("\n%s", json_object_size(c->settings) > 0 ? "Its settings are:\n" : "");
        dev_settings_print(c->settings, stdout);
}

static bool has_default_ports(const struct dev_cluster *c)
{
        return c->brokers[0].kafka_port == DEFAULT_PORT && c->brokers[0].admin_port == DEFAULT_ADMIN_PORT;
}

static void print_stopped(const struct dev_cluster *c)
{
        printf("The cluster is stopped. Its data remains in %s\n", c->dir);
}

static int up(const struct options *o, struct dev_cluster *c)
{
        struct dev_programs programs;
        struct dev_image image;
        json_auto_t *earlier = NULL;
        bool needs_roll;
        int r = dev_programs_find(&programs) ?: dev_cluster_open(o->dir, o->n_brokers ?: DEFAULT_BROKERS, c);

        if (r != 0)
                return r;
        if (o->n_brokers && o->n_brokers != c->n_brokers)
                return dev_fail(-EINVAL, "the cluster in %s was created with --brokers %d; use another --dir",
                                o->dir, c->n_brokers);
        earlier = json_copy(c->settings);
        r = choose_ports(o, c) ?: dev_image_read(c, &image) ?: dev_config_write(c, &image);
        /* A container's arguments are its whole configuration, whatever an earlier one left in the volume. */
        if (r == 0 && image.is_inside && o->foreground)
                (void)json_object_clear(c->settings);
        /* The check also shows the warnings about the environment, which would otherwise stay in the logs. */
        if (r == 0 && (o->settings.n > 0 || o->foreground || o->has_default_dir))
                r = store_settings(o, &programs, c);
        needs_roll = dev_cluster_has_running_brokers(c) && !json_equal(earlier, c->settings);
        r = r ?: dev_run_up(c, &programs);
        if (r != 0)
                return r;
        print_running(c, &image);
        if (o->has_default_dir && !image.is_inside && !has_default_ports(c))
                printf("Run eval \"$(stepdown dev env)\" so that other stepdown commands find it.\n");
        if (needs_roll)
                printf("Run stepdown dev roll to apply the change to the running brokers.\n");
        if (!o->foreground)
                return 0;
        (void)fflush(stdout); /* main() reports a failure */
        r = dev_run_foreground(c);
        if (r == 0)
                print_stopped(c);
        return r;
}

static int open_running(const struct options *o, struct dev_cluster *ret)
{
        int r = dev_cluster_open(o->dir, 0, ret);

        if (r == 0 && !dev_process_is_running(&ret->zookeeper))
                return dev_fail(-ESRCH, "the cluster in %s is not running; start it with stepdown dev up",
                                o->dir);
        return r;
}

static int env(const struct options *o, struct dev_cluster *c)
{
        int r = open_running(o, c);

        if (r < 0)
                return r;
        printf("export STEPDOWN_BOOTSTRAP=");
        dev_cluster_print_bootstrap(c, stdout);
        printf("\nexport STEPDOWN_ENDPOINTS=");
        dev_cluster_print_endpoints(c, stdout);
        printf("\n");
        return 0;
}

static int restart(const struct options *o, struct dev_cluster *c)
{
        struct dev_programs programs;
        struct dev_image image;
        int r = dev_programs_find(&programs) ?: open_running(o, c) ?: dev_image_read(c, &image);

        if (r != 0)
                return r;
        if (o->broker > c->n_brokers)
                return dev_fail(-EINVAL, "the cluster in %s has no broker %d", o->dir, o->broker);
        r = dev_run_stop_broker(&c->brokers[o->broker - 1]) ?: dev_config_write(c, &image);
        return r < 0 ? r : dev_run_up(c, &programs);
}

static int roll(const struct options *o, struct dev_cluster *c)
{
        return open_running(o, c) ?: dev_roll(c);
}

static int down(const struct options *o, struct dev_cluster *c)
{
        int r = dev_cluster_open(o->dir, 0, c) ?: dev_run_down(c);

        if (r == 0)
                print_stopped(c);
        return r;
}

static bool find_default_dir(char ret[PATH_MAX])
{
        const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");

        if (state && state[0] == '/')
                return snprintf(ret, PATH_MAX, "%s/stepdown/dev", state) < PATH_MAX;
        return home && home[0] == '/' &&
               snprintf(ret, PATH_MAX, "%s/.local/state/stepdown/dev", home) < PATH_MAX;
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        static const struct {
                const char *name;
                int (*run)(const struct options *o, struct dev_cluster *c);
        } actions[] = {{"up", up}, {"env", env}, {"roll", roll}, {"restart", restart}, {"down", down}};
        cleanup_with(dev_cluster_done) struct dev_cluster c = {0};
        char default_dir[PATH_MAX];
        struct options o = {0};
        int n, status;

        if (!cli_begin(self, argc, argv, &o, &n, &status))
                return status;
        o.has_default_dir = !o.dir && find_default_dir(default_dir);
        if (o.has_default_dir)
                o.dir = default_dir;
        for (size_t i = 0; n == 1 && i < ARRAY_SIZE(actions); i++) {
                if (strcmp(argv[1], actions[i].name) != 0)
                        continue;
                if (!o.dir || !o.dir[0])
                        return cli_usage(self, "specify the cluster's directory with --dir");
                if ((o.n_brokers || o.port || o.settings.n || o.foreground) && actions[i].run != up)
                        return cli_usage(self, "--brokers, --port, --set and --foreground apply only to up");
                if ((o.broker > 0) != (actions[i].run == restart))
                        return cli_usage(self, "restart requires --broker, and no other action takes it");
                return actions[i].run(&o, &c) < 0 ? CLI_FAILED : CLI_OK;
        }
        return cli_usage(self, "specify one of up, env, roll, restart or down");
}

const struct cli_verb cli_verb_dev = {
        .name = "dev",
        .synopsis = "up|env|roll|restart|down [OPTIONS]",
        .summary = "run a local cluster for development",
        .details = "up starts ZooKeeper, the brokers and their sidecars on 127.0.0.1 and returns when they\n"
                   "serve. env prints their addresses for eval. roll drains and restarts each broker in\n"
                   "turn, and restart restarts one. down stops the cluster and keeps its data.",
        .examples = "stepdown dev up                      # three brokers from port 9092\n"
                    "stepdown dev up --set num.partitions=6\n"
                    "stepdown dev roll\n"
                    "stepdown dev down",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
        .actions = "up|env|roll|restart|down",
};
