#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <string.h>

#include "health/isolation_core.h"

/* Brokers are 1 to n. A word of `reports` is "a-b" if a and b cannot reach each other, "a>b" if only a
 * reports b as unreachable, "a+b" if a acknowledges b's report, and "aH", "aI" or "aF" for a's state.
 * `verdicts` has a letter per broker: '.' for none, 'y' if it yields the controller role, 't' if it takes
 * turns, 's' if it shares its isolation, and 'B' if it is blamed. */
static const struct row {
        const char *name, *reports, *verdicts;
} rows[] = {
        {"all links work", "", "..."},
        {"the first is cut off", "1-2 1-3", "B.."},
        {"the last is cut off", "3-1 3-2", "..B"},
        {"one link", "1-2", "yy."},
        {"one link in one direction", "3>1 1+3", "y.y"},
        {"one link of a broker that has stepped down", "1-2 1I", "yy."},
        {"one link, and the third broker is full", "1-2 3F", "tt."},
        {"one link, and the third broker is dead", "1-2 1>3 2>3", "tt."},
        {"the second witness has not reported yet", "1-2 1>3", "ty."},
        {"two brokers", "1-2", "tt"},
        {"no broker reaches another", "1-2 1-3 2-3", "sss"},
        {"all others are dead", "1>2 1>3 1>4 2>3 2>4 3>4", "...."},
        {"a paused broker has not acknowledged yet", "2>1 3>1", "..."},
        {"the smaller side gives way", "1-3 1-4 1-5 2-3 2-4 2-5", "BB..."},
        {"equal sides", "1-3 1-4 2-3 2-4", "tttt"},
        {"two of four peers", "1-2 1-3", "yyy.."},
        {"three of four peers", "1-2 1-3 1-4", "B...."},
        {"the survivor of two dead brokers stays", "3>1 3>2", "..."},
        {"the survivor of one dead broker stays", "2>1", ".."},
        {"inbound connections fail", "2>1 3>1 1+2 1+3", "B.."},
        {"outbound connections fail", "1>2 1>3 2+1 3+1", "B.."},
        {"a hung broker is not isolated", "2>1 3>1 1+2 1+3 1H", "..."},
        {"a hung broker is no witness", "1-2 1H", ".."},
        {"a hung broker does not count against the others", "1-2 1-3 2-3 3H", "tt."},
        {"a stale witness without a broken link", "1>2 1>3 1+4 4+1", "...."},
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

static void each_broker_gets_the_verdict_of_the_table(void **state)
{
        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                struct health_member members[5] = {{.id = 1}, {.id = 2}, {.id = 3}, {.id = 4}, {.id = 5}};
                size_t n = strlen(rows[i].verdicts);
                char verdicts[8] = "";

                parse(rows[i].reports, members);
                for (size_t k = 0; k < n; k++)
                        verdicts[k] = ".ytsB"[isolation_judge(members, n, members[k].id)];
                if (strcmp(verdicts, rows[i].verdicts) != 0)
                        fail_msg("%s: the verdicts are \"%s\"", rows[i].name, verdicts);
        }
}

/* All 1,024 sets of broken links between five brokers. */
static void only_a_minority_that_has_lost_most_peers_steps_down(void **state)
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
                for (int a = 0; a < 5; a++)
                        assert_true(!out[a] || m[a].report.unreachable.n >= 3);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(each_broker_gets_the_verdict_of_the_table),
                cmocka_unit_test(only_a_minority_that_has_lost_most_peers_steps_down),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
