/* stepdown-broker: arguments, signals, and the control loop on the main thread. */
#include <errno.h>
#include <getopt.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "base/cgroup_limit.h"
#include "base/process_metrics.h"
#include "base/signals.h"
#include "base/no_memory.h"
#include "base/slog.h"
#include "config/config.h"
#include "config/kafka_keys.h"
#include "config/variables.h"
#include "server/private_tmp.h"
#include "server/server.h"

#define MAX_OVERRIDES     64
#define EXIT_SESSION_LOST 75 /* EX_TEMPFAIL: another start may do */

static const char usage[] =
        "Usage: stepdown-broker [--config FILE] [--set KEY=VALUE]...\n\n"
        "A replicated, Kafka-compatible message broker. SIGTERM starts a controlled shutdown: the broker\n"
        "transfers leadership to in-sync replicas, then exits. A second SIGTERM stops it immediately.\n\n"
        "  --config FILE      YAML or Kafka's server.properties; the environment sets keys as STEPDOWN_KEY\n"
        "  --set KEY=VALUE    override one key; may be repeated\n"
        "  --check-config     validate the configuration and exit\n"
        "  --help-config      list every key with its default\n"
        "  --help-kafka-keys  list the Kafka keys that are ignored or rejected\n"
        "  --help             print this help\n"
        "  --version          print the version\n\n"
        "Exit status: 0 stopped on request, 1 failed, 64 invalid command line or configuration, 75 the\n"
        "ZooKeeper session was lost and reconnecting failed or is disabled.\n";

struct arguments {
        const char *config;
        const char *overrides[MAX_OVERRIDES + 1];
        size_t n_overrides;
        bool check;
};

enum { OPT_CONFIG = 1, OPT_SET, OPT_CHECK, OPT_HELP_CONFIG, OPT_HELP_KAFKA, OPT_HELP, OPT_VERSION };

static const struct option options[] = {
        {"config", required_argument, NULL, OPT_CONFIG},
        {"set", required_argument, NULL, OPT_SET},
        {"check-config", no_argument, NULL, OPT_CHECK},
        {"help-config", no_argument, NULL, OPT_HELP_CONFIG},
        {"help-kafka-keys", no_argument, NULL, OPT_HELP_KAFKA},
        {"help", no_argument, NULL, OPT_HELP},
        {"version", no_argument, NULL, OPT_VERSION},
        {NULL, 0, NULL, 0},
};

/* Returns -1 to go on, else the exit status. */
static int parse_arguments(int argc, char **argv, struct arguments *a)
{
        for (int o; (o = getopt_long(argc, argv, "", options, NULL)) != -1;) {
                switch (o) {
                case OPT_CONFIG:
                        a->config = optarg;
                        break;
                case OPT_SET:
                        if (a->n_overrides == MAX_OVERRIDES) {
                                fprintf(stderr, "stepdown-broker: --set may be given at most %d times\n",
                                        MAX_OVERRIDES);
                                return 64;
                        }
                        a->overrides[a->n_overrides++] = optarg;
                        break;
                case OPT_CHECK:
                        a->check = true;
                        break;
                case OPT_HELP_CONFIG:
                        broker_config_print_help();
                        return 0;
                case OPT_HELP_KAFKA:
                        kafka_keys_print();
                        return 0;
                case OPT_HELP:
                        fputs(usage, stdout);
                        return 0;
                case OPT_VERSION:
                        puts("stepdown-broker " STEPDOWN_VERSION);
                        return 0;
                default:
                        fputs("Try 'stepdown-broker --help'.\n", stderr);
                        return 64;
                }
        }
        if (optind < argc) {
                fprintf(stderr, "stepdown-broker: '%s' is not an option\nTry 'stepdown-broker --help'.\n",
                        argv[optind]);
                return 64;
        }
        return -1;
}

struct process {
        struct loop *loop;
        struct server *server;
        struct signals *signals;
};

static void on_signal(int signo, void *userdata)
{
        struct process *p = userdata;

        if (signo == SIGHUP)
                server_reload(p->server);
        else
                server_stop(p->server, strsignal(signo));
}

/* The usual soft limit of 1,024 would leave room for few clients (server/descriptors_core.h). */
static void raise_file_limit(void)
{
        struct rlimit l;

        if (getrlimit(RLIMIT_NOFILE, &l) == 0 && l.rlim_cur < l.rlim_max) {
                l.rlim_cur = l.rlim_max;
                (void)setrlimit(RLIMIT_NOFILE, &l); /* then the old limit holds */
        }
}

/* After a large request, glibc raises its thresholds until each arena may keep 64 MiB of freed memory, and
 * it creates up to eight arenas per core. A small memory limit cannot afford that. The threshold applies to
 * each arena, so the total is bounded only if their number is too. */
static void bound_free_memory(int64_t configured_bytes)
{
        int64_t usable_bytes = cgroup_usable_memory("");
        int64_t bytes = MIN(usable_bytes, configured_bytes ?: INT64_MAX) / 32;

        if (bytes >= 32 * 1024 * 1024)
                return;
        /* A failure leaves the defaults. */
        (void)mallopt(M_MMAP_THRESHOLD, (int)bytes);
        (void)mallopt(M_TRIM_THRESHOLD, (int)bytes);
        (void)mallopt(M_ARENA_MAX, 2);
}

static int run(const struct broker_config *c)
{
        struct process p = {0};
        int r;

        (void)signal(SIGPIPE, SIG_IGN);
        bound_free_memory(c->memory_limit_bytes);
        process_metrics_register();
        r = loop_new("control", &p.loop);
        if (r == 0)
                r = signals_new(p.loop, 0, on_signal, &p, &p.signals);
        if (r == 0)
                r = server_new(p.loop, c, &p.server);
        if (r < 0) {
                slog_error("start-failed", "the broker could not start",
                           SL_MESSAGE_ID("a521211e8f444840be9b7885ce1f4bc7"), SL_ERR(r));
        } else {
                r = loop_run(p.loop);
                if (r == 0)
                        r = server_result(p.server);
        }
        p.server = server_free(p.server);
        p.signals = signals_free(p.signals);
        p.loop = loop_free(p.loop);
        if (r == -EOWNERDEAD)
                return EXIT_SESSION_LOST;
        return r < 0 ? 1 : 0;
}

/* Files are checked even if @error lists problems, provided that the listeners are known. */
static int check(const struct broker_config *c, bool loaded, char **error)
{
        cleanup_with(freep) char *files_error = NULL;

        if (c->listeners_valid && server_check_files(c, &files_error) < 0)
                return config_problem(error, "%s", files_error ? files_error : "out of memory");
        return loaded ? 0 : -EINVAL;
}

int main(int argc, char **argv)
{
        struct arguments a = {0};
        struct broker_config c = {0};
        const struct config_environment variables = broker_variables();
        cleanup_with(freep) char *error = NULL;
        int r;

        r = parse_arguments(argc, argv, &a);
        if (r >= 0)
                return r;
        slog_init("stepdown-broker");
        no_memory_guard_json();
        raise_file_limit();
        (void)umask(umask(S_IRWXO) | S_IRWXO); /* other users of the host must not read the records */
        config_environment_warn(&variables);
        r = broker_config_load(a.config, a.overrides, &c, &error);
        if (r == 0)
                r = private_tmp_check(&c, &error);
        if (a.check)
                r = check(&c, r == 0, &error);
        if (r < 0)
                config_print_problems("stepdown-broker", error);
        else if (a.check)
                puts("configuration is valid");
        r = r < 0 ? 64 : a.check ? 0 : run(&c);
        broker_config_done(&c);
        return r;
}
