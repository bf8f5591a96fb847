/* The transaction coordinator's state machine, with a log in memory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/slog.h"
#include "tests/support/alloc_torture.h"
#include "txn/shard.h"
#include "wire/error.h"

#define TIMEOUT_MS    5000
#define EXPIRATION_MS 60000
#define WAITING       INT16_MIN
#define NEW           ((struct txn_producer){-1, -1})

struct fixture {
        struct txn_env env;
        struct txn_shard *shard;
        struct arena arena;
        struct buf log; /* of struct record */
        int64_t next_id;
};

static struct txn *txn(struct fixture *f)
{
        return txn_shard_find(f->shard, wire_str("id"));
}

static struct wire_bytes copy(struct fixture *f, struct wire_bytes b)
{
        return b.len < 0 ? b
                         : (struct wire_bytes){
                                   memcpy(arena_alloc(&f->arena, (size_t)b.len, 1), b.data, (size_t)b.len),
                                   b.len};
}

static void flush(struct fixture *f)
{
        const struct record_spec *records = (const struct record_spec *)f->shard->records.data;

        for (size_t i = 0; !f->shard->failed && i < f->shard->records.len / sizeof(*records); i++) {
                const struct record r = {.key = copy(f, records[i].key), .value = copy(f, records[i].value)};

                assert_int_equal(buf_append(&f->log, &r, sizeof(r)), 0);
        }
        txn_shard_clear_records(f->shard);
        list_for_each_safe (node, next, &f->shard->written)
                list_remove(node);
}

static void unload(struct fixture *f)
{
        struct list unanswered = LIST_INIT(unanswered);

        f->shard = txn_shard_free(f->shard, &unanswered);
        assert_true(f->env.n_ids == 0 && f->env.n_open == 0);
}

static void move(struct fixture *f)
{
        unload(f);
        f->shard = txn_shard_new(&f->env);
        for (size_t i = 0; i < f->log.len / sizeof(struct record); i++)
                assert_int_equal(txn_shard_replay(f->shard, (struct record *)f->log.data + i), 0);
        txn_shard_activate(f->shard);
        flush(f);
}

static void pass(struct fixture *f, int64_t ms)
{
        f->env.now_ms += ms;
        f->env.real_ms += ms;
        while (txn_run_timer(&f->env))
                flush(f);
}

static int16_t outcome(struct fixture *f, struct txn_op *op)
{
        list_for_each (node, &f->shard->replies)
                if (node == &op->wait.node)
                        return op->error;
        return WAITING;
}

static struct txn_op *new_op(struct fixture *f, enum txn_op_kind kind, struct txn_producer producer)
{
        static struct txn_partition partitions[] = {
                {.topic = {"b", 1}, .index = 1}, {.topic = {"a", 1}}, {.topic = {"b", 1}, .index = 1}};
        struct txn_op *op = arena_alloc(&f->arena, 1, sizeof(*op));

        *op = (struct txn_op){.kind = kind,
                              .id = wire_str("id"),
                              .producer = producer,
                              .fresh_producer_id = f->next_id++,
                              .timeout_ms = TIMEOUT_MS,
                              .commit = true,
                              .partitions = {partitions, ARRAY_SIZE(partitions)}};
        return op;
}

static struct txn_op *submit(struct fixture *f, enum txn_op_kind kind, struct txn_producer producer)
{
        struct txn_op *op = new_op(f, kind, producer);

        txn_shard_handle(f->shard, op);
        flush(f);
        return op;
}

static void write_markers(struct fixture *f)
{
        assert_true(list_linked(&txn(f)->decided_node));
        list_remove(&txn(f)->decided_node);
        txn_complete(txn(f));
        flush(f);
}

static struct txn_producer begin(struct fixture *f)
{
        struct txn_producer p = submit(f, TXN_INIT, NEW)->producer;

        assert_int_equal(outcome(f, submit(f, TXN_ADD, p)), KAFKA_NONE);
        return p;
}

static int setup(void **state)
{
        struct fixture *f = calloc(1, sizeof(*f));

        slog_set_level(SLOG_ERROR);
        f->env = (struct txn_env){.options = {TIMEOUT_MS, EXPIRATION_MS, 9}, .real_ms = 1000000};
        timer_wheel_init(&f->env.timers, 0);
        move(f);
        *state = f;
        return 0;
}

