/* When records of two replicas may be combined, and whom a purge waits for. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/fresh_copy_core.h"
#include "replica/leader_core.h"

static void a_follower_below_the_purge_offset_is_copied_afresh_from_a_sound_leader(void **state)
{
        struct source_report leader = {.present = true, .sound = true, .purge_offset = 10, .purge_id = 7};
        const struct copied_log behind = {.end_offset = 9, .purge_offset = 10, .purge_id = 6};

        (void)state;
        assert_int_equal(copy_decide_fetch(&behind, &leader), COPY_AFRESH);
        assert_int_equal(copy_decide_fetch(&(struct copied_log){.end_offset = 10}, &leader), COPY_APPEND);
        assert_int_equal(copy_decide_fetch(&(struct copied_log){.is_empty = true}, &leader), COPY_ADOPT);
        assert_int_equal(copy_decide_fetch(&(struct copied_log){.end_offset = 9, .purge_id = 7}, &leader),
                         COPY_APPEND);
        assert_int_equal(copy_decide_fetch(&behind, &(struct source_report){0}), COPY_APPEND);
        leader.sound = false;
        assert_int_equal(copy_decide_fetch(&behind, &leader), COPY_WAIT);
}

static void a_repair_below_either_purge_offset_is_the_last_resort(void **state)
{
        (void)state;
        for (int64_t own = 0; own <= 10; own += 10) {
                struct source_report source = {.present = true, .sound = true, .purge_offset = 10 - own};
                struct copied_log log = {.end_offset = 20, .purge_offset = own};

                assert_int_equal(copy_decide_repair(&log, &source, 10, 0), COPY_APPEND);
                assert_int_equal(copy_decide_repair(&log, &source, 9, INT64_MAX), COPY_WAIT);
                log.accepts_loss = true;
                assert_int_equal(copy_decide_repair(&log, &source, 9, 0), COPY_WAIT);
                assert_int_equal(copy_decide_repair(&log, &source, 9, FRESH_COPY_PATIENCE_MS), COPY_APPEND);
                source.replaceable = true;
                assert_int_equal(copy_decide_repair(&log, &source, 9, FRESH_COPY_PATIENCE_MS), COPY_AFRESH);
                source.sound = false;
                assert_int_equal(copy_decide_repair(&log, &source, 9, 0), COPY_WAIT);
        }
}

static void a_purge_waits_for_a_replica_that_fetches_but_not_for_an_absent_one(void **state)
{
        const int32_t ids[] = {1, 2, 3};
        const struct leader_start start = {.self = 1,
                                           .replicas = ids,
                                           .isr = ids,
                                           .n_replicas = 3,
                                           .n_isr = 2,
                                           .lag_max_ms = 100,
                                           .leo = 50,
                                           .hw = 50};
        struct leader_effects e;
        struct leader l = {0};

        (void)state;
        assert_int_equal(leader_begin(&l, &start, &e), 0);
        assert_int_equal(leader_shared_offset(&l, 1000, 0), INT64_MAX);
        assert_int_equal(leader_on_fetch(&l, &(struct leader_fetch){.follower_id = 3, .offset = 4}, &e), 0);
        assert_int_equal(leader_shared_offset(&l, 0, 100), 4);
        assert_int_equal(leader_shared_offset(&l, 1000, 1000), 4);
        assert_int_equal(leader_shared_offset(&l, 1000, 1001), INT64_MAX);
        assert_true(leader_can_spare(&l, 3));
        assert_false(leader_can_spare(&l, 2));
        assert_int_equal(leader_on_fetch(&l, &(struct leader_fetch){.follower_id = 3, .offset = 50}, &e), 0);
        assert_false(leader_can_spare(&l, 3)); /* it is being added to the ISR */
        leader_done(&l);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_follower_below_the_purge_offset_is_copied_afresh_from_a_sound_leader),
                cmocka_unit_test(a_repair_below_either_purge_offset_is_the_last_resort),
                cmocka_unit_test(a_purge_waits_for_a_replica_that_fetches_but_not_for_an_absent_one),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
