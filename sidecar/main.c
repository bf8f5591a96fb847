/* stepdown-sidecar: options, configuration, and the daemon. */
#include <errno.h>
#include <getopt.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/config_environment.h"
#include "base/parse.h"
#include "base/process_metrics.h"
#include "base/no_memory.h"
#include "base/slog.h"
#include "drain/unused_keys.h"
#include "kube/gate.h"
#include "kube/gate_verify.h"
#include "kube/taint_watch.h"
#include "platform.h"
#include "probes.h"
#include "sidecar.h"

#define OVERRIDES_MAX 64

struct options {
        const char *config;
        bool config_given, check, help, version;
        bool help_config;
        const char *verify_limit; /* NULL: do not verify */
        const char *overrides[OVERRIDES_MAX + 1];
        size_t n_overrides;
};

static int usage_error(const char *what, const char *argument)
{
        (void)fprintf(stderr, "stepdown-sidecar: %s '%s'; see stepdown-sidecar --help\n", what, argument);
        return -EINVAL;
}

static int parse_options(int argc, char **argv, struct options *o)
{
        static const struct option known[] = {
                {"config", required_argument, nullptr, 'c'}, {"set", required_argument, nullptr, 's'},
                {"check-config", no_argument, nullptr, 'k'}, {"verify-gate", required_argument, nullptr, 'g'},
                {"help", no_argument, nullptr, 'h'},         {"help-config", no_argument, nullptr, 'H'},
                {"version", no_argument, nullptr, 'v'},      {},
        };

        for (int option; (option = getopt_long(argc, argv, "", known, nullptr)) != -1;) {
                switch (option) {
                case 'c':
                        o->config = optarg;
                        o->config_given = true;
                        break;
                case 's':
                        if (o->n_overrides == OVERRIDES_MAX)
                                return usage_error("too many uses of", "--set");
                        o->overrides[o->n_overrides++] = optarg;
                        break;
                case 'k':
                        o->check = true;
                        break;
                case 'g':
                        o->verify_limit = optarg;
                        break;
                case 'h':
                        o->help = true;
                        break;
                case 'H':
                        o->help_config = true;
                        break;
                case 'v':
                        o->version = true;
                        break;
                default: /* getopt_long() has printed the problem */
                        (void)fputs("See stepdown-sidecar --help.\n", stderr);
                        return -EINVAL;
                }
        }
        return optind < argc ? usage_error("unknown argument", argv[optind]) : 0;
}

static void print_help(void)
{
        printf("usage: stepdown-sidecar [OPTIONS]\n\n"
               "Makes a broker's stop wait until it is safe, for a graceful shutdown.\n\n"
               "options:\n"
               "  --config FILE           configuration file (default " SIDECAR_CONFIG_DEFAULT ")\n"
               "  --set KEY=VALUE         override one key; may be repeated\n"
               "  --check-config          check the configuration and exit\n"
               "  --verify-gate LIMIT     test the stand-alone gate's configuration until it works, and "
               "exit\n"
               "  --help                  print this help and every configuration key\n"
               "  --help-config           list every key with its default\n"
               "  --version               print the version\n"
               "\nconfiguration keys (YAML; environment " SIDECAR_ENV_PREFIX "KEY):\n\n");
        config_print_help(sidecar_config_rows, sidecar_config_n_rows);
}

/* Runs every check, so that one run reports all problems. */
static int load(const struct options *o, struct sidecar_config *config, char **error)
{
        static int (*const checks[])(const struct sidecar_config *, char **) = {
                sidecar_config_log_in, probes_check, gate_check, taint_watch_check, platform_check};
        int r = sidecar_config_load(o->config, o->overrides, config, error);
        /* A verification only logs in. It serves nothing, and has no certificate to serve with. */
        size_t n_checks = o->verify_limit ? 1 : ARRAY_SIZE(checks);

        for (size_t i = 0; config->filled && i < n_checks; i++) {
                cleanup_with(freep) char *problem = NULL;

                if (checks[i](config, &problem) < 0)
                        r = config_problem(error, "%s", problem ? problem : "out of memory");
        }
        return r;
}

static int run(struct sidecar_config *config, const struct sidecar_source *from)
{
        cleanup_with(sidecar_freep) struct sidecar *s = NULL;
        int r;

        process_metrics_register();
        (void)signal(SIGPIPE, SIG_IGN); /* a reader of our standard error may go away */
        r = sidecar_new(config, from, &s);
        if (r < 0) {
                slog_error("sidecar-failed", "cannot start; check the control socket and the state directory",
                           SL_STR("socket", config->control_socket), SL_STR("state_dir", config->state_dir),
                           SL_ERR(r));
                return 1;
        }
        r = sidecar_run(s);
        s = sidecar_free(s);
        return r < 0 ? 1 : 0;
}

static int verify(const struct sidecar_config *config, const char *limit)
{
        int64_t limit_ms;

        if (parse_duration_ms(limit, 1000, &limit_ms) < 0) {
                (void)usage_error("--verify-gate needs a duration such as 30s, not", limit);
                return 64;
        }
        if (!sidecar_is_gate(config)) {
                (void)fputs("stepdown-sidecar: --verify-gate needs the key gate.selector\n", stderr);
                return 78;
        }
        (void)signal(SIGPIPE, SIG_IGN);
        return gate_verify(config, limit_ms);
}

int main(int argc, char **argv)
{
        cleanup_with(sidecar_config_donep) struct sidecar_config config = {0};
        struct options o = {.config = SIDECAR_CONFIG_DEFAULT};
        cleanup_with(freep) char *error = NULL;

        /* By default the threshold rises, and each thread's heap would keep the size of its largest view. */
        (void)mallopt(M_MMAP_THRESHOLD, 128 * 1024);
        no_memory_guard_json();
        if (parse_options(argc, argv, &o) < 0)
                return 64;
        if (o.help || o.help_config || o.version) {
                if (o.help)
                        print_help();
                else if (o.help_config)
                        config_print_help(sidecar_config_rows, sidecar_config_n_rows);
                else
                        printf("stepdown-sidecar " STEPDOWN_VERSION "\n");
                return 0;
        }
        slog_init("stepdown-sidecar");
        /* Without a file where nobody named one, defaults and environment do. */
        if (!o.config_given && access(o.config, F_OK) < 0)
                o.config = NULL;
        if (load(&o, &config, &error) < 0) {
                config_print_problems("stepdown-sidecar", error);
                return 78; /* EX_CONFIG */
        }
        unused_keys_warn(&config);
        config_environment_warn(&(struct config_environment){
                .rows = sidecar_config_rows, .n_rows = sidecar_config_n_rows, .prefix = SIDECAR_ENV_PREFIX});
        if (o.verify_limit)
                return verify(&config, o.verify_limit);
        if (o.check) {
                printf("configuration is valid\n");
                return 0;
        }
        return run(&config, &(struct sidecar_source){o.config, o.overrides});
}
