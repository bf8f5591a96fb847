/* One partition, driven directly: what the replica manager's own order of doing things would hide. */
#include "replica/partition_internal.h"
#include "replica_testing.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/clock.h"
#include "replica/partition.h"
#include "wire/record_batch.h"

struct fixture {
        struct node node; /* for its directory and log manager */
        struct partition_env env;
        struct partition *p;
};

static const int32_t three[] = {1, 2, 3};

static int setup(void **state)
{
        struct fixture *f = calloc(1, sizeof(*f));
        struct partition_log *log;

        assert_non_null(f);
        node_init(&f->node, 1);
        node_start(&f->node);
        f->env = (struct partition_env){.broker_id = 1, .lag_max_ms = 1000};
        assert_int_equal(log_manager_get(f->node.logs, "direct", 0, true, &log), 0);
        assert_int_equal(partition_new(&f->env, "direct", 0, log, 0, &f->p), 0);
        *state = f;
        return 0;
}

static int teardown(void **state)
{
        struct fixture *f = *state;

        (void)partition_unref(f->p);
        node_done(&f->node);
        free(f);
        return 0;
}

static int16_t assign(struct partition *p, int32_t leader, int32_t epoch, int32_t partition_epoch,
                      int32_t n_isr, enum partition_outcome *ret)
{
        const struct partition_assignment a = {.leader = leader,
                                               .leader_epoch = epoch,
                                               .partition_epoch = partition_epoch,
                                               .replicas = three,
                                               .n_replicas = 3,
                                               .isr = three,
                                               .n_isr = n_isr};
        struct partition_effects e;
        enum replica_role old;

        return partition_apply(p, &a, 0, ret, &old, &e);
}

static void apply(struct partition *p, int32_t leader, int32_t epoch)
{
        enum partition_outcome outcome;

        assert_int_equal(assign(p, leader, epoch, epoch, 3, &outcome), KAFKA_NONE);
}

static struct partition_append append(struct partition *p)
{
        cleanup_with(buf_donep) struct buf data;
        struct partition_append a;
        struct partition_effects e;

        buf_init(&data, 0);
        make_batch(&data, &(struct batch){0});
        partition_produce(p, data.data, data.len, -1, NULL, &a, &e);
        return a;
}

struct sequenced {
        int64_t producer_id;
        int32_t sequence, n;
        bool corrupt;
        const struct txn_guard *guard; /* not NULL: the batch is transactional */
};

static int16_t append_sequenced(struct partition *p, const struct sequenced *s)
{
        cleanup_with(buf_donep) struct buf data = {0};
        struct record_batch_spec spec = RECORD_BATCH_SPEC_PLAIN;
        struct record_spec records[8] = {0};
        struct partition_append a;
        struct partition_effects e;

        spec.producer_id = s->producer_id;
        spec.producer_epoch = 0;
        spec.base_sequence = s->sequence;
        spec.attributes = s->guard ? RECORD_ATTR_TRANSACTIONAL : 0;
        for (int32_t i = 0; i < s->n; i++)
                records[i] = (struct record_spec){
                        .timestamp_ms = 1000, .key = WIRE_NULL_BYTES, .value = WIRE_NULL_BYTES};
        assert_int_equal(record_batch_build(&spec, records, (size_t)s->n, &data), 0);
        data.data[data.len - 1] ^= s->corrupt;
        partition_produce(p, data.data, data.len, -1, s->guard, &a, &e);
        return a.error;
}

/* @n records of idempotent producer 7 from @sequence on; the error. */
static int16_t append_sequence(struct partition *p, int32_t sequence, int32_t n)
{
        return append_sequenced(p, &(struct sequenced){.producer_id = 7, .sequence = sequence, .n = n});
}

/* Added to the start of a grace period, so that a stalled test does not outlast it. */
#define HOUR_MS 3600000

/* Producer 7 has written sequences 0 to 2, and no earlier event gives a gap a grace period. */
static void lead_without_grace(struct partition *p)
{
        apply(p, 1, 5);
        assert_int_equal(append_sequence(p, 0, 3), KAFKA_NONE);
        p->refusal = KAFKA_NONE;
        p->gap_ms = clock_mono_ms() + HOUR_MS;
        assert_int_equal(append_sequence(p, 5, 2), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
}

static void a_gap_behind_a_storage_error_is_retriable(void **state)
{
        struct fixture *f = *state;
        struct rlimit before;
        int16_t error;

        lead_without_grace(f->p);
        (void)signal(SIGXFSZ, SIG_IGN);
        assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
        assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){0, before.rlim_max}), 0);
        error = append_sequence(f->p, 3, 2);
        assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
        assert_int_equal(error, KAFKA_STORAGE_ERROR);
        f->p->refusal_ms += HOUR_MS;

        assert_int_equal(append_sequence(f->p, 5, 2), KAFKA_STORAGE_ERROR);
        assert_int_equal(append_sequence(f->p, 3, 2), KAFKA_NONE);
        assert_int_equal(append_sequence(f->p, 5, 2), KAFKA_NONE);
}

