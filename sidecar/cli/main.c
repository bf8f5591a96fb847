/* stepdown: finds the verb and runs it. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/no_memory.h"
#include "base/slog.h"
#include "base/text.h"
#include "cli/common/json_out.h"
#include "cli/common/verbs.h"

static void print_help(FILE *to)
{
        const struct cli_section *next = cli_tasks;

        (void)fprintf(to, "Stepdown is a Kafka-compatible broker with a sidecar, which waits until a stop\n"
                          "is safe and drains the broker's leadership. It also protects Apache Kafka.\n\n"
                          "usage: stepdown SUBCOMMAND [OPTIONS]\n"
                          "       stepdown SUBCOMMAND --help\n"
                          "       stepdown --version\n");
        for (size_t i = 0; i < cli_n_verbs; i++) {
                int column;

                cli_print_heading(&next, cli_verbs[i]->name, to);
                column = fprintf(to, "  %-19s ", cli_verbs[i]->name);
                text_print_wrapped(to, column, column, cli_verbs[i]->summary);
        }
        (void)fprintf(to, "\nexamples:\n"
                          "  stepdown check 2 --bootstrap-server kafka1:9092   # can broker 2 stop now?\n"
                          "  stepdown protect --dry-run                        # on a Kafka host, as root\n");
        (void)fprintf(to, "\nexit status:\n");
        for (const struct cli_exit_meaning *e = cli_exits; e->name; e++)
                (void)fprintf(to, "  %3d  %s\n", e->status, e->help);
}

/* On a full disk a part must not pass for all. A reader who went away has what he wanted. */
static int finish(int status)
{
        if ((fflush(stdout) == 0 && !ferror(stdout)) || errno == EPIPE)
                return status;
        (void)fprintf(stderr, "stepdown: cannot write to standard output: %s\n", strerror(errno));
        return status == CLI_OK ? CLI_FAILED : status;
}

static int run(const struct cli_verb *verb, int argc, char **argv)
{
        int status;

        if (cli_wants_json(verb, argc, argv))
                json_out_begin(verb);
        status = verb->run(verb, argc, argv);
        json_out_end(status);
        return finish(status);
}

int main(int argc, char **argv)
{
        const char *name = argc > 1 ? argv[1] : NULL;

        slog_init("stepdown");
        no_memory_guard_json();
        if (!name) {
                print_help(stderr);
                return CLI_USAGE;
        }
        if (strcmp(name, "help") == 0 && argc > 2 && argv[2][0] != '-') {
                static char help_option[] = "--help";

                name = argv[1] = argv[2];
                argv[2] = help_option;
        }
        if (strcmp(name, "--help") == 0 || strcmp(name, "-h") == 0 || strcmp(name, "help") == 0) {
                print_help(stdout);
                return finish(CLI_OK);
        }
        if (strcmp(name, "--version") == 0) {
                printf("stepdown " STEPDOWN_VERSION "\n");
                return CLI_OK;
        }
        for (size_t i = 0; i < cli_n_verbs; i++)
                if (strcmp(cli_verbs[i]->name, name) == 0)
                        return run(cli_verbs[i], argc - 1, argv + 1);
        (void)fprintf(stderr, "stepdown: unknown subcommand '%s'; see stepdown --help\n", name);
        return CLI_USAGE;
}
