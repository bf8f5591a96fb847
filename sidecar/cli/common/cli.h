/* The command line `stepdown`: one table of verbs, one table of options a verb.
 *
 * --help, --version and shell completion are printed from these tables, so a row carries its own help text. A
 * verb lives in cmd_<verb>.c, exports one `const struct cli_verb`, and gets a line in the table of verbs.c.
 * Runs on the main thread. */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "base/util.h"

/* Exit statuses, the same for every verb (sysexits.h where it has one); cli_exits says what they mean. */
enum cli_exit {
        CLI_OK = 0,
        CLI_FAILED = 1,
        CLI_USAGE = 64,       /* EX_USAGE */
        CLI_UNAVAILABLE = 69, /* EX_UNAVAILABLE: nobody who could answer was reachable */
        CLI_INCOMPLETE = 75,  /* EX_TEMPFAIL: trying again later may succeed */
        CLI_BROKER_GONE = 76, /* the broker ended meanwhile */
        CLI_RISK = 80,        /* it would do harm */
};

enum cli_option_type {
        CLI_FLAG,        /* bool, no argument */
        CLI_STRING,      /* const char *, points into argv */
        CLI_LIST,        /* struct cli_list: may be given several times */
        CLI_MAYBE,       /* const char *; "" when no value follows (next is an option, or the end) */
        CLI_INT32,       /* int32_t, within min..max */
        CLI_DURATION_MS, /* int64_t; "25min", "30s", a bare number is seconds */
        CLI_REJECTED,    /* no member: a likely mistake, for which `arg` names the right option */
};

#define CLI_LIST_MAX 32

struct cli_list {
        const char *items[CLI_LIST_MAX]; /* point into argv */
        size_t n;
};

struct cli_option {
        const char *name; /* without the dashes; given as --name VALUE or --name=VALUE, with '-' or '.'
                             between words: the tools of Kafka 0.8 had both (R43) */
        enum cli_option_type type;
        size_t offset;    /* of the member in the verb's options struct */
        const char *arg;  /* what --help calls the argument; NULL for flags */
        const char *help; /* NULL: another spelling, taken but not shown */
        int64_t min, max; /* CLI_INT32; both 0: any */
};

/* What a status means whatever the verb: for `stepdown --help`, the manual page and --json. Ends with a row
 * whose name is NULL. */
struct cli_exit_meaning {
        int status;
        const char *name, *help;
};
extern const struct cli_exit_meaning cli_exits[];
const struct cli_exit_meaning *cli_exit_find(int status); /* NULL: it is not in the table */

/* A status that a verb ends with, and what it means there. */
struct cli_exit_row {
        int status;
        const char *help; /* "": nothing more than cli_exits says */
};
extern const struct cli_exit_row cli_common_exits[]; /* success, failure, usage and unavailable */

/* A heading in --help, above the option or subcommand named @first. A table of sections is in the order of
 * the rows that it divides, and ends with {0}. */
struct cli_section {
        const char *first, *title;
};

struct cli_verb {
        const char *name;
        const char *synopsis; /* what follows the name, e.g. "list|create TOPIC [OPTIONS]" */
        const char *summary;  /* one line */
        const char *details;  /* a paragraph for `stepdown VERB --help`, or NULL */
        const struct cli_option *options;
        size_t n_options;
        const struct cli_exit_row *exits; /* ends with a row whose help is NULL; may be NULL */
        /* @argv[0] is the verb's name. Returns the exit status. */
        int (*run)(const struct cli_verb *self, int argc, char **argv);
        const char *actions;  /* "list|create": what the first argument may be; NULL: anything or nothing */
        bool json_lines;      /* --json prints an object a line, not one document */
        const char *examples; /* lines of shell, at most 78 columns each */
        const struct cli_section *sections; /* of the options, or NULL */
};

/* Fill @target from @argv by the verb's rows. Positional arguments are moved to the front of @argv (from
 * index 1) and counted in *ret_n_args. Returns 0; 1 after printing --help (the verb ends with CLI_OK);
 * -EINVAL after one line on stderr that names the option (the verb ends with CLI_USAGE). Members not named
 * keep their values. */
int cli_parse(const struct cli_verb *verb, int argc, char **argv, void *target, int *ret_n_args) must_check;
/* The same for the beginning of a verb: true: go on; false: end with *ret_status. @ret_n_args NULL: the verb
 * takes options only, and an argument is refused. */
bool cli_begin(const struct cli_verb *verb, int argc, char **argv, void *target, int *ret_n_args,
               int *ret_status) must_check;
/* For verbs whose one argument is a broker's id. *@broker is that, or what an option --broker has put there;
 * -1: none has. */
bool cli_begin_broker(const struct cli_verb *verb, int argc, char **argv, void *target, int32_t *broker,
                      int *ret_status) must_check;
/* Its second half, after cli_begin() has found @n arguments. */
bool cli_take_broker(const struct cli_verb *verb, int n, char **argv, int32_t *broker, int *ret_status)
        must_check;
/* Does the command line ask for JSON, whatever else is wrong with it? Changes nothing in @argv. */
bool cli_wants_json(const struct cli_verb *verb, int argc, char **argv);
/* The option that the subcommand's argument stands for, or NULL. */
const struct cli_option *cli_object_option(const struct cli_verb *verb);
/* If the section *@next starts at the row @name, prints its heading and advances *@next, which may be NULL.
 */
void cli_print_heading(const struct cli_section **next, const char *name, FILE *to);
void cli_print_verb_help(const struct cli_verb *verb, FILE *to);
/* One line, "stepdown VERB: SENTENCE; see stepdown VERB --help", on stderr. Returns CLI_USAGE. */
int cli_usage(const struct cli_verb *verb, const char *sentence, ...) printf_like(2, 3);
/* One line, "stepdown VERB: SENTENCE", on stderr. Returns @result, an exit status or -errno. */
int cli_fail(int result, const char *verb, const char *sentence, ...) printf_like(3, 4);
