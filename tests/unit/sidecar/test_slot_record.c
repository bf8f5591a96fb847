/* The records of the Kafka driver's drain slot. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "driver/kafka/slot_record.h"

static struct slot_state written, parsed;

static int parse(const char *text, int64_t offset, int64_t append_ms)
{
        return slot_record_parse(wire_str_as_bytes(wire_str(text)), offset, append_ms, &parsed, NULL, NULL);
}

static int hold_slot(void **state)
{
        (void)state;
        memset(&written, 0, sizeof(written));
        slot_grant(&written,
                   &(struct slot_drain){.id = "d", .reason = "\"kernel\" é", .broker = 2, .lease_ms = 9000});
        return 0;
}

static void a_record_counts_only_at_its_offset_and_not_before_its_time(void **state)
{
        cleanup_with(freep) char *text = slot_record_format(&written, 7, 5000, NULL, 0);

        (void)state;
        assert_int_equal(parse(text, 8, 5000), 0);
        assert_int_equal(parse(text, 7, 4999), 0);
        assert_int_equal(parse(text, 7, -1), 0);
        assert_int_equal(parse(text, 7, 5000), 1);
        assert_int_equal(slot_holder(&parsed)->broker, 2);
        assert_string_equal(slot_holder(&parsed)->reason, "\"kernel\" é");
}

static void another_clients_write_does_not_renew_the_lease(void **state)
{
        cleanup_with(freep) char *grant = slot_record_format(&written, 0, 0, NULL, 0), *later = NULL;

        (void)state;
        assert_int_equal(parse(grant, 0, 5000), 1);
        later = slot_record_format(&parsed, 1, 0, NULL, 0);
        assert_int_equal(parse(later, 1, 8000), 1);
        assert_int_equal(slot_holder(&parsed)->renewed_ms, 5000);
}

static void the_verdict_follows_from_the_progress_before_the_departure(void **state)
{
        static const struct {
                struct slot_drain drain;
                const char *verdict;
        } cases[] = {
                {{.broker = 2, .demote = true}, "broker-gone"},
                {{.broker = 2, .ready_ms = 1}, "cleared"},
                {{.broker = 2, .ready_ms = 1, .demote = true, .remaining = 3}, "cleared"},
                {{.broker = 2, .ready_ms = 1, .demote = true}, "drained"},
        };

        (void)state;
        slot_release(&written, written.drains, SLOT_UNDONE);
        for (int i = 0; i < 2 * SLOT_HISTORY; i++) {
                assert_int_equal(slot_node_of(&written, 2).epoch, i);
                slot_grant(&written, &cases[i % 4].drain);
                slot_note_departure(&written, written.drains, 1000);
                slot_release(&written, written.drains, SLOT_STOPPED);
                assert_null(slot_holder(&written));
                assert_string_equal(written.drains[0].verdict, cases[i % 4].verdict);
        }
        assert_int_equal(written.n_drains, SLOT_HISTORY);
}

static void a_saved_order_that_would_move_a_replica_is_dropped(void **state)
{
        static const int32_t before[] = {1, 2}, swapped[] = {2, 1}, moved[] = {2, 3};
        const struct replica_order orders[] = {{.topic = "a", .n = 2, .before = before, .after = moved},
                                               {.topic = "b", .n = 2, .before = before, .after = swapped}};
        cleanup_with(freep) char *text = slot_record_format(&written, 0, 0, orders, 2);
        cleanup_with(arena_donep) struct arena arena = {0};
        cleanup_with(buf_donep) struct buf found = {0};

        (void)state;
        assert_int_equal(slot_record_parse(wire_str_as_bytes(wire_str(text)), 0, 1, NULL, &found, &arena), 1);
        assert_int_equal(found.len, sizeof(*orders));
        assert_string_equal(((struct replica_order *)found.data)->topic, "b");
        assert_memory_equal(((struct replica_order *)found.data)->before, before, sizeof(before));
}

static void foreign_records_are_void_and_a_later_format_is_an_error(void **state)
{
        (void)state;
        assert_int_equal(parse("hello", 0, 1), 0);
        assert_int_equal(parse("{\"version\":1,\"at\":0,\"not_before\":0,\"state\":{}}", 0, 1), 0);
        assert_int_equal(parse("{\"version\":2,\"at\":0,\"not_before\":0}", 0, 1), -EPROTONOSUPPORT);
}

static void no_holder_falls_out_of_the_history(void **state)
{
        cleanup_with(freep) char *text = NULL;

        (void)state;
        for (int i = 0; i < 2 * SLOT_HISTORY; i++) {
                slot_grant(&written, &(struct slot_drain){.broker = 10 + i, .concurrent = true});
                if (i > 0)
                        slot_release(&written, slot_held_by(&written, 9 + i), SLOT_UNDONE);
        }
        text = slot_record_format(&written, 0, 0, NULL, 0);
        assert_int_equal(parse(text, 0, 1), 1);
        assert_non_null(slot_held_by(&parsed, 2));
}

static void a_stored_guard_is_no_holder(void **state)
{
        cleanup_with(freep) char *text = NULL;

        (void)state;
        slot_grant(&written, &(struct slot_drain){.broker = SLOT_GUARD_NODE});
        text = slot_record_format(&written, 0, 0, NULL, 0);
        assert_int_equal(parse(text, 0, 1), 1);
        assert_non_null(slot_held_by(&parsed, 2));
        assert_null(slot_held_by(&parsed, SLOT_GUARD_NODE));
}

static void demotions_are_stored_and_invalid_ones_do_not_void_the_record(void **state)
{
        static const int32_t order[] = {3, 1};
        const struct original_order originals[] = {{.topic = "a", .n = 2, .replicas = order},
                                                   {.topic = "a", .partition = 7, .n = 2, .replicas = order},
                                                   {.topic = "b", .n = 1, .replicas = order}};
        cleanup_with(arena_donep) struct arena arena = {0};
        cleanup_with(freep) char *text = NULL;

        (void)state;
        written.demoted = (struct demoted_state){.originals = originals, .n_originals = 3};
        assert_true(demotions_put(
                &written.demoted.brokers,
                &(struct broker_demotion){.broker = 3, .since_ms = SLOT_NOW, .duration_ms = 50}));
        text = slot_record_format(&written, 0, 0, NULL, 0);
        written.demoted.originals = NULL;
        assert_int_equal(slot_record_parse(wire_str_as_bytes(wire_str(text)), 0, 100, &parsed, NULL, &arena),
                         1);
        assert_int_equal(demotions_rank(&parsed.demoted.brokers, 3, 149), RANK_DEMOTED);
        assert_int_equal(demotions_rank(&parsed.demoted.brokers, 3, 150), RANK_NORMAL);
        assert_int_equal(parsed.demoted.originals[1].partition, 7);
        assert_memory_equal(parsed.demoted.originals[1].replicas, order, sizeof(order));
        assert_string_equal(parsed.demoted.originals[2].topic, "b");

        *strstr(text, "since_ms") = 'x';
        assert_int_equal(parse(text, 0, 100), 1);
        assert_true(parsed.demoted.missing);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup(a_record_counts_only_at_its_offset_and_not_before_its_time, hold_slot),
                cmocka_unit_test_setup(another_clients_write_does_not_renew_the_lease, hold_slot),
                cmocka_unit_test_setup(the_verdict_follows_from_the_progress_before_the_departure, hold_slot),
                cmocka_unit_test_setup(a_saved_order_that_would_move_a_replica_is_dropped, hold_slot),
                cmocka_unit_test_setup(no_holder_falls_out_of_the_history, hold_slot),
                cmocka_unit_test_setup(a_stored_guard_is_no_holder, hold_slot),
                cmocka_unit_test_setup(demotions_are_stored_and_invalid_ones_do_not_void_the_record,
                                       hold_slot),
                cmocka_unit_test(foreign_records_are_void_and_a_later_format_is_an_error),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