static void a_gap_behind_an_invalid_batch_is_retriable_for_its_producer_only(void **state)
{
        struct fixture *f = *state;

        lead_without_grace(f->p);
        assert_int_equal(
                append_sequenced(f->p, &(struct sequenced){.producer_id = 8, .n = 2, .corrupt = true}),
                KAFKA_CORRUPT_MESSAGE);
        f->p->rejected_ms += HOUR_MS;

        assert_int_equal(append_sequenced(f->p, &(struct sequenced){.producer_id = 8, .sequence = 2, .n = 1}),
                         KAFKA_NOT_LEADER_OR_FOLLOWER);
        assert_int_equal(append_sequence(f->p, 5, 2), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
        f->p->rejected_ms -= HOUR_MS + 2001;
        assert_int_equal(append_sequenced(f->p, &(struct sequenced){.producer_id = 8, .sequence = 2, .n = 1}),
                         KAFKA_NONE);
}

/* Sequence numbers continue from one transaction to the next, so its first batch need not have sequence 0. */
static void a_gap_behind_an_unverified_transactional_batch_is_retriable(void **state)
{
        struct fixture *f = *state;
        struct txn_guard guard = {.error = KAFKA_NOT_ENOUGH_REPLICAS, .end_offset = 3};
        struct sequenced batch = {.producer_id = 7, .sequence = 3, .n = 2, .guard = &guard};

        lead_without_grace(f->p);
        guard.term = f->p->term;
        assert_int_equal(append_sequenced(f->p, &batch), KAFKA_NOT_ENOUGH_REPLICAS);
        f->p->refusal_ms += HOUR_MS;

        guard.error = KAFKA_NONE;
        batch.sequence = 5;
        assert_int_equal(append_sequenced(f->p, &batch), KAFKA_NOT_ENOUGH_REPLICAS);
        batch.sequence = 3;
        assert_int_equal(append_sequenced(f->p, &batch), KAFKA_NONE);
}

static void a_gap_behind_a_refused_batch_has_its_reason(void **state)
{
        struct fixture *f = *state;
        struct partition_effects e;
        enum partition_outcome outcome;

        apply(f->p, 1, 5);
        assert_int_equal(append_sequence(f->p, 0, 3), KAFKA_NONE);
        partition_set_min_isr(f->p, 2, 0, &e);
        assert_int_equal(assign(f->p, 1, 6, 6, 1, &outcome), KAFKA_NONE);
        assert_int_equal(append_sequence(f->p, 3, 5), KAFKA_NOT_ENOUGH_REPLICAS);
        assert_int_equal(assign(f->p, 1, 7, 7, 2, &outcome), KAFKA_NONE); /* between the two requests */

        assert_int_equal(append_sequence(f->p, 8, 2), KAFKA_NOT_ENOUGH_REPLICAS);
        assert_int_equal(append_sequence(f->p, 3, 5), KAFKA_NONE);
        assert_int_equal(append_sequence(f->p, 8, 2), KAFKA_NONE);
}

/* Somebody else may lead already, and have what is missing here. */
static void a_gap_is_called_one_when_it_stays(void **state)
{
        struct fixture *f = *state;

        apply(f->p, 1, 5);
        assert_int_equal(append_sequence(f->p, 0, 3), KAFKA_NONE);
        f->p->refusal_ms -= 2001; /* it has led for a while */
        assert_int_equal(append_sequence(f->p, 20, 2), KAFKA_NOT_LEADER_OR_FOLLOWER);
        assert_int_equal(append_sequence(f->p, 20, 2), KAFKA_NOT_LEADER_OR_FOLLOWER);
        f->p->refusal_ms -= 2001;
        assert_int_equal(append_sequence(f->p, 20, 2), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
        assert_int_equal(append_sequence(f->p, 3, 2), KAFKA_NONE);
}

/* The leader before refused what comes first: it is on its way. */
static void a_gap_at_a_new_leader_is_asked_to_come_again(void **state)
{
        struct fixture *f = *state;

        apply(f->p, 1, 5);
        assert_int_equal(append_sequence(f->p, 0, 3), KAFKA_NONE);
        apply(f->p, 2, 6);
        apply(f->p, 1, 7);
        assert_int_equal(append_sequence(f->p, 5, 2), KAFKA_NOT_LEADER_OR_FOLLOWER);
        assert_int_equal(append_sequence(f->p, 3, 2), KAFKA_NONE);
        assert_int_equal(append_sequence(f->p, 5, 2), KAFKA_NONE);
}

static void a_new_producer_does_not_begin_behind_its_refused_first_batch(void **state)
{
        struct fixture *f = *state;

        apply(f->p, 1, 6);
        assert_int_equal(append_sequence(f->p, 3, 2), KAFKA_NOT_LEADER_OR_FOLLOWER);
        assert_int_equal(append_sequence(f->p, 0, 3), KAFKA_NONE);
        assert_int_equal(append_sequence(f->p, 3, 2), KAFKA_NONE);
}

static void follower_in(struct partition *p, int32_t id, int64_t broker_epoch, int64_t offset, int32_t epoch)
{
        const struct partition_fetch f = {.replica_id = id,
                                          .replica_epoch = broker_epoch,
                                          .current_leader_epoch = epoch,
                                          .last_fetched_epoch = -1,
                                          .offset = offset};
        struct partition_fetch_state s;
        struct partition_effects e;

        partition_fetch_begin(p, &f, true, 0, &s, &e);
        assert_int_equal(s.error, KAFKA_NONE);
}

static void follower_at(struct partition *p, int32_t id, int64_t offset, int32_t epoch)
{
        follower_in(p, id, -1, offset, epoch);
}

static int16_t append_guarded(struct partition *p, const struct txn_guard *guard)
{
        const struct record_batch_spec spec = {.producer_id = 7, .attributes = RECORD_ATTR_TRANSACTIONAL};
        cleanup_with(buf_donep) struct buf data = {0};
        struct partition_append a;
        struct partition_effects e;

        assert_int_equal(record_batch_build(&spec, &(struct record_spec){0}, 1, &data), 0);
        partition_produce(p, data.data, data.len, -1, guard, &a, &e);
        return a.error;
}

static void a_verification_is_void_after_a_marker_or_a_change_of_leader(void **state)
{
        cleanup_with(buf_donep) struct buf marker = {0};
        struct fixture *f = *state;
        struct log_append_info info;
        struct txn_guard guard;

        apply(f->p, 1, 5);
        guard = (struct txn_guard){.term = f->p->term};
        assert_int_equal(txn_marker_build(&(struct txn_marker){.producer_id = 7}, 0, &marker), 0);
        assert_int_equal(partition_log_append_coordinator(f->p->log, marker.data, marker.len, 5, 0, &info),
                         0);
        assert_int_equal(append_guarded(f->p, &guard), KAFKA_INVALID_TXN_STATE);
        /* The marker has aborted an orphan of an earlier epoch, so the producer retries. */
        assert_int_equal(partition_guard_error(
                                 f->p, &(struct record_batch){.producer_id = 7, .producer_epoch = 1}, &guard),
                         KAFKA_NOT_ENOUGH_REPLICAS);
        guard.end_offset = 1;
        apply(f->p, 2, 6);
        apply(f->p, 1, 7);
        assert_int_equal(append_guarded(f->p, &guard), KAFKA_NOT_LEADER_OR_FOLLOWER);
        guard.term = f->p->term;
        assert_int_equal(append_guarded(f->p, &guard), KAFKA_NONE);
}

static void an_append_of_an_earlier_leadership_is_lost_even_if_the_hw_passes_it(void **state)
{
        /* R73 */
        struct fixture *f = *state;
        struct partition_append a;
        int16_t error;

        apply(f->p, 1, 5);
        a = append(f->p);
        assert_false(partition_ack_state(f->p, a.term, a.required_offset, &error));
        apply(f->p, 2, 6); /* here the log may be cut … */
        apply(f->p, 1, 7);
        follower_at(f->p, 2, 1, 7);
        follower_at(f->p, 3, 1, 7);
        assert_int_equal(partition_high_watermark(f->p), 1); /* … and something else stand at that offset */
        assert_true(partition_ack_state(f->p, a.term, a.required_offset, &error));
        assert_int_equal(error, KAFKA_NOT_LEADER_OR_FOLLOWER);
}

static void an_append_survives_a_new_epoch_of_the_same_leadership(void **state)
{
        struct fixture *f = *state;
        struct partition_append a;
        int16_t error;

        apply(f->p, 1, 5);
        a = append(f->p);
        apply(f->p, 1, 6);
        assert_false(partition_ack_state(f->p, a.term, a.required_offset, &error));
        follower_at(f->p, 2, 1, 6);
        follower_at(f->p, 3, 1, 6);
        assert_true(partition_ack_state(f->p, a.term, a.required_offset, &error));
        assert_int_equal(error, KAFKA_NONE);
}

static void committed_but_below_min_isr_is_said_so(void **state)
{
        /* Code 20: the data stays. */
        struct fixture *f = *state;
        struct partition_append a;
        struct partition_effects e;
        enum partition_outcome outcome;
        int16_t error;

        partition_set_min_isr(f->p, 2, 0, &e);
        assert_int_equal(assign(f->p, 1, 5, 5, 2, &outcome), KAFKA_NONE);
        a = append(f->p);
        follower_at(f->p, 2, 1, 5);
        assert_int_equal(partition_high_watermark(f->p), 1);
        partition_set_min_isr(f->p, 3, 0, &e);
        assert_true(partition_ack_state(f->p, a.term, a.required_offset, &error));
        assert_int_equal(error, KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND);
}

static void another_topic_of_the_same_name_is_refused(void **state)
{
        struct fixture *f = *state;
        struct partition_assignment a = {.topic_id = {.bytes = {1}},
                                         .leader = 1,
                                         .leader_epoch = 5,
                                         .replicas = three,
                                         .n_replicas = 3,
                                         .isr = three,
                                         .n_isr = 3};
        struct partition_effects e;
        enum partition_outcome outcome;
        enum replica_role old;

        assert_int_equal(partition_apply(f->p, &a, 0, &outcome, &old, &e), KAFKA_NONE);
        a.topic_id.bytes[0] = 2;
        a.leader_epoch = 6;
        assert_int_equal(partition_apply(f->p, &a, 0, &outcome, &old, &e), KAFKA_INCONSISTENT_TOPIC_ID);
        assert_int_equal(outcome, PARTITION_REFUSED);
}

/* KAFKA-13972 */
static void orders_are_told_apart_by_both_epochs(void **state)
{
        struct fixture *f = *state;
        enum partition_outcome o;

        assert_int_equal(assign(f->p, 1, 5, 10, 3, &o), KAFKA_NONE);
        assert_int_equal(o, PARTITION_LEADS);
        assert_int_equal(assign(f->p, 1, 5, 10, 3, &o), KAFKA_NONE);
        assert_int_equal(o, PARTITION_UNCHANGED);
        assert_int_equal(assign(f->p, 1, 5, 11, 2, &o), KAFKA_NONE);
        assert_int_equal(o, PARTITION_UPDATED);
        assert_int_equal(assign(f->p, 1, 5, 10, 3, &o), KAFKA_STALE_CONTROLLER_EPOCH);
        assert_int_equal(assign(f->p, 2, 5, 12, 3, &o), KAFKA_STALE_CONTROLLER_EPOCH);
        assert_int_equal(assign(f->p, 2, 4, 12, 3, &o), KAFKA_STALE_CONTROLLER_EPOCH);
        assert_int_equal(assign(f->p, 1, 4, 12, 3, &o), KAFKA_STALE_CONTROLLER_EPOCH);
        assert_int_equal(assign(f->p, 2, 6, 12, 3, &o), KAFKA_NONE);
        assert_int_equal(o, PARTITION_FOLLOWS);
        assert_int_equal(partition_stop(f->p, 6), KAFKA_NONE);
        assert_int_equal(assign(f->p, 2, 5, 12, 3, &o), KAFKA_STALE_CONTROLLER_EPOCH);
        assert_int_equal(assign(f->p, 2, 6, 12, 3, &o), KAFKA_NONE); /* undone: it may follow again */
        assert_int_equal(o, PARTITION_FOLLOWS);
}

/* Found by tests/sim: a late LeaderAndIsr after a StopReplica. */
static void a_leader_that_was_stopped_does_not_return_to_an_older_isr(void **state)
{
        struct fixture *f = *state;
        enum partition_outcome o;

        assert_int_equal(assign(f->p, 1, 5, 11, 3, &o), KAFKA_NONE);
        assert_int_equal(partition_stop(f->p, 5), KAFKA_NONE);
        assert_int_equal(assign(f->p, 1, 5, 10, 1, &o), KAFKA_STALE_CONTROLLER_EPOCH);
        assert_int_equal(o, PARTITION_REFUSED);
        assert_int_equal(assign(f->p, 1, 5, 11, 3, &o), KAFKA_NONE);
        assert_int_equal(o, PARTITION_LEADS);

        /* stopped in an epoch that it has not heard of: another leads since */
        assert_int_equal(partition_stop(f->p, 6), KAFKA_NONE);
        assert_int_equal(assign(f->p, 1, 5, 11, 3, &o), KAFKA_STALE_CONTROLLER_EPOCH);
        assert_int_equal(assign(f->p, 2, 6, 12, 3, &o), KAFKA_NONE);
        assert_int_equal(o, PARTITION_FOLLOWS);
}

static void an_answer_of_another_epoch_changes_nothing(void **state)
{
        /* KAFKA-7786 */
        struct fixture *f = *state;
        cleanup_with(buf_donep) struct buf data;
        struct partition_answer a = {.answer = {.diverging_epoch = -1}, .leader_hw = 1};
        struct partition_position pos;
        enum follower_action action;

        buf_init(&data, 0);
        make_batch(&data, &(struct batch){.epoch = 5});
        a.records = (struct wire_bytes){.data = data.data, .len = (int32_t)data.len};
        apply(f->p, 2, 5);
        apply(f->p, 3, 6);
        assert_int_equal(partition_follow_answer(f->p, 5, &a, &action), -ESTALE);
        assert_false(partition_follow_position(f->p, 5, &pos));
        assert_true(partition_follow_position(f->p, 6, &pos));
        assert_int_equal(pos.offset, 0);
        assert_int_equal(partition_follow_answer(f->p, 6, &a, &action), 0);
        assert_true(partition_follow_position(f->p, 6, &pos));
        assert_int_equal(pos.offset, 1);
        assert_int_equal(pos.last_epoch, 5);
}

/* It learns that its last batch is committed only together with the next one, for which it has no space. */
static void a_full_follower_takes_the_high_watermark_so_that_retention_frees_space(void **state)
{
        struct fixture *f = *state;
        cleanup_with(buf_donep) struct buf data = {0};
        struct partition_answer a = {.answer = {.diverging_epoch = -1}};
        enum follower_action action;
        struct rlimit before;
        bool blocked;
        int r;

        make_batch(&data, &(struct batch){.epoch = 5});
        a.records = (struct wire_bytes){.data = data.data, .len = (int32_t)data.len};
        apply(f->p, 2, 5);
        assert_int_equal(partition_follow_answer(f->p, 5, &a, &action), 0);
        assert_int_equal(partition_retain(f->p, INT64_MAX / 2, &blocked), 0);
        record_batch_set_base_offset(data.data, 1);
        a.answer.fetch_offset = a.leader_hw = 1;
        (void)signal(SIGXFSZ, SIG_IGN);
        assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
        assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){data.len, before.rlim_max}), 0);
        r = partition_follow_answer(f->p, 5, &a, &action);
        assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
        assert_int_equal(r, -ENOSPC);
        assert_int_equal(partition_retain(f->p, INT64_MAX / 2, &blocked), 1);
}

