/* Parsing of a verb's option table. */
#include "cli/common/cli.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/parse.h"
#include "base/text.h"

const struct cli_exit_meaning cli_exits[] = {
        {CLI_OK, "ok", "done"},
        {CLI_FAILED, "failed", "rejected or failed, fully or in part; see standard error"},
        {CLI_USAGE, "usage", "invalid command line or input file; nothing was changed"},
        {CLI_UNAVAILABLE, "unavailable", "no response from a broker, the controller or ZooKeeper"},
        {CLI_INCOMPLETE, "incomplete", "incomplete; a retry may succeed"},
        {CLI_BROKER_GONE, "broker-gone", "the broker exited during the operation"},
        {CLI_RISK, "risk", "unsafe; operator action required"},
        {0, NULL, NULL},
};

const struct cli_exit_row cli_common_exits[] = {
        {CLI_OK, ""}, {CLI_FAILED, ""}, {CLI_USAGE, ""}, {CLI_UNAVAILABLE, ""}, {0, NULL},
};

const struct cli_exit_meaning *cli_exit_find(int status)
{
        for (const struct cli_exit_meaning *e = cli_exits; e->name; e++)
                if (e->status == status)
                        return e;
        return NULL;
}

static bool is_name(const char *name, const char *given, size_t len)
{
        for (size_t i = 0; i < len; i++)
                if (name[i] == '\0' || name[i] != (given[i] == '.' ? '-' : given[i]))
                        return false;
        return name[len] == '\0';
}

static const struct cli_option *find_option(const struct cli_verb *verb, const char *name, size_t len)
{
        for (size_t i = 0; i < verb->n_options; i++)
                if (is_name(verb->options[i].name, name, len))
                        return &verb->options[i];
        return NULL;
}

/* For these subcommands, an argument stands for the option that names their object: `drain 2` is
 * `drain --broker 2`. The others that have an object read the argument themselves. */
const struct cli_option *cli_object_option(const struct cli_verb *verb)
{
        static const char *const objects[][2] = {
                {"configs", "topic"},       {"consume", "topic"},
                {"decommission", "broker"}, {"dev", "broker"},
                {"drain", "broker"},        {"drains", "broker"},
                {"partitions", "topic"},    {"preferred-election", "topic"},
                {"produce", "topic"},       {"shutdown-broker", "broker"},
                {"topics", "topic"},        {"unclean-election", "topic"},
                {"rebalance", "topic"},     {"users", "user"},
        };

        for (size_t i = 0; i < ARRAY_SIZE(objects); i++)
                if (strcmp(objects[i][0], verb->name) == 0)
                        return find_option(verb, objects[i][1], strlen(objects[i][1]));
        return NULL;
}

static bool is_action(const struct cli_verb *verb, const char *word)
{
        for (const char *at = verb->actions; at && *at; at += *at == '|') {
                size_t len = strcspn(at, "|");

                if (strlen(word) == len && memcmp(at, word, len) == 0)
                        return true;
                at += len;
        }
        return false;
}

static int complain(const struct cli_verb *verb, const char *what, const char *argument)
{
        return cli_fail(-EINVAL, verb->name, "%s '%s'; see stepdown %s --help", what, argument, verb->name);
}

int cli_fail(int result, const char *verb, const char *sentence, ...)
{
        char text[16384];
        va_list args;

        (void)fprintf(stderr, "stepdown %s: ", verb);
        va_start(args, sentence);
        (void)vsnprintf(text, sizeof(text), sentence, args);
        va_end(args);
        text_print_lines(stderr, "", text);
        return result;
}

int cli_usage(const struct cli_verb *verb, const char *sentence, ...)
{
        va_list args;

        (void)fprintf(stderr, "stepdown %s: ", verb->name);
        va_start(args, sentence);
        (void)vfprintf(stderr, sentence, args);
        va_end(args);
        (void)fprintf(stderr, "; see stepdown %s --help\n", verb->name);
        return CLI_USAGE;
}

static bool is_bounded(const struct cli_option *o)
{
        return o->min != 0 || o->max != 0;
}

