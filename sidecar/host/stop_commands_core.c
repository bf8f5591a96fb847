#include "host/stop_commands_core.h"

#include <string.h>

#include "base/json_get.h"
#include "host/unit_core.h"

static bool has_include(const char *text)
{
        for (; *text; text += strcspn(text, "\r\n")) {
                text += strspn(text, " \t\r\n");
                if (strncmp(text, ".include ", strlen(".include ")) == 0)
                        return true;
        }
        return false;
}

/* An upper limit: a semicolon that stands alone separates commands, unless it is within quotes. */
static size_t count_commands(const json_t *lines)
{
        size_t n = json_array_size(lines);

        for (size_t i = 0; i < json_array_size(lines); i++)
                for (const char *c = json_string_value(json_array_get(lines, i)); *c; c++)
                        n += (*c == ' ' || *c == '\t') && c[1] == ';';
        return n;
}

int stop_commands_check(const json_t *unit, struct reason *why)
{
        const json_t *files = json_object_get(unit, "Files");
        size_t reported = json_array_size(json_object_get(unit, "ExecStop"));
        json_auto_t *lines = json_array();

        for (size_t i = 0; i < json_array_size(files); i++) {
                const char *text = json_get_text(json_array_get(files, i), "text");

                /* RHEL 8's systemd follows it. Once Stepdown's drop-in has reset the commands, the comparison
                 * below would not show the loss. */
                if (has_include(text))
                        return reason_set(why,
                                          "%.300s has an .include line, whose stop commands would be lost; "
                                          "replace the line with that file's content",
                                          json_get_text(json_array_get(files, i), "path"));
                if (unit_file_values(text, "ExecStop", lines) < 0)
                        return reason_set(why, "out of memory");
        }
        /* After an edit the files are newer than the report, and they are what the next reload applies. */
        if (json_get_int(unit, "NeedDaemonReload", 0) || reported <= count_commands(lines))
                return 0;
        return reason_set(
                why,
                "systemd reports %zu stop commands for %s, but its readable files have only %zu, so "
                "some would be lost; compare `systemctl cat` with `systemctl show -p ExecStop`",
                reported, json_get_text(unit, "Id"), count_commands(lines));
}
