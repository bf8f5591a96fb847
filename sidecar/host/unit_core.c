#include "host/unit_core.h"

#include <errno.h>
#include <stdckdint.h>
#include <string.h>

#include "base/buf.h"
#include "base/json_get.h"
#include "base/parse.h"

#define BLANKS " \t"

bool unit_timeout_is_fixed(const json_t *unit)
{
        return unit && !json_has_text(unit, "NotifyAccess", "exec") &&
               !json_has_text(unit, "NotifyAccess", "all");
}

bool unit_is_active(const json_t *unit)
{
        const char *state = json_get_text(unit, "ActiveState");

        return strcmp(state, "inactive") != 0 && strcmp(state, "failed") != 0;
}

bool unit_is_stopping(const json_t *unit)
{
        return json_has_text(unit, "ActiveState", "deactivating");
}

bool unit_lists(const json_t *unit, const char *property, const char *name)
{
        const json_t *list = json_object_get(unit, property);

        for (size_t i = 0; i < json_array_size(list); i++)
                if (strcmp(json_string_value(json_array_get(list, i)), name) == 0)
                        return true;
        return false;
}

/* --- unit files, as in systemd.syntax(7) --- */

static bool continues(const char *line, size_t len)
{
        size_t n = 0;

        while (n < len && line[len - 1 - n] == '\\')
                n++;
        return n % 2 == 1;
}

/* Joins continued lines and skips comments, which may stand between them. */
static int read_line(const char **text, struct buf *out)
{
        bool more = true;

        out->len = 0;
        while (more && **text) {
                const char *line = *text + strspn(*text, BLANKS), *end = line + strcspn(line, "\r\n");
                size_t len = (size_t)(end - line);

                *text = end + (*end != '\0') + (end[0] == '\r' && end[1] == '\n');
                if (*line == '#' || *line == ';')
                        continue;
                more = continues(line, len);
                if (buf_append(out, line, len - more) < 0 || buf_append_str(out, more ? " " : "") < 0)
                        return -ENOMEM;
        }
        while (out->len > 0 && strchr(BLANKS, out->data[out->len - 1]))
                out->len--;
        return buf_cstr(out) ? 0 : -ENOMEM;
}

static int take_assignment(const char *line, const char *key, json_t *values)
{
        if (strncmp(line, key, strlen(key)) != 0)
                return 0;
        line += strlen(key);
        line += strspn(line, BLANKS);
        if (*line != '=')
                return 0;
        line += 1 + strspn(line + 1, BLANKS);
        return (*line ? json_array_append_new(values, json_string_nocheck(line)) : json_array_clear(values)) <
                               0
                       ? -ENOMEM
                       : 0;
}

int unit_file_values(const char *text, const char *key, json_t *values)
{
        cleanup_with(buf_donep) struct buf joined = {0};
        bool in_service = false;
        int r = 0;

        while (*text && r == 0 && (r = read_line(&text, &joined)) == 0) {
                const char *line = buf_cstr(&joined);

                if (line[0] == '[')
                        in_service = strcmp(line, "[Service]") == 0;
                else if (in_service)
                        r = take_assignment(line, key, values);
        }
        return r;
}

static const char *file_name(const char *path)
{
        const char *slash = strrchr(path, '/');

        return slash ? slash + 1 : path;
}

json_t *unit_own_values(const json_t *unit, const char *key)
{
        const json_t *files = json_object_get(unit, "Files");
        json_auto_t *values = json_array();

        for (size_t i = 0; i < json_array_size(files); i++) {
                const char *path = json_get_text(json_array_get(files, i), "path");

                /* systemd orders drop-ins by name, whichever directory they are in. */
                if (strcmp(path, json_get_text(unit, "FragmentPath")) != 0 &&
                    strcmp(file_name(path), UNIT_DROP_IN) >= 0)
                        continue;
                if (unit_file_values(json_get_text(json_array_get(files, i), "text"), key, values) < 0)
                        return NULL;
        }
        return TAKE_PTR(values);
}