static int teardown(void **state)
{
        struct fixture *f = *state;

        unload(f);
        buf_done(&f->log);
        arena_done(&f->arena);
        free(f);
        return 0;
}

static void a_move_neither_shortens_nor_restarts_the_timeout(void **state)
{
        struct fixture *f = *state;
        struct txn_producer p = begin(f);

        pass(f, TIMEOUT_MS - 1);
        move(f);
        pass(f, 0);
        assert_int_equal(txn(f)->state, TXN_ONGOING);
        assert_int_equal(txn(f)->partitions.list.n, 2);
        pass(f, 1);
        assert_int_equal(txn(f)->state, TXN_PREPARE_ABORT);
        assert_int_equal(outcome(f, submit(f, TXN_END, p)), KAFKA_PRODUCER_FENCED);
}

static void a_decision_survives_a_move_and_never_times_out(void **state)
{
        struct fixture *f = *state;
        struct txn_producer p = begin(f);
        struct txn_op *retry;

        submit(f, TXN_END, p);
        move(f);
        pass(f, EXPIRATION_MS);
        retry = submit(f, TXN_END, p);
        assert_int_equal(outcome(f, retry), WAITING);
        assert_int_equal(outcome(f, submit(f, TXN_VERIFY, p)), KAFKA_CONCURRENT_TRANSACTIONS);
        write_markers(f);
        assert_int_equal(outcome(f, retry), KAFKA_NONE);
        assert_int_equal(txn(f)->state, TXN_COMPLETE_COMMIT);
}

static void a_request_waits_for_markers_for_one_second(void **state)
{
        struct fixture *f = *state;
        struct txn_producer p = begin(f);
        struct txn_op *next;

        submit(f, TXN_END, p);
        next = submit(f, TXN_ADD, p);
        pass(f, 999);
        assert_int_equal(outcome(f, next), WAITING);
        pass(f, 1);
        assert_int_equal(outcome(f, next), KAFKA_CONCURRENT_TRANSACTIONS);
}

static void a_fenced_producer_cannot_abort_its_successors_transaction(void **state)
{
        struct fixture *f = *state;
        struct txn_producer old = submit(f, TXN_INIT, NEW)->producer;

        begin(f);
        assert_int_equal(outcome(f, submit(f, TXN_INIT, old)), KAFKA_PRODUCER_FENCED);
        assert_int_equal(txn(f)->state, TXN_ONGOING);
}

static void an_exhausted_epoch_gets_a_new_producer_id_once(void **state)
{
        struct fixture *f = *state;
        struct txn_producer p = begin(f);
        struct txn_op *init;

        p.epoch = txn(f)->producer.epoch = INT16_MAX - 1;
        init = submit(f, TXN_INIT, p);
        assert_int_equal(txn(f)->producer.epoch, INT16_MAX);
        write_markers(f);
        assert_int_equal(outcome(f, init), KAFKA_NONE);
        assert_true(init->producer.id != p.id && init->producer.epoch == 0);
        assert_int_equal(submit(f, TXN_INIT, p)->producer.id, init->producer.id);
        assert_int_equal(txn(f)->producer.epoch, 0);
}

static size_t count_records_of(struct fixture *f, enum txn_op_kind kind, struct txn_producer p, int16_t error)
{
        size_t before = f->log.len;

        assert_int_equal(outcome(f, submit(f, kind, p)), error);
        return (f->log.len - before) / sizeof(struct record);
}

static void every_final_response_to_a_producer_writes_one_record(void **state)
{
        struct fixture *f = *state;
        struct txn_producer p = begin(f), later = {p.id, (int16_t)(p.epoch + 1)};

        assert_int_equal(count_records_of(f, TXN_ADD, p, KAFKA_NONE), 1);
        assert_int_equal(count_records_of(f, TXN_ADD, later, KAFKA_PRODUCER_FENCED), 1);
        assert_int_equal(count_records_of(f, TXN_VERIFY, p, KAFKA_NONE), 0);
        assert_int_equal(count_records_of(f, TXN_END, p, KAFKA_NONE), 1);
        write_markers(f);
        assert_int_equal(count_records_of(f, TXN_END, p, KAFKA_NONE), 1);
        assert_int_equal(count_records_of(f, TXN_INIT, p, KAFKA_NONE), 1);
        assert_int_equal(count_records_of(f, TXN_INIT, p, KAFKA_NONE), 1);
        assert_int_equal(count_records_of(f, TXN_END, later, KAFKA_INVALID_TXN_STATE), 1);
}