static int complain_of_value(const struct cli_verb *verb, const struct cli_option *o, const char *value)
{
        (void)fprintf(stderr, "stepdown %s: --%s cannot be '%s': expected ", verb->name, o->name, value);
        if (o->type == CLI_DURATION_MS)
                (void)fprintf(stderr, "a duration such as 500ms, 30s or 25min");
        else if (o->type == CLI_LIST)
                (void)fprintf(stderr, "at most %d values", CLI_LIST_MAX);
        else if (!is_bounded(o))
                (void)fprintf(stderr, "a number");
        else if (o->max == INT32_MAX)
                (void)fprintf(stderr, "a number of at least %" PRId64, o->min);
        else
                (void)fprintf(stderr, "a number from %" PRId64 " to %" PRId64, o->min, o->max);
        (void)fprintf(stderr, "; see stepdown %s --help\n", verb->name);
        return -EINVAL;
}

static int store_int32(const struct cli_option *o, const char *value, void *at)
{
        return parse_int32(value, is_bounded(o) ? (int32_t)o->min : INT32_MIN,
                           is_bounded(o) ? (int32_t)o->max : INT32_MAX, at);
}

static int add_to_list(struct cli_list *l, const char *value)
{
        if (l->n == CLI_LIST_MAX)
                return -E2BIG;
        l->items[l->n++] = value;
        return 0;
}

static int store(const struct cli_option *o, const char *value, void *target)
{
        void *at = (char *)target + o->offset;

        switch (o->type) {
        case CLI_FLAG:
                *(bool *)at = true;
                return 0;
        case CLI_STRING:
        case CLI_MAYBE:
                *(const char **)at = value;
                return 0;
        case CLI_LIST:
                return add_to_list(at, value);
        case CLI_INT32:
                return store_int32(o, value, at);
        case CLI_DURATION_MS:
                return parse_duration_ms(value, 1000, at);
        case CLI_REJECTED:
                break;
        }
        return -EINVAL;
}

/* In `--topic --json` the value is missing: an option is none. Who means it says --topic=--json. */
static bool is_value(const struct cli_verb *verb, const char *word)
{
        return strncmp(word, "--", 2) != 0 || !find_option(verb, word + 2, strcspn(word + 2, "="));
}

/* A later value replaces an earlier one, but a command must not silently leave out an object that was named.
 */
static bool drops_object(const struct cli_option *o, const char *value, const void *target)
{
        static const char *const objects[] = {"topic", "group", "transactional-id", "principal", "operation",
                                              "host",  "user",  "client-id"};
        const char *before =
                o->type == CLI_STRING ? *(const char *const *)((const char *)target + o->offset) : NULL;

        for (size_t i = 0; before && i < ARRAY_SIZE(objects); i++)
                if (strcmp(o->name, objects[i]) == 0)
                        return strcmp(before, value) != 0;
        return false;
}

/* argv[*at] begins with "--". Moves *at past a value of its own. */
static int parse_one(const struct cli_verb *verb, int argc, char **argv, int *at, void *target)
{
        const char *arg = argv[*at], *name = arg + 2;
        size_t len = strcspn(name, "=");
        const char *value = name[len] == '=' ? name + len + 1 : NULL;
        const struct cli_option *o = find_option(verb, name, len);

        if (!o)
                return complain(verb, "unknown option", arg);
        if (o->type == CLI_REJECTED)
                return cli_fail(-EINVAL, verb->name, "there is no option --%s here; use %s", o->name, o->arg);
        if (o->type == CLI_FLAG && value)
                return complain(verb, "this option takes no value:", arg);
        if (o->type == CLI_MAYBE && !value)
                value = *at + 1 < argc && argv[*at + 1][0] != '-' ? argv[++*at] : "";
        if (o->type != CLI_FLAG && !value) {
                if (*at + 1 >= argc || !is_value(verb, argv[*at + 1]))
                        return complain(verb, "missing value for", arg);
                value = argv[++*at];
        }
        if (drops_object(o, value, target))
                return cli_fail(-EINVAL, verb->name, "--%s is given twice; run the command once for each",
                                o->name);
        return store(o, value, target) < 0 ? complain_of_value(verb, o, value) : 0;
}

