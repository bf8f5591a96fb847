#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/util.h"
#include "replica/fate_core.h"

#define ID(n)                                                                                                \
        {                                                                                                    \
                {                                                                                            \
                        n                                                                                    \
                }                                                                                            \
        }
enum { NONE, SAME, OTHER };

static char letter(struct local_replica r, struct fate_evidence e)
{
        return "-sad"[replica_fate(&r, &e)];
}

/* Each string has a letter for a log without an ID, with the same ID and with another: unchanged, stop, aside
 * or delete. */
static void each_news_gives_each_log_one_fate(void **state)
{
        static const struct {
                struct fate_evidence evidence;
                const char *loaded, *follower, *leader;
        } rows[] = {
                {{NEWS_STOP_ORDERED, ID(NONE), 0, false}, "sss", "sss", "sss"},
                {{NEWS_DELETION_ORDERED, ID(NONE), 0, false}, "ddd", "ddd", "ddd"},
                {{NEWS_TOPIC_DELETED, ID(SAME), 0, false}, "dd-", "dd-", "dd-"},
                {{NEWS_TOPIC_ERASED, ID(SAME), 0, false}, "-s-", "-s-", "-s-"},
                {{NEWS_TOPIC_ERASED, ID(NONE), 0, false}, "s--", "s--", "s--"},
                {{NEWS_NAME_UNLISTED, ID(NONE), 0, false}, "sss", "sss", "sss"},
                {{NEWS_UNASSIGNED, ID(SAME), 6, true}, "sds", "sds", "---"},
                {{NEWS_UNASSIGNED, ID(SAME), 5, true}, "sds", "---", "---"},
                {{NEWS_UNASSIGNED, ID(SAME), 6, false}, "sss", "sss", "---"},
                {{NEWS_UNASSIGNED, ID(NONE), 6, true}, "sss", "sss", "---"},
                {{NEWS_OUT_OF_SYNC, ID(SAME), 0, false}, "--a", "---", "---"},
                {{NEWS_OUT_OF_SYNC, ID(NONE), 0, false}, "---", "---", "---"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                char loaded[4] = "", follower[4] = "", leader[4] = "";

                for (int id = NONE; id <= OTHER; id++) {
                        loaded[id] = letter(
                                (struct local_replica){.topic_id = ID((uint8_t)id), .leader_epoch = -1},
                                rows[i].evidence);
                        follower[id] = letter((struct local_replica){.topic_id = ID((uint8_t)id),
                                                                     .leader_epoch = 5,
                                                                     .follows = true},
                                              rows[i].evidence);
                        leader[id] = letter((struct local_replica){.topic_id = ID((uint8_t)id),
                                                                   .leader_epoch = 5,
                                                                   .leads = true},
                                            rows[i].evidence);
                }
                assert_string_equal(loaded, rows[i].loaded);
                assert_string_equal(follower, rows[i].follower);
                assert_string_equal(leader, rows[i].leader);
        }
}

static void an_unassigned_replica_needs_no_record_if_it_is_blank_and_stays_if_it_is_offline(void **state)
{
        struct fate_evidence e = {NEWS_UNASSIGNED, ID(SAME), 6, false};

        (void)state;
        assert_int_equal(letter((struct local_replica){.is_blank = true}, e), 'd');
        assert_int_equal(letter((struct local_replica){.is_blank = true, .leader_epoch = 7}, e), '-');
        e.was_removed = true;
        assert_int_equal(letter((struct local_replica){.topic_id = ID(SAME), .is_offline = true}, e), '-');
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(each_news_gives_each_log_one_fate),
                cmocka_unit_test(
                        an_unassigned_replica_needs_no_record_if_it_is_blank_and_stays_if_it_is_offline),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