static enum fate fate_when_moved(struct partition *p, struct uuid id, int32_t leader_epoch)
{
        return partition_fate(p, &(struct fate_evidence){NEWS_UNASSIGNED, id, leader_epoch, true});
}

static void an_empty_replica_that_nobody_claims_belongs_to_no_topic(void **state)
{
        struct fixture *f = *state;
        struct uuid id = topic_id_of("any");

        assert_int_equal(fate_when_moved(f->p, id, 0), FATE_DELETE);
        apply(f->p, 1, 5);
        assert_int_equal(fate_when_moved(f->p, id, 0), FATE_UNCHANGED);
        (void)append(f->p);
        assert_int_equal(partition_stop(f->p, -1), KAFKA_NONE);
        assert_int_equal(fate_when_moved(f->p, id, 9), FATE_STOP);
}

static void a_replica_is_unclaimed_only_by_a_state_that_is_no_older_than_its_own(void **state)
{
        struct fixture *f = *state;

        apply(f->p, 1, 5);
        (void)append(f->p);
        f->p->topic_id = topic_id_of("any");
        assert_int_equal(fate_when_moved(f->p, f->p->topic_id, 6), FATE_UNCHANGED);
        assert_int_equal(partition_stop(f->p, -1), KAFKA_NONE);
        assert_int_equal(fate_when_moved(f->p, f->p->topic_id, 4), FATE_UNCHANGED);
        assert_int_equal(fate_when_moved(f->p, f->p->topic_id, 6), FATE_DELETE);
}

