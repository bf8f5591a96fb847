#include "cli/groups/offset_file_core.h"

#include <string.h>

#include "base/parse.h"
#include "base/replica_assignment.h"

#define SEPARATORS  ",;\t"
#define COLUMNS_MAX 4

struct fields {
        char *items[COLUMNS_MAX];
        int n; /* without empty ones at the end */
};

/* Takes the field at *@at, which then is the next one or NULL. NULL: a quote is not closed. */
static char *take_field(char **at, char separator)
{
        char *from = *at + strspn(*at, " "), *field = from, *to = from;
        bool is_quoted = *from == '"';

        for (from += is_quoted; *from && (is_quoted || *from != separator); from++) {
                if (is_quoted && *from == '"' && from[1] != '"')
                        is_quoted = false;
                else
                        *to++ = is_quoted && *from == '"' ? *from++ : *from;
        }
        *at = *from ? from + 1 : NULL;
        while (to > field && to[-1] == ' ')
                to--;
        *to = '\0';
        return is_quoted ? NULL : field;
}

/* Only a group can contain a separator, and it comes first. So the last one in the line counts. */
static bool split(char *line, struct fields *ret)
{
        char separator = ',';

        for (const char *at = line; (at = strpbrk(at, SEPARATORS)); at++)
                separator = *at;
        *ret = (struct fields){0};
        for (int i = 0; line; i++) {
                char *field = take_field(&line, separator);

                if (!field || (field[0] && i >= COLUMNS_MAX))
                        return false;
                if (i < COLUMNS_MAX)
                        ret->items[i] = field;
                ret->n = field[0] ? i + 1 : ret->n;
        }
        return true;
}

static bool is_header(char *const row[3])
{
        return strcasecmp(row[0], "topic") == 0 && strcasecmp(row[1], "partition") == 0 &&
               strcasestr(row[2], "offset");
}

/* A spreadsheet's 1.23E+10 or 1.234 has lost digits or is ambiguous, so it is no offset. */
static const char *read_row(char *const row[3], struct offset_row *ret)
{
        char error[ASSIGNMENT_TEXT_SIZE];

        ret->topic = row[0];
        if (parse_int32(row[1], 0, INT32_MAX, &ret->partition) < 0 ||
            parse_int64(row[2], 0, INT64_MAX, &ret->offset) < 0)
                return "write topic,partition,offset, with both numbers in plain digits";
        return topic_name_check(row[0], strlen(row[0]), error) < 0 ? "the topic's name is invalid" : NULL;
}

static int compare_rows(const void *left, const void *right)
{
        const struct offset_row *a = left, *b = right;

        return strcmp(a->topic, b->topic) ?: (a->partition > b->partition) - (a->partition < b->partition);
}

static int drop_repeats(struct buf *all, struct reason *why)
{
        struct offset_row *rows = (struct offset_row *)all->data;
        size_t n = 1;

        qsort(rows, all->len / sizeof(*rows), sizeof(*rows), compare_rows);
        for (size_t i = 1; i < all->len / sizeof(*rows); i++) {
                if (compare_rows(&rows[i], &rows[n - 1]) != 0)
                        rows[n++] = rows[i];
                else if (rows[i].offset != rows[n - 1].offset)
                        return reason_set(why, "%s-%d has two offsets; remove one", rows[i].topic,
                                          rows[i].partition);
        }
        all->len = n * sizeof(*rows);
        return 0;
}

int offset_file_parse(char *text, const char *group, struct buf *out, struct reason *why)
{
        char *rest = text;
        int columns = 0;

        for (size_t number = 1; rest; number++) {
                const bool has_crlf = strncmp(rest + strcspn(rest, "\r\n"), "\r\n", 2) == 0;
                char *line = strsep(&rest, "\r\n");
                const char *problem;
                struct offset_row row;
                struct fields f;
                const bool is_excel_hint = number == 1 && strncmp(line, "sep=", 4) == 0 && strlen(line) == 5;
                bool is_split = split(line, &f);

                rest = has_crlf ? rest + 1 : rest;
                if (is_excel_hint || (is_split && f.n == 0))
                        continue;
                /* A thousands separator would otherwise pass for a row of another group. */
                if (!is_split || f.n < 3 || (columns > 0 && f.n != columns))
                        return reason_set(why,
                                          "line %zu: write topic,partition,offset in every line, or a group "
                                          "in front of each",
                                          number);
                problem = read_row(&f.items[f.n - 3], &row);
                if (problem && (columns > 0 || !is_header(&f.items[f.n - 3])))
                        return reason_set(why, "line %zu: %s", number, problem);
                columns = f.n;
                if (!problem && (f.n == 3 || strcmp(f.items[0], group) == 0) &&
                    buf_append(out, &row, sizeof(row)) < 0)
                        return reason_set(why, "out of memory");
        }
        return out->len > 0 ? drop_repeats(out, why)
                            : reason_set(why, "it has no offset of group '%.300s'", group);
}
