#include "host/quorum_core.h"

#include <string.h>

#include "base/parse.h"

/* Consumes a number, and the character of @ends or the end of the text that follows it. */
static bool take_number(const char **text, const char *ends, int64_t max, int64_t *ret)
{
        size_t len = strcspn(*text, ends);
        char digits[24] = "";

        if (len >= sizeof(digits))
                return false;
        memcpy(digits, *text, len);
        *text += len + ((*text)[len] != '\0');
        return parse_int64(digits, 0, max, ret) == 0;
}

bool quorum_apply_line(struct quorum *q, const char *line)
{
        bool is_group = strncmp(line, "group.", 6) == 0;
        int64_t key, value;

        if (!is_group && strncmp(line, "weight.", 7) != 0)
                return false;
        line = strchr(line, '.') + 1;
        if (!take_number(&line, "=", INT64_MAX, &key))
                return false;
        do {
                if (!take_number(&line, is_group ? ":" : "", is_group ? INT64_MAX : INT32_MAX, &value))
                        return false;
                for (struct quorum_voter *v = q->voters; v < q->voters + q->n; v++) {
                        if (is_group && v->id == value)
                                v->group = key;
                        else if (!is_group && v->id == key)
                                v->weight = value;
                }
        } while (*line);
        return true;
}

bool quorum_is_complete(const struct quorum *q)
{
        for (int i = 0; i < q->n; i++)
                if (q->voters[i].group < 0)
                        return false;
        return true;
}

static bool is_quorum(const struct quorum *q, unsigned set)
{
        int groups = 0, won = 0;

        for (int i = 0; i < q->n; i++) {
                int64_t all = 0, present = 0;
                bool is_first = true;

                for (int k = 0; k < q->n; k++) {
                        if (q->voters[k].group != q->voters[i].group)
                                continue;
                        is_first &= k >= i;
                        all += q->voters[k].weight;
                        present += set & 1U << k ? q->voters[k].weight : 0;
                }
                /* ZooKeeper does not count a group without weight. */
                groups += is_first && all > 0;
                won += is_first && present > all / 2;
        }
        return won > groups / 2;
}

bool quorum_holds_with_any(const struct quorum *q, unsigned set, int count)
{
        count = MIN(count, __builtin_popcount(set));
        for (unsigned choice = set; choice > 0; choice = (choice - 1) & set)
                if (__builtin_popcount(choice) == count && !is_quorum(q, choice))
                        return false;
        return count > 0;
}