static void what_the_leader_deleted_goes_here_too(void **state)
{
        struct fixture *f = *state;
        struct partition_answer a = {
                .answer = {.diverging_epoch = -1, .fetch_offset = 3}, .leader_hw = 2, .leader_log_start = 1};
        struct partition_position pos;
        enum follower_action action;

        apply(f->p, 1, 5);
        for (int i = 0; i < 3; i++)
                (void)append(f->p);
        apply(f->p, 2, 6);
        assert_int_equal(partition_follow_answer(f->p, 6, &a, &action), 0);
        assert_true(partition_follow_position(f->p, 6, &pos));
        assert_int_equal(pos.log_start_offset, 1);
        a.leader_log_start = 3; /* not known to be committed yet */
        assert_int_equal(partition_follow_answer(f->p, 6, &a, &action), 0);
        assert_true(partition_follow_position(f->p, 6, &pos));
        assert_int_equal(pos.log_start_offset, 2);
}

static void the_leaders_hw_is_not_taken_from_a_divergence(void **state)
{
        /* KAFKA-14704 */
        struct fixture *f = *state;
        struct partition_answer a = {
                .answer = {.diverging_epoch = 5, .diverging_end_offset = 1, .fetch_offset = 2},
                .leader_hw = 2};
        struct partition_position pos;
        enum follower_action action;

        apply(f->p, 1, 5);
        (void)append(f->p);
        (void)append(f->p);
        apply(f->p, 2, 6);
        assert_int_equal(partition_follow_answer(f->p, 6, &a, &action), 0);
        assert_int_equal(action, FOLLOWER_TRUNCATE);
        assert_int_equal(partition_high_watermark(f->p), 0);
        assert_true(partition_follow_position(f->p, 6, &pos));
        assert_int_equal(pos.offset, 1);
}