int64_t unit_own_stop_timeout_ms(const json_t *unit, int64_t unset_ms)
{
        json_auto_t *own = unit_own_values(unit, "TimeoutStopSec"),
                    *both = unit_own_values(unit, "TimeoutSec");
        const json_t *values = json_array_size(own) > 0 ? own : both;
        const char *text = json_string_value(json_array_get(values, json_array_size(values) - 1));
        int64_t ms;

        if (!text)
                return unset_ms;
        return unit_parse_span(text, &ms) < 0 ? INT64_MAX : ms;
}

const char *unit_overriding_drop_in(const json_t *unit)
{
        const json_t *files = json_object_get(unit, "Files");

        for (size_t i = 0; i < json_array_size(files); i++) {
                const char *path = json_get_text(json_array_get(files, i), "path");
                json_auto_t *values = json_pack("[n]"); /* an empty assignment removes this marker */

                if (strcmp(path, json_get_text(unit, "FragmentPath")) != 0 &&
                    strcmp(file_name(path), UNIT_CURRENT_DROP_IN) > 0 &&
                    unit_file_values(json_get_text(json_array_get(files, i), "text"), "ExecStop", values) ==
                            0 &&
                    !json_is_null(json_array_get(values, 0)))
                        return path;
        }
        return NULL;
}

const char *unit_drop_in_text(const json_t *unit)
{
        const json_t *files = json_object_get(unit, "Files");

        for (size_t i = 0; i < json_array_size(files); i++)
                if (strcmp(file_name(json_get_text(json_array_get(files, i), "path")), UNIT_DROP_IN) == 0)
                        return json_get_text(json_array_get(files, i), "text");
        return NULL;
}

/* --- the stop hook --- */

int unit_write_stop_commands(const json_t *unit, const char *hook, struct buf *out)
{
        json_auto_t *own = unit_own_values(unit, "ExecStop");
        int r = own ? buf_printf(out, "ExecStop=\nExecStop=%s\n", hook) : -ENOMEM;

        for (size_t i = 0; r == 0 && i < json_array_size(own); i++) {
                const char *command = json_string_value(json_array_get(own, i));
                bool runs_hook = strstr(command, "stepdown/execstop") || strstr(command, "stepdown drain ");

                /* A hook that was installed by hand is replaced, unless its line does more. */
                if (!runs_hook || strpbrk(command, ";&|"))
                        r = buf_printf(out, "ExecStop=%s\n", command);
        }
        return r;
}

int unit_write_current_drop_in(const json_t *unit, struct buf *out)
{
        json_auto_t *follows = json_array(), *installed = json_array(), *current = json_array();
        const char *text = unit_drop_in_text(unit) ?: "";

        if (unit_file_values(text, UNIT_FOLLOWS_EDITS, follows) < 0 ||
            unit_file_values(text, "ExecStop", installed) < 0)
                return -ENOMEM;
        if (json_array_size(follows) == 0 || json_array_size(installed) == 0)
                return 0;
        if (buf_append_str(out,
                           "# The unit's stop commands have changed since `stepdown protect`.\n[Service]\n") <
                    0 ||
            unit_write_stop_commands(unit, json_string_value(json_array_get(installed, 0)), out) < 0 ||
            !buf_cstr(out) || unit_file_values(buf_cstr(out), "ExecStop", current) < 0)
                return -ENOMEM;
        if (json_equal(current, installed))
                out->len = 0;
        return 0;
}

static const char *argument(const json_t *command, size_t i)
{
        const char *text = json_string_value(json_array_get(command, i));

        return text ? text : "";
}

