#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <string.h>

#include "health/isolation_core.h"

/* Brokers are 1 to n. A word of `reports` is "a-b" if a and b cannot reach each other, "a>b" if only a
 * reports b as unreachable, "a+b" if a acknowledges b's report, and "aH", "aI" or "aF" for a's state.
 * `isolated` lists the brokers that are blamed, and as letters those that share the fault: 'a' is broker 1.
 */
static const struct row {
        const char *name;
        size_t n;
        const char *reports, *isolated;
} rows[] = {
        {"all links work", 3, "", ""},
        {"the first is cut off", 3, "1-2 1-3", "1"},
        {"the last is cut off", 3, "3-1 3-2", "3"},
        {"one link: the higher ID gives way", 3, "1-2", "2"},
        {"one link: a broker that has stepped down stays the one", 3, "1-2 1I", "1"},
        {"one link: a full broker gives way", 3, "1-2 1F", "1"},
        {"more broken links outweigh an earlier verdict", 3, "1-2 1-3 2I", "1"},
        {"the second witness has not reported yet", 3, "1-2 1>3", "1"},
        {"two brokers", 2, "1-2", "2"},
        {"no broker reaches another", 3, "1-2 1-3 2-3", "abc"},
        {"all others are dead", 4, "1>2 1>3 1>4 2>3 2>4 3>4", ""},
        {"a paused broker has not acknowledged yet", 3, "2>1 3>1", ""},
        {"the smaller side gives way", 5, "1-3 1-4 1-5 2-3 2-4 2-5", "12"},
        {"equal sides", 4, "1-3 1-4 2-3 2-4", "34"},
        {"a dead or paused broker is unreachable", 3, "1>3 2>3", ""},
        {"the survivor of two dead brokers stays", 3, "3>1 3>2", ""},
        {"the survivor of one dead broker stays", 2, "2>1", ""},
        {"a blamed broker is no witness", 5, "5>1 5>2 5>3 5-4 4>1 4>2 4>3", ""},
        {"inbound connections fail", 3, "2>1 3>1 1+2 1+3", "1"},
        {"outbound connections fail", 3, "1>2 1>3 2+1 3+1", "1"},
        {"a hung broker is not isolated", 3, "2>1 3>1 1+2 1+3 1H", ""},
        {"a hung broker is no witness", 2, "1-2 1H", ""},
        {"a hung broker does not count against the others", 3, "1-2 1>3 2>3 3H", "2"},
        {"a stale witness without a broken link", 4, "1>2 1>3 1+4 4+1", ""},
};

static void parse(const char *s, struct health_member *m)
{
        for (; *s; s += strcspn(s, " "), s += *s == ' ') {
                struct health_report *a = &m[s[0] - '1'].report;

                if (s[1] == '+')
                        health_peers_add(&a->acknowledged, s[2] - '0');
                else if (s[1] == '-' || s[1] == '>')
                        health_peers_add(&a->unreachable, s[2] - '0');
                else
                        a->status.state = s[1] == 'H'   ? HEALTH_DISK_HUNG
                                          : s[1] == 'I' ? HEALTH_ISOLATED
                                                        : HEALTH_DISK_FULL;
                if (s[1] == '-')
                        health_peers_add(&m[s[2] - '1'].report.unreachable, s[0] - '0');
        }
}

static void exactly_the_brokers_of_the_table_judge_themselves_isolated(void **state)
{
        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                struct health_member members[5] = {{.id = 1}, {.id = 2}, {.id = 3}, {.id = 4}, {.id = 5}};
                char isolated[8] = "";

                parse(rows[i].reports, members);
                for (int32_t id = 1; id <= 5; id++) {
                        int verdict = isolation_judge(members, rows[i].n, id);

                        if (verdict != ISOLATION_NONE)
                                isolated[strlen(isolated)] =
                                        (char)(verdict == ISOLATION_BLAMED ? '0' + id : 'a' + id - 1);
                }
                if (strcmp(isolated, rows[i].isolated) != 0)
                        fail_msg("%s: isolated are \"%s\"", rows[i].name, isolated);
        }
}

/* All 1,024 sets of broken links between five brokers. */
static void the_brokers_that_stay_are_a_majority_and_reach_each_other(void **state)
{
        (void)state;
        for (unsigned links = 0; links < 1U << 10; links++) {
                struct health_member m[5] = {{.id = 1}, {.id = 2}, {.id = 3}, {.id = 4}, {.id = 5}};
                unsigned rest = links;
                int out[5], n_out = 0;

                for (int a = 0; a < 5; a++)
                        for (int b = 0; b < a; b++, rest >>= 1)
                                if (rest & 1)
                                        parse((char[]){(char)('1' + a), '-', (char)('1' + b), '\0'}, m);
                for (int a = 0; a < 5; a++)
                        n_out += out[a] = isolation_judge(m, 5, a + 1) == ISOLATION_BLAMED;
                assert_true(n_out <= 2);
                for (int a = 0; n_out > 0 && a < 5; a++)
                        for (int b = 0; b < a; b++)
                                assert_true(out[a] || out[b] ||
                                            !health_peers_contain(&m[a].report.unreachable, b + 1));
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(exactly_the_brokers_of_the_table_judge_themselves_isolated),
                cmocka_unit_test(the_brokers_that_stay_are_a_majority_and_reach_each_other),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