static void the_hw_goes_down_with_the_log(void **state)
{
        struct fixture *f = *state;
        struct partition_answer a = {
                .answer = {.diverging_epoch = 5, .diverging_end_offset = 1, .fetch_offset = 2}};
        enum follower_action action;

        apply(f->p, 1, 5);
        (void)append(f->p);
        (void)append(f->p);
        follower_at(f->p, 2, 2, 5);
        follower_at(f->p, 3, 2, 5);
        assert_int_equal(partition_high_watermark(f->p), 2);
        apply(f->p, 2, 6); /* elected uncleanly: it lacks what was committed */
        assert_int_equal(partition_follow_answer(f->p, 6, &a, &action), -ECANCELED);
        assert_int_equal(partition_follow_range(f->p, 6, 0, 1), -ECANCELED);
        assert_int_equal(partition_high_watermark(f->p), 2);
        partition_set_unclean_enabled(f->p, true);
        assert_int_equal(partition_follow_answer(f->p, 6, &a, &action), 0);
        assert_int_equal(partition_high_watermark(f->p), 1); /* I7: never beyond the log */
}

/* Its leader's answer: one record at @offset. */
static int answer_of(struct partition *p, int32_t leader_epoch, int64_t offset, int32_t epoch)
{
        cleanup_with(buf_donep) struct buf data = {0};
        struct partition_answer a = {.answer = {.diverging_epoch = -1, .fetch_offset = offset}};
        enum follower_action action;

        make_batch(&data, &(struct batch){.base_offset = offset, .epoch = epoch});
        a.records = (struct wire_bytes){.data = data.data, .len = (int32_t)data.len};
        return partition_follow_answer(p, leader_epoch, &a, &action);
}

