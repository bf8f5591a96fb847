/* stepdown dev: a local cluster for development and tests. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>

#include "cli/common/verbs.h"
#include "cli/dev/dev_config.h"
#include "cli/dev/dev_delete.h"
#include "cli/dev/dev_environment.h"
#include "cli/dev/dev_net.h"
#include "cli/dev/dev_roll.h"
#include "cli/dev/dev_run.h"
#include "cli/dev/dev_settings.h"
#include "cli/dev/dev_watcher.h"

#define DEFAULT_BROKERS    3
#define DEFAULT_PORT       9092
#define DEFAULT_ADMIN_PORT 9644
#define RELEASE_MS         5000
#define RELEASE_POLL_MS    50
#define AT(member)         offsetof(struct options, member)

struct options {
        const char *dir;
        bool has_default_dir, foreground, delete;
        int32_t n_brokers, broker, port; /* 0: not given */
        struct cli_list settings;
};

static const struct cli_option options[] = {
        {"dir", CLI_STRING, AT(dir), "PATH",
         "directory for the cluster's configuration, data and logs (default ~/.local/state/stepdown/dev)", 0,
         0},
        {"brokers", CLI_INT32, AT(n_brokers), "N",
         "up: number of brokers in a new cluster (default: $STEPDOWN_DEV_BROKERS, or 3)", 1, DEV_BROKERS_MAX},
        {"port", CLI_INT32, AT(port), "PORT",
         "up: port of broker 1, which the others follow (default 9092; with --dir, any free ports)", 1,
         DEV_FIRST_PORT_MAX},
        {"set", CLI_LIST, AT(settings), "KEY=VALUE", "up: store a setting for all brokers; KEY= removes it",
         0, 0},
        {"foreground", CLI_FLAG, AT(foreground), NULL,
         "up: run until Ctrl-C or SIGTERM, then stop the cluster", 0, 0},
        {"broker", CLI_INT32, AT(broker), "N", "restart: the broker to restart", 1, DEV_BROKERS_MAX},
        {"delete", CLI_FLAG, AT(delete), NULL, "down: also delete the cluster's data, settings and logs", 0,
         0},
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, ""},         {CLI_FAILED, ""}, {CLI_USAGE, ""}, {CLI_UNAVAILABLE, ""},
        {CLI_INCOMPLETE, ""}, {CLI_RISK, ""},   {0, NULL},
};

/* If the user has just deleted a running cluster to start afresh or from a copy, its watcher needs a
 * moment to free the ports. dev_config_write() reports a port that stays in use. */
static void wait_for_ports(const struct dev_cluster *c)
{
        for (int i = 0, waited_ms = 0; i < c->n_brokers && waited_ms < RELEASE_MS;) {
                if (dev_port_reserve(c->first_port + i) != -EADDRINUSE) {
                        i++;
                        continue;
                }
                if (waited_ms == DEV_SILENT_MS)
                        (void)dev_fail(0, "waiting for port %d to become free", c->first_port + i);
                (void)usleep(RELEASE_POLL_MS * 1000);
                waited_ms += RELEASE_POLL_MS;
        }
}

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
        if (is_down && c->first_port > 0)
                wait_for_ports(c);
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
        if (dev_cluster_is_deleted(c))
                printf("The cluster is stopped, and its data in %s is deleted\n", c->dir);
        else
                printf("The cluster is stopped. Its data remains in %s\n", c->dir);
}

static int open_or_create(const struct options *o, struct dev_cluster *c)
{
        int32_t wanted = o->n_brokers;
        int r = wanted ? 0 : dev_environment_brokers(&wanted);

        r = r ?: dev_cluster_open(o->dir, wanted ?: DEFAULT_BROKERS, c);
        if (r != 0)
                return r;
        if (o->n_brokers && o->n_brokers != c->n_brokers)
                return dev_fail(
                        -EINVAL,
                        "the cluster in %s was created with --brokers %d; use another --dir, or delete it "
                        "with stepdown dev down --delete",
                        o->dir, c->n_brokers);
        /* No error, because the variable also reaches the commands on clusters that --brokers has sized. */
        if (wanted && wanted != c->n_brokers)
                (void)dev_fail(0,
                               "ignoring " DEV_BROKERS_VARIABLE
                               ", because the cluster in %s was created with --brokers %d",
                               o->dir, c->n_brokers);
        return dev_watcher_settle(c);
}

static int up(const struct options *o, struct dev_cluster *c)
{
        struct dev_programs programs;
        struct dev_image image;
        json_auto_t *earlier = NULL;
        bool needs_roll;
        int r = dev_programs_find(&programs) ?: open_or_create(o, c);

        if (r != 0)
                return r;
        earlier = json_copy(c->settings);
        r = choose_ports(o, c) ?: dev_image_choose_addresses(c, o->foreground) ?: dev_image_read(c, &image) ?: dev_config_write(c, &image);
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
        int r = dev_programs_find(&programs) ?: open_running(o, c) ?: dev_image_choose_addresses(c, false) ?: dev_image_read(c, &image);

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
        cleanup_with(closep) int origin_fd = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
        int r;

        /* A script that starts afresh also runs before there is a cluster, and after a failed first start. */
        if (o->delete && dev_cluster_is_vacant(o->dir)) {
                printf("There is no cluster to delete in %s\n", o->dir);
                return 0;
        }
        r = dev_cluster_open(o->dir, 0, c) ?: dev_run_down(c);
        if (r == 0 && o->delete)
                r = dev_delete(c, origin_fd);
        if (r == 0)
                print_stopped(c);
        return r;
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        static const struct {
                const char *name;
                int (*run)(const struct options *o, struct dev_cluster *c);
                bool starts_processes;
        } actions[] = {{"up", up, true},
                       {"env", env, false},
                       {"roll", roll, true},
                       {"restart", restart, true},
                       {"down", down, false}};
        cleanup_with(dev_cluster_done) struct dev_cluster c = {0};
        char default_dir[PATH_MAX];
        struct options o = {0};
        int n, status;

        if (!cli_begin(self, argc, argv, &o, &n, &status))
                return status;
        o.has_default_dir = !o.dir && local_cluster_default_dir(default_dir);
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
                if (o.delete && actions[i].run != down)
                        return cli_usage(self, "--delete applies only to down");
                if (actions[i].starts_processes && dev_environment_isolate(dev_image_is_inside()) < 0)
                        return CLI_FAILED;
                return actions[i].run(&o, &c) < 0 ? CLI_FAILED : CLI_OK;
        }
        return cli_usage(self, "specify one of up, env, roll, restart or down");
}

const struct cli_verb cli_verb_dev = {
        .name = "dev",
        .synopsis = "up|env|roll|restart|down [OPTIONS]",
        .summary = "run a local cluster for development",
        .details = "up starts ZooKeeper, the brokers and their sidecars on loopback and returns when they\n"
                   "serve. env prints their addresses for eval. roll drains and restarts each broker in\n"
                   "turn, and restart restarts one. down stops the cluster and keeps its data,\n"
                   "unless --delete is given.",
        .examples = "stepdown dev up                      # three brokers from port 9092\n"
                    "stepdown dev up --set num.partitions=6\n"
                    "stepdown dev roll\n"
                    "stepdown dev down --delete",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
        .actions = "up|env|roll|restart|down",
};