static bool is_hook(const json_t *command)
{
        if (strcmp(file_name(argument(command, 0)), "execstop") == 0)
                return strstr(argument(command, 0), "stepdown") != NULL;
        if (strcmp(file_name(argument(command, 0)), "stepdown") != 0 ||
            strcmp(argument(command, 1), "drain") != 0)
                return false;
        for (size_t i = 2; i < json_array_size(command); i++)
                if (strcmp(argument(command, i), "--wait") == 0)
                        return true;
        return false;
}

int unit_find_hook(const json_t *unit)
{
        const json_t *commands = json_object_get(unit, "ExecStop");

        for (size_t i = 0; i < json_array_size(commands); i++)
                if (is_hook(json_array_get(commands, i)))
                        return (int)i;
        return -1;
}

const char *unit_hook_config(const json_t *unit)
{
        static const char joined[] = "--config=";
        int at = unit_find_hook(unit);
        const json_t *hook = at < 0 ? NULL : json_array_get(json_object_get(unit, "ExecStop"), (size_t)at);

        for (size_t i = 1; i < json_array_size(hook); i++) {
                if (strcmp(argument(hook, i), "--config") == 0)
                        return argument(hook, i + 1);
                if (strncmp(argument(hook, i), joined, strlen(joined)) == 0)
                        return argument(hook, i) + strlen(joined);
        }
        return NULL;
}

int unit_parse_span(const char *text, int64_t *ret_ms)
{
        cleanup_with(freep) char *copy = strdup(text);
        char *save = NULL;
        int64_t sum = 0, ms;

        if (!copy)
                return -ENOMEM;
        if (strcmp(text, "infinity") == 0) {
                *ret_ms = INT64_MAX;
                return 0;
        }
        for (char *t = strtok_r(copy, " ", &save); t; t = strtok_r(NULL, " ", &save)) {
                const char *unit = t + strspn(t, "0123456789.");

                if (unit == t)
                        return -EINVAL;
                if (strcmp(unit, "us") == 0)
                        continue;
                if (strcmp(unit, "w") == 0 || strcmp(unit, "month") == 0 || strcmp(unit, "y") == 0) {
                        *ret_ms = INT64_MAX;
                        return 0;
                }
                if (strchr(t, '.') && strcmp(unit, "s") != 0)
                        continue;          /* "1.500ms": parts of a millisecond */
                t[strcspn(t, ".")] = '\0'; /* "1.500s" */
                if (parse_duration_ms(t, 1000, &ms) < 0)
                        return -EINVAL;
                if (ckd_add(&sum, sum, ms))
                        return -ERANGE;
        }
        if (sum == 0)
                return -EINVAL;
        *ret_ms = sum;
        return 0;
}

const char *unit_hook_program(const json_t *unit)
{
        const json_t *hook = json_array_get(json_object_get(unit, "ExecStop"), (size_t)unit_find_hook(unit));

        return json_string_value(json_array_get(hook, 0)) ?: "";
}

enum hook_outcome unit_hook_outcome(const json_t *unit, bool has_begun, bool is_executable)
{
        const json_t *run =
                json_array_get(json_object_get(unit, "ExecStopRuns"), (size_t)unit_find_hook(unit));
        int64_t started_us = json_get_int(run, "started_us", 0);
        /* Older versions of systemd keep the run of an earlier invocation. */
        bool is_of_this_stop = started_us > json_get_int(unit, "InactiveExitTimestampMonotonic", INT64_MAX);
        bool main_process_ran = json_get_int(unit, "ExecMainExitTimestampMonotonic", 0) > started_us;

        if (!is_of_this_stop)
                return has_begun ? HOOK_DIED : HOOK_NOT_DUE;
        if (!json_get_flag(run, "succeeded"))
                return HOOK_DIED;
        if (has_begun)
                return HOOK_LOST_RECORD;
        if (!main_process_ran)
                return HOOK_NOT_DUE;
        /* After a dash, systemd reports success for a program that it cannot find. */
        return is_executable ? HOOK_LOST_RECORD : HOOK_DIED;
}