/* A limit on the size of files stands for the disk's end. */
static void a_follower_goes_on_when_its_disk_has_room_again(void **state)
{
        struct fixture *f = *state;
        struct partition_position pos;
        struct rlimit before, small;

        (void)signal(SIGXFSZ, SIG_IGN);
        apply(f->p, 2, 5);
        assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
        small = before;
        small.rlim_cur = 1;
        assert_int_equal(setrlimit(RLIMIT_FSIZE, &small), 0);
        assert_int_equal(answer_of(f->p, 5, 0, 5), -ENOSPC);
        assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
        assert_int_equal(answer_of(f->p, 5, 0, 5), 0);
        assert_true(partition_follow_position(f->p, 5, &pos));
        assert_int_equal(pos.offset, 1);
}

static void who_parts_from_the_leader_before_his_own_log_begins_starts_afresh(void **state)
{
        /* After an unclean election. What is left here is all of another history. */
        struct fixture *f = *state;
        struct partition_answer a = {
                .answer = {.diverging_epoch = 5, .diverging_end_offset = 1, .fetch_offset = 3}};
        struct partition_position pos;
        enum follower_action action;
        int64_t offset;
        uint32_t term;

        apply(f->p, 1, 5);
        for (int i = 0; i < 3; i++)
                (void)append(f->p);
        follower_at(f->p, 2, 3, 5);
        follower_at(f->p, 3, 3, 5);
        assert_int_equal(partition_delete_records(f->p, 2, &term, &offset), KAFKA_NONE);
        apply(f->p, 2, 6);
        partition_set_unclean_enabled(f->p, true);
        assert_int_equal(partition_follow_answer(f->p, 6, &a, &action), 0);
        assert_true(partition_follow_position(f->p, 6, &pos));
        assert_int_equal(pos.offset, 1);
        assert_int_equal(pos.log_start_offset, 1);
        assert_int_equal(partition_high_watermark(f->p), 1);
}

