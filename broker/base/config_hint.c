/* Spelling hints for unknown configuration keys. An operator who follows a hint keeps the value, so a hint
 * must keep the unit: log.retention.hours: 168 must not become 168 milliseconds. */
#include "base/config.h"

#include <ctype.h>
#include <string.h>

#define FUZZY_MIN_LENGTH 5 /* shorter unit names must match exactly */

/* One row per unit. */
static const char *const units[][5] = {
        {"ms", "msec", "msecs", "millis", "milliseconds"},
        {"ns", "nanos", "nanoseconds"},
        {"us", "micros", "microseconds"},
        {"s", "sec", "secs", "seconds"},
        {"m", "min", "mins", "minutes"},
        {"h", "hr", "hrs", "hours"},
        {"d", "day", "days"},
        {"bytes"},
        {"kb", "kib", "kbytes", "kilobytes"},
        {"mb", "mib", "mbytes", "megabytes"},
        {"gb", "gib", "gbytes", "gigabytes"},
        {"messages", "msgs", "records"},
        {"percentage", "percent", "pct"},
        {"ratio"},
};

/* Edit distance (Levenshtein) with one row of memory. Keys longer than the row are never near. */
static size_t edit_distance(const char *a, const char *b)
{
        size_t row[128], n = strlen(b);

        if (n >= ARRAY_SIZE(row))
                return SIZE_MAX;
        for (size_t j = 0; j <= n; j++)
                row[j] = j;
        for (size_t i = 1; a[i - 1]; i++) {
                size_t diagonal = row[0];

                row[0] = i;
                for (size_t j = 1; j <= n; j++) {
                        size_t above = row[j], cost = a[i - 1] == b[j - 1] ? 0 : 1;

                        row[j] = MIN(MIN(above, row[j - 1]) + 1, diagonal + cost);
                        diagonal = above;
                }
        }
        return row[n];
}

/* The bit of the unit that @word names, possibly misspelled; 0: none. */
static unsigned word_unit(const char *word)
{
        size_t best = SIZE_MAX;
        unsigned unit = 0;

        for (size_t i = 0; i < ARRAY_SIZE(units); i++)
                for (size_t k = 0; k < ARRAY_SIZE(units[i]) && units[i][k]; k++) {
                        size_t d = edit_distance(word, units[i][k]);
                        bool fuzzy = strlen(units[i][k]) >= FUZZY_MIN_LENGTH;
                        size_t allowed = !fuzzy ? 0 : strlen(word) < FUZZY_MIN_LENGTH ? 1 : 2;

                        if (d <= allowed && d < best) {
                                best = d;
                                unit = 1U << i;
                        }
                }
        return unit;
}

/* The set of units in @key. "min" means minimum, except as the last word with @minutes. */
static unsigned key_units(const char *key, bool minutes)
{
        unsigned set = 0;

        while (*key) {
                size_t n = strcspn(key, "._-");
                char word[16] = "";

                for (size_t i = 0; i < MIN(n, sizeof(word) - 1); i++)
                        word[i] = (char)tolower((unsigned char)key[i]);
                if (strcmp(word, "min") != 0 || (minutes && key[n] == '\0'))
                        set |= word_unit(word);
                key += n + (key[n] != '\0');
        }
        return set;
}

bool config_key_has_unit(const char *key)
{
        return key_units(key, false) != 0;
}

void config_nearer(const char *key, const char *candidate, size_t *best, const char **found)
{
        const char *last = strrchr(candidate, '.');
        bool is_minimum = last && strcmp(last, ".min") == 0;
        size_t d = edit_distance(key, candidate);

        if (*best == SIZE_MAX)
                *best = MAX(strlen(key) / 3, (size_t)2) + 1; /* a larger distance is not a typo */
        if (d >= *best || key_units(key, !is_minimum) != key_units(candidate, false))
                return;
        *best = d;
        *found = candidate;
}

bool config_key_is_secret(const char *key)
{
        return strcasestr(key, ".password") || strcasestr(key, ".jaas.config") ||
               strcasestr(key, ".keystore.key") || strcasestr(key, ".secret");
}