static int16_t verify_suspect(struct fixture *f, struct txn_producer p)
{
        struct txn_partition suspect = {.topic = {"a", 1}, .is_suspect = true};
        struct txn_op *op = new_op(f, TXN_VERIFY, p);

        op->partitions = (struct txn_partition_list){&suspect, 1};
        txn_shard_handle(f->shard, op);
        flush(f);
        return outcome(f, op);
}

static struct txn_producer begin_after_a_move(struct fixture *f)
{
        struct txn_producer p = submit(f, TXN_INIT, NEW)->producer;

        move(f);
        assert_int_equal(outcome(f, submit(f, TXN_ADD, p)), KAFKA_NONE);
        return p;
}

static void an_adoption_is_detected_after_further_moves(void **state)
{
        struct fixture *f = *state;
        struct txn_producer p = begin_after_a_move(f);

        move(f);
        submit(f, TXN_ADD, p); /* a retry rewrites the record */
        move(f);
        assert_int_equal(txn(f)->partitions.list.n, 2);
        assert_int_equal(verify_suspect(f, p), KAFKA_PRODUCER_FENCED);
        assert_int_equal(txn(f)->state, TXN_PREPARE_ABORT);
}

static void a_move_after_the_first_write_aborts_nothing(void **state)
{
        struct fixture *f = *state;
        struct txn_producer p = begin_after_a_move(f);

        assert_true(txn_shard_appends(f->shard, new_op(f, TXN_VERIFY, p)));
        assert_int_equal(count_records_of(f, TXN_VERIFY, p, KAFKA_NONE), 1);
        move(f);
        assert_int_equal(verify_suspect(f, p), KAFKA_NONE);
}

static void only_one_transaction_after_a_move_records_its_first_writes(void **state)
{
        struct fixture *f = *state;
        struct txn_producer p = begin_after_a_move(f);

        submit(f, TXN_VERIFY, p);
        submit(f, TXN_END, p);
        write_markers(f);
        submit(f, TXN_ADD, p);
        assert_false(txn_shard_appends(f->shard, new_op(f, TXN_VERIFY, p)));
        assert_int_equal(count_records_of(f, TXN_VERIFY, p, KAFKA_NONE), 0);
        move(f);
        assert_int_equal(verify_suspect(f, p), KAFKA_NONE);
}

static void an_idle_id_expires_for_good(void **state)
{
        struct fixture *f = *state;

        submit(f, TXN_INIT, NEW);
        pass(f, EXPIRATION_MS - 1);
        assert_non_null(txn(f));
        pass(f, 1);
        move(f);
        assert_null(txn(f));
}

static void a_failed_allocation_is_reported_and_stores_nothing(void **state)
{
        struct fixture *f = *state;
        struct txn_producer p = submit(f, TXN_INIT, NEW)->producer;

        for (int n = 1; txn(f)->state == TXN_EMPTY; n++) {
                struct txn_op *op = new_op(f, TXN_ADD, p);

                torture_arm(n);
                txn_shard_handle(f->shard, op);
                assert_int_equal(torture_disarm(), f->shard->failed);
                flush(f);
                move(f);
        }
        assert_int_equal(txn(f)->partitions.list.n, 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(a_move_neither_shortens_nor_restarts_the_timeout),
                TEST(a_decision_survives_a_move_and_never_times_out),
                TEST(a_request_waits_for_markers_for_one_second),
                TEST(a_fenced_producer_cannot_abort_its_successors_transaction),
                TEST(an_exhausted_epoch_gets_a_new_producer_id_once),
                TEST(every_final_response_to_a_producer_writes_one_record),
                TEST(an_adoption_is_detected_after_further_moves),
                TEST(a_move_after_the_first_write_aborts_nothing),
                TEST(only_one_transaction_after_a_move_records_its_first_writes),
                TEST(an_idle_id_expires_for_good),
                TEST(a_failed_allocation_is_reported_and_stores_nothing),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