static bool lease_of(void *userdata)
{
        return *(const bool *)userdata;
}

/* A broker that gets a new disk would warn of thousands. */
static void who_begins_where_the_leaders_log_does_warns_only_of_what_it_had(void **state)
{
        static const char *const levels[] = {"\"level\":\"info\"", "\"level\":\"warning\""};
        struct fixture *f = *state;
        int errors = dup(2), ends[2];

        assert_int_equal(pipe(ends), 0);
        for (int i = 0; i < 2; i++) {
                char said[2000] = "";

                apply(f->p, 1, 2 * i);
                if (i > 0)
                        (void)append(f->p);
                apply(f->p, 2, 2 * i + 1);
                (void)dup2(ends[1], 2);
                assert_int_equal(partition_follow_range(f->p, 2 * i + 1, 100 * (i + 1), 1000), 0);
                (void)dup2(errors, 2);
                assert_true(read(ends[0], said, sizeof(said) - 1) > 0);
                assert_non_null(strstr(said, "log-restarted"));
                assert_non_null(strstr(said, levels[i]));
        }
        (void)close(errors);
        (void)close(ends[0]);
        (void)close(ends[1]);
}

static void commits_go_on_when_the_lease_is_back(void **state)
{
        /* F2: a lone leader, whose HW nothing but its own appends moves. */
        struct fixture *f = *state;
        struct partition_effects e;
        enum partition_outcome outcome;
        bool lease = true;

        f->env.lease_valid = lease_of;
        f->env.userdata = &lease;
        assert_int_equal(assign(f->p, 1, 5, 5, 1, &outcome), KAFKA_NONE);
        lease = false;
        partition_tick(f->p, 0, &e);
        assert_int_equal(append(f->p).error, KAFKA_NOT_LEADER_OR_FOLLOWER);
        lease = true;
        assert_int_equal(append(f->p).error, KAFKA_NONE);
        assert_int_equal(partition_flush(f->p, &e), 0);
        assert_int_equal(partition_high_watermark(f->p), 1);
        f->env.lease_valid = NULL;
}

static bool lease_for_a_moment(void *userdata)
{
        return (*(int *)userdata)-- > 0;
}

/* F2: with acks 0 and 1 the answer to the append is the acknowledgement. */
static void an_append_that_outlasts_the_lease_is_not_acknowledged(void **state)
{
        struct fixture *f = *state;
        int looks = 2;

        apply(f->p, 1, 5);
        f->env.lease_valid = lease_for_a_moment;
        f->env.userdata = &looks;
        assert_int_equal(append(f->p).error, KAFKA_NONE);
        looks = 1;
        assert_int_equal(append(f->p).error, KAFKA_NOT_LEADER_OR_FOLLOWER);
        assert_int_equal(partition_log_end_offset(f->p->log), 2);
        f->env.lease_valid = NULL;
}

static void the_new_epoch_is_recorded_before_any_data(void **state)
{
        /* KAFKA-7415 */
        struct fixture *f = *state;

        apply(f->p, 1, 5);
        assert_int_equal(partition_log_latest_epoch(f->p->log), 5);
}

/* KAFKA-15221. Found by tests/sim: it joined the ISR with a new disk. */
static void a_proposal_sent_again_names_the_same_registrations(void **state)
{
        struct fixture *f = *state;
        cleanup_with(arena_donep) struct arena a = {0};
        enum partition_outcome outcome;
        struct partition_proposal p;

        arena_init(&a, 0);
        assert_int_equal(assign(f->p, 1, 5, 5, 1, &outcome), KAFKA_NONE);
        (void)append(f->p);
        follower_in(f->p, 2, 72, 1, 5);
        assert_int_equal(partition_isr_proposal(f->p, 71, &a, &p), 1);
        follower_in(f->p, 2, 80, 0, 5); /* no answer yet, and it is back, without its log */
        assert_int_equal(partition_isr_proposal(f->p, 71, &a, &p), 1);
        assert_int_equal(p.n_isr, 2);
        assert_int_equal(p.isr[1].broker_epoch, 72);
}

