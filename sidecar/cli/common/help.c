/* Prints `stepdown SUBCOMMAND --help` from the subcommand's tables. */
#include <string.h>

#include "base/text.h"
#include "cli/common/cli.h"

#define HELP_COLUMN  26
#define USAGE_INDENT 9

static void print_option(FILE *to, const char *name, const char *arg, const char *help)
{
        int used = fprintf(to, "  --%s", name);

        if (arg) {
                (void)fprintf(to, " %s", arg);
                used += 1 + text_columns(arg, strlen(arg));
        }
        if (used >= HELP_COLUMN) {
                (void)fputc('\n', to);
                used = 0;
        }
        (void)fprintf(to, "%*s", HELP_COLUMN - used, "");
        text_print_wrapped(to, HELP_COLUMN, HELP_COLUMN, help);
}

static void print_options(const struct cli_verb *verb, FILE *to)
{
        const struct cli_section *next = verb->sections;

        (void)fprintf(to, "\noptions:\n");
        print_option(to, "help", NULL, "print this help");
        for (size_t i = 0; i < verb->n_options; i++) {
                const struct cli_option *o = &verb->options[i];

                cli_print_heading(&next, o->name, to);
                if (o->help)
                        print_option(to, o->name, o->arg, o->help);
        }
}

static void print_paragraph(FILE *to, const char *text)
{
        (void)fputc('\n', to);
        text_print_wrapped(to, 0, 0, text);
}

void cli_print_heading(const struct cli_section **next, const char *name, FILE *to)
{
        const struct cli_section *section = *next;

        if (!section || !section->first || strcmp(section->first, name) != 0)
                return;
        (void)fprintf(to, "\n%s:\n", section->title);
        *next = section + 1;
}

void cli_print_verb_help(const struct cli_verb *verb, FILE *to)
{
        const struct cli_option *object = cli_object_option(verb);
        int column = fprintf(to, "usage: stepdown %s ", verb->name);

        text_print_wrapped(to, column, USAGE_INDENT, verb->synopsis);
        print_paragraph(to, verb->summary);
        if (verb->details)
                print_paragraph(to, verb->details);
        if (object)
                (void)fprintf(to, "\nThe %s can be given as an argument or with --%s.\n", object->name,
                              object->name);
        if (verb->examples) {
                (void)fprintf(to, "\nexamples:\n");
                text_print_lines(to, "  ", verb->examples);
        }
        print_options(verb, to);
        if (verb->exits)
                (void)fprintf(to, "\nexit status:\n");
        for (const struct cli_exit_row *e = verb->exits; e && e->help; e++) {
                column = fprintf(to, "  %3d  ", e->status);
                text_print_wrapped(to, column, column, e->help[0] ? e->help : cli_exit_find(e->status)->help);
        }
}