/* Consumes the last of the *@n arguments if it is the only one besides the action. */
static int take_object(const struct cli_verb *verb, const struct cli_option *object, char **argv, int *n,
                       void *target)
{
        bool has_action = *n > 0 && is_action(verb, argv[1]);

        if (!object || *n != 1 + has_action)
                return 0;
        if (store(object, argv[*n], target) == 0) {
                --*n;
                return 0;
        }
        /* The subcommand reports a misspelled action. */
        return verb->actions && !has_action ? 0 : complain(verb, "unexpected argument", argv[*n]);
}

int cli_parse(const struct cli_verb *verb, int argc, char **argv, void *target, int *ret_n_args)
{
        const struct cli_option *object = cli_object_option(verb);
        bool options_end = false;
        int n = 0;

        for (int i = 1; i < argc; i++) {
                if (!options_end && strcmp(argv[i], "--") == 0) {
                        options_end = true;
                } else if (!options_end && (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0)) {
                        cli_print_verb_help(verb, stdout);
                        return 1;
                } else if (!options_end && strncmp(argv[i], "--", 2) == 0) {
                        char *name = argv[i] + 2;
                        const struct cli_option *o = find_option(verb, name, strcspn(name, "="));

                        if (o == object)
                                object = NULL;
                        if (!o && n == 0 && is_action(verb, name))
                                argv[++n] = name; /* Kafka's tools spell an action as --describe */
                        else if (parse_one(verb, argc, argv, &i, target) < 0)
                                return -EINVAL;
                } else if (!options_end && argv[i][0] == '-' && argv[i][1] != '\0') {
                        return complain(verb, "unknown option", argv[i]);
                } else {
                        argv[++n] = argv[i];
                }
        }
        if (take_object(verb, object, argv, &n, target) < 0)
                return -EINVAL;
        *ret_n_args = n;
        return 0;
}

bool cli_begin(const struct cli_verb *verb, int argc, char **argv, void *target, int *ret_n_args,
               int *ret_status)
{
        int n = 0, r = cli_parse(verb, argc, argv, target, &n);

        if (r == 0 && !ret_n_args && n > 0) {
                *ret_status = cli_usage(verb, "unexpected argument");
                return false;
        }
        if (r == 0 && ret_n_args)
                *ret_n_args = n;
        if (r != 0)
                *ret_status = r > 0 ? CLI_OK : CLI_USAGE;
        return r == 0;
}

bool cli_begin_broker(const struct cli_verb *verb, int argc, char **argv, void *target, int32_t *broker,
                      int *ret_status)
{
        int n = 0;

        return cli_begin(verb, argc, argv, target, &n, ret_status) &&
               cli_take_broker(verb, n, argv, broker, ret_status);
}

bool cli_take_broker(const struct cli_verb *verb, int n, char **argv, int32_t *broker, int *ret_status)
{
        if (*broker >= 0 ? n == 0 : n == 1 && parse_int32(argv[1], 0, INT32_MAX, broker) == 0)
                return true;
        *ret_status = cli_usage(verb, "specify exactly one broker ID");
        return false;
}

/* Is the word behind argv[at], an option, its value? */
static bool takes_next(const struct cli_verb *verb, const struct cli_option *o, int argc, char **argv, int at)
{
        if (!o || o->type == CLI_FLAG || strchr(argv[at], '=') || at + 1 >= argc)
                return false;
        return o->type == CLI_MAYBE ? argv[at + 1][0] != '-' : is_value(verb, argv[at + 1]);
}

bool cli_wants_json(const struct cli_verb *verb, int argc, char **argv)
{
        bool wants = false;

        for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++) {
                const struct cli_option *o;

                if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0)
                        return false; /* that is text */
                if (strncmp(argv[i], "--", 2) != 0)
                        continue;
                o = find_option(verb, argv[i] + 2, strcspn(argv[i] + 2, "="));
                wants = wants || (o && o->type == CLI_FLAG && strcmp(o->name, "json") == 0);
                i += takes_next(verb, o, argc, argv, i);
        }
        return wants;
}