/* Found by tests/sim: its next leader told it to cut off what was committed. */
static void having_led_without_data_leaves_no_trace_in_the_history(void **state)
{
        struct fixture *f = *state;
        int64_t end;
        int32_t epoch;

        apply(f->p, 2, 5);
        assert_int_equal(answer_of(f->p, 5, 0, 4), 0);
        assert_int_equal(answer_of(f->p, 5, 1, 5), 0);
        apply(f->p, 1, 6);
        apply(f->p, 2, 7);
        assert_int_equal(answer_of(f->p, 7, 2, 5), 0); /* 2 had more of epoch 5 */
        partition_log_end_offset_for_epoch(f->p->log, 4, &epoch, &end);
        assert_int_equal(epoch, 4);
        assert_int_equal(end, 1);
}

static bool no_lease(void *userdata)
{
        (void)userdata;
        return false;
}

static void without_a_lease_only_an_irreplaceable_leader_writes_alone(void **state)
{
        struct fixture *f = *state;
        struct partition_effects e;
        enum partition_outcome outcome;
        bool responds = true;

        f->env.confirmation_ms = 1;
        f->env.lease_valid = no_lease;
        f->env.zookeeper_responds = lease_of;
        f->env.userdata = &responds;
        assert_int_equal(assign(f->p, 1, 5, 5, 1, &outcome), KAFKA_NONE);
        assert_int_equal(append(f->p).error, KAFKA_NONE);
        assert_int_equal(partition_flush(f->p, &e), 0);
        assert_int_equal(partition_high_watermark(f->p), 1);

        responds = false;
        assert_int_equal(append(f->p).error, KAFKA_NOT_LEADER_OR_FOLLOWER);
        responds = true;
        partition_set_unclean_enabled(f->p, true);
        assert_int_equal(append(f->p).error, KAFKA_NOT_LEADER_OR_FOLLOWER);
        partition_set_unclean_enabled(f->p, false);
        partition_set_min_isr(f->p, 2, 0, &e);
        assert_int_equal(append(f->p).error, KAFKA_NOT_LEADER_OR_FOLLOWER);
        partition_set_min_isr(f->p, 1, 0, &e);
        assert_int_equal(assign(f->p, 1, 6, 6, 2, &outcome), KAFKA_NONE);
        assert_int_equal(append(f->p).error, KAFKA_NOT_LEADER_OR_FOLLOWER);
        f->env.zookeeper_responds = f->env.lease_valid = NULL;
}

int main(void)
{
#define TEST(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)
        const struct CMUnitTest tests[] = {
                TEST(without_a_lease_only_an_irreplaceable_leader_writes_alone),
                TEST(an_append_of_an_earlier_leadership_is_lost_even_if_the_hw_passes_it),
                TEST(a_verification_is_void_after_a_marker_or_a_change_of_leader),
                TEST(an_append_survives_a_new_epoch_of_the_same_leadership),
                TEST(committed_but_below_min_isr_is_said_so),
                TEST(another_topic_of_the_same_name_is_refused),
                TEST(orders_are_told_apart_by_both_epochs),
                TEST(a_leader_that_was_stopped_does_not_return_to_an_older_isr),
                TEST(an_answer_of_another_epoch_changes_nothing),
                TEST(a_full_follower_takes_the_high_watermark_so_that_retention_frees_space),
                TEST(an_empty_replica_that_nobody_claims_belongs_to_no_topic),
                TEST(a_replica_is_unclaimed_only_by_a_state_that_is_no_older_than_its_own),
                TEST(what_the_leader_deleted_goes_here_too),
                TEST(the_leaders_hw_is_not_taken_from_a_divergence),
                TEST(the_hw_goes_down_with_the_log),
                TEST(a_follower_goes_on_when_its_disk_has_room_again),
                TEST(who_parts_from_the_leader_before_his_own_log_begins_starts_afresh),
                TEST(who_begins_where_the_leaders_log_does_warns_only_of_what_it_had),
                TEST(commits_go_on_when_the_lease_is_back),
                TEST(an_append_that_outlasts_the_lease_is_not_acknowledged),
                TEST(the_new_epoch_is_recorded_before_any_data),
                TEST(a_proposal_sent_again_names_the_same_registrations),
                TEST(having_led_without_data_leaves_no_trace_in_the_history),
                TEST(a_gap_behind_a_refused_batch_has_its_reason),
                TEST(a_gap_is_called_one_when_it_stays),
                TEST(a_gap_behind_a_storage_error_is_retriable),
                TEST(a_gap_behind_an_invalid_batch_is_retriable_for_its_producer_only),
                TEST(a_gap_behind_an_unverified_transactional_batch_is_retriable),
                TEST(a_gap_at_a_new_leader_is_asked_to_come_again),
                TEST(a_new_producer_does_not_begin_behind_its_refused_first_batch),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
