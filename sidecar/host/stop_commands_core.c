#include "host/stop_commands_core.h"

#include <string.h>

#include "base/json_get.h"
#include "host/unit_core.h"

#define BLANKS " \t"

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
static size_t count_commands(const char *line)
{
        size_t n = 1;

        for (const char *c = line; *c; c++)
                n += (*c == ' ' || *c == '\t') && c[1] == ';';
        return n;
}

static const char *skip_prefixes(const char *line)
{
        return line + strspn(line, "-+!:");
}

/* Whether systemd only splits @line at its blanks. Some versions also complete the path of the program. */
static bool is_literal(const char *line)
{
        return skip_prefixes(line)[0] == '/' && !strpbrk(line, "\"'\\%;") && !strstr(line, "//") &&
               !strstr(line, "/./");
}

static bool has_words(const char *line, const json_t *words)
{
        for (size_t i = 0; i < json_array_size(words); i++) {
                const char *word = json_string_value(json_array_get(words, i)) ?: "";
                size_t len = strcspn(line, BLANKS);

                if (len != strlen(word) || strncmp(line, word, len) != 0)
                        return false;
                line += len + strspn(line + len, BLANKS);
        }
        return !*line;
}

/* Whether @lines can account for every one of the @reported commands. It removes the lines that it uses. */
static bool account_for(json_t *lines, const json_t *reported)
{
        size_t unexplained = 0, opaque = 0;

        for (size_t i = 0; i < json_array_size(reported); i++) {
                size_t k = 0;

                while (k < json_array_size(lines) &&
                       !has_words(skip_prefixes(json_string_value(json_array_get(lines, k))),
                                  json_array_get(reported, i)))
                        k++;
                unexplained += json_array_remove(lines, k) < 0;
        }
        /* Only systemd knows what the other lines stand for, so they count as any command. */
        for (size_t k = 0; k < json_array_size(lines); k++) {
                const char *line = json_string_value(json_array_get(lines, k));

                opaque += is_literal(line) ? 0 : count_commands(line);
        }
        return unexplained <= opaque;
}

int stop_commands_check(const json_t *unit, struct reason *why)
{
        const json_t *files = json_object_get(unit, "Files");
        const json_t *reported = json_object_get(unit, "ExecStop");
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
        if (json_get_int(unit, "NeedDaemonReload", 0) || account_for(lines, reported))
                return 0;
        return reason_set(why,
                          "systemd reports %zu stop commands for %s, but its readable files do not have all "
                          "of them, so "
                          "some would be lost; compare `systemctl cat` with `systemctl show -p ExecStop`",
                          json_array_size(reported), json_get_text(unit, "Id"));
}
