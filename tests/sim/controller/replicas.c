/* A replica's role, its writes and its ISR proposals, after broker/replica/partition*.c. */
#include <assert.h>

#include "wire/alter_partition.h"
#include "wire/error.h"
#include "world.h"

#define WINDOW_BYTES        (INT64_C(8) * LARGE_BYTES)
#define SMALL_BYTES         100
#define PROPOSAL_TIMEOUT_MS 5000
#define PROPOSAL_RETRY_MS   200

int32_t replica_last_epoch(const struct replica *r)
{
        return r->end > 0 ? r->log[r->end - 1].epoch : -1;
}

void replica_forget(struct replica *r)
{
        leader_done(&r->m.leader);
        r->m = (struct replica_state_in_memory){.leader_id = -1, .leader_epoch = -1, .partition_epoch = -1};
}

void replica_set_role(struct broker *b, int32_t partition, enum role role)
{
        struct replica *r = &b->replicas[partition];

        if (role == ROLE_LEADER && r->m.role != ROLE_LEADER) {
                transfer_begin_term(&r->m.transfer, r->end);
                write_window_begin_term(&r->m.window);
                r->m.unanswered = r->end;
        }
        if (role != ROLE_LEADER) {
                leader_done(&r->m.leader);
                transfer_cancel(&r->m.transfer);
        }
        r->m.role = role;
        r->m.fetches &= role == ROLE_FOLLOWER;
        lanes_update(b);
        lanes_wake(b);
}

/* --- ISR proposals --- */

struct proposal {
        struct call call;
        struct broker *leader;
        uint32_t life;
        struct event retry;
        struct alter_partition_request request;
        struct alter_partition_request_topic topic;
        struct alter_partition_request_partition partition;
        struct alter_partition_request_new_isr_with_epoch members[BROKERS_MAX];
        struct leader_isr_result result;
        int32_t isr[BROKERS_MAX];
};

static void propose(struct broker *b, int32_t partition);

static void on_altered(const struct alter_partition_response *res, void *userdata)
{
        struct proposal *q = userdata;

        q->result.error = res->error_code;
        if (res->error_code == KAFKA_NONE) {
                const struct alter_partition_response_partition *p = res->topics.items[0].partitions.items;

                for (int32_t i = 0; i < p->isr.n; i++)
                        q->isr[i] = p->isr.items[i];
                q->result = (struct leader_isr_result){.proposal = q->result.proposal,
                                                       .error = p->error_code,
                                                       .leader_epoch = p->leader_epoch,
                                                       .partition_epoch = p->partition_epoch,
                                                       .isr = q->isr,
                                                       .n_isr = MAX(p->isr.n, 0)};
        }
        call_respond(&q->call);
}

static void serve_proposal(struct call *c)
{
        controller_alter_partition(c->to->controller, &container_of(c, struct proposal, call)->request, 3,
                                   on_altered, c);
}

static void on_retry(struct event *e)
{
        const struct proposal *q = container_of(e, struct proposal, retry);
        const struct leader *l = &q->leader->replicas[q->partition.partition_index].m.leader;

        if (q->leader->runs && q->leader->life == q->life && l->isr_state == ISR_PROPOSED &&
            l->proposal == q->result.proposal)
                propose(q->leader, q->partition.partition_index);
}

static void on_proposal_done(struct call *c, int r)
{
        struct proposal *q = container_of(c, struct proposal, call);
        struct replica_state_in_memory *m = &q->leader->replicas[q->partition.partition_index].m;
        struct leader_isr_result result = q->result;
        struct leader_effects e;

        if (m->role != ROLE_LEADER)
                return;
        result.now_ms = time_ms;
        result.error = r < 0 ? KAFKA_REQUEST_TIMED_OUT : result.error;
        m->leader.may_commit = zk_lease_valid(q->leader->zk);
        leader_on_isr_result(&m->leader, &result, &e);
        m->partition_epoch = m->leader.partition_epoch;
        if (e.retry)
                event_schedule(&q->retry, c->caller, PROPOSAL_RETRY_MS, on_retry);
        replica_perform(q->leader, q->partition.partition_index, &e);
}

static void propose(struct broker *b, int32_t partition)
{
        const struct leader *l = &b->replicas[partition].m.leader;
        int32_t controller = controller_active_id(b->controller), n = 0;
        struct proposal *q = scratch(sizeof(*q));

        for (const struct leader_replica *r = l->replicas; r < l->replicas + l->n_replicas; r++)
                if (r->in_proposal)
                        q->members[n++] = (struct alter_partition_request_new_isr_with_epoch){
                                r->id, r->id == b->id ? b->epoch : r->proposed_epoch};
        q->leader = b;
        q->life = b->life;
        q->result.proposal = l->proposal;
        q->partition = (struct alter_partition_request_partition){.partition_index = partition,
                                                                  .leader_epoch = l->epoch,
                                                                  .new_isr_with_epochs = {q->members, n},
                                                                  .partition_epoch = l->partition_epoch,
                                                                  .has_uncopied = l->proposes_uncopied};
        q->topic = (struct alter_partition_request_topic){.topic_id = world.topic_id,
                                                          .partitions = {&q->partition, 1}};
        q->request = (struct alter_partition_request){
                .broker_id = b->id, .broker_epoch = b->epoch, .topics = {&q->topic, 1}};
        if (controller < 0) {
                event_schedule(&q->retry, &b->process, PROPOSAL_RETRY_MS, on_retry);
                return;
        }
        q->call = (struct call){.from = b->id,
                                .caller = &b->process,
                                .to = &world.brokers[controller],
                                .serve = serve_proposal,
                                .done = on_proposal_done};
        call_send(&q->call, PROPOSAL_TIMEOUT_MS);
}

/* --- writes --- */

static bool serves(const struct broker *b, const struct replica *r)
{
        return b->runs && !b->process.is_frozen && r->m.role == ROLE_LEADER && zk_lease_valid(b->zk);
}

static void acknowledge(struct broker *b, struct replica *r)
{
        const struct leader *l = &r->m.leader;
        const int32_t min_isr = leader_effective_min_isr(l),
                      lone_leader = leader_isr_size(l) < min_isr ? b->id : 0;
        const int32_t end = r->m.unanswered < r->end && serves(b, r) ? r->end : 0;
        const bool has_minimum = leader_maximal_isr_size(l) >= min_isr, is_owing = leader_owes_uncopied(l);

        for (int32_t offset = r->m.unanswered; offset < end; offset++) {
                bool is_due;

                if (r->log[offset].is_acks_all)
                        is_due = offset < r->hw && has_minimum;
                else if (b->cluster_stops)
                        is_due = offset < r->hw;
                else
                        is_due = r->log[offset].is_answered ||
                                 (!is_owing && transfer_may_ack(&r->m.transfer, l, offset + 1));
                if (!is_due)
                        continue;
                if (!r->log[offset].is_answered)
                        judge_on_ack(r->log[offset].number, lone_leader);
                r->log[offset].is_answered = true;
                r->m.unanswered += offset == r->m.unanswered;
        }
        r->m.unanswered = MAX(r->m.unanswered, (int32_t)r->hw);
}

void replica_perform(struct broker *b, int32_t partition, const struct leader_effects *e)
{
        struct replica *r = &b->replicas[partition];

        if (r->m.role != ROLE_LEADER)
                return;
        r->hw = r->m.leader.hw;
        acknowledge(b, r);
        if (e->propose)
                propose(b, partition);
}

void replica_tick(struct broker *b, int32_t partition)
{
        struct replica_state_in_memory *m = &b->replicas[partition].m;
        struct leader_effects e;

        if (m->role != ROLE_LEADER)
                return;
        m->leader.may_commit = zk_lease_valid(b->zk);
        leader_on_tick(&m->leader, time_ms, &e);
        write_window_on_tick(&m->window, &m->leader, time_ms);
        replica_perform(b, partition, &e);
}

static bool accepts(struct broker *b, int32_t partition, bool is_acks_all)
{
        const struct replica *r = &b->replicas[partition];

        if (!serves(b, r) || r->end == LOG_MAX)
                return false;
        if (!is_acks_all)
                return transfer_state(&r->m.transfer, time_ms) != TRANSFER_SEALED;
        if (leader_isr_size(&r->m.leader) >= leader_effective_min_isr(&r->m.leader))
                return true;
        judge_on_too_few_replicas(b->id, partition);
        return false;
}

void replica_produce(struct broker *b, int32_t partition, bool is_acks_all, bool is_large)
{
        struct replica *r = &b->replicas[partition];
        struct leader_effects e;

        if (!accepts(b, partition, is_acks_all))
                return;
        r->log[r->end++] = (struct record){.number = judge_on_append(b->id, partition, is_acks_all),
                                           .epoch = r->m.leader_epoch,
                                           .stored_ms = time_ms,
                                           .is_large = is_large,
                                           .is_acks_all = is_acks_all};
        r->m.leader.may_commit = true;
        leader_on_append(&r->m.leader, r->end, time_ms, &e);
        write_window_on_append(&r->m.window, &r->m.leader, WINDOW_BYTES, r->end - 1,
                               is_large ? LARGE_BYTES : SMALL_BYTES, is_acks_all);
        if (!is_acks_all) {
                leader_on_unprotected_append(&r->m.leader, &e);
                transfer_on_unprotected_append(&r->m.transfer, r->end);
        }
        replica_perform(b, partition, &e);
        lanes_wake(b);
}

void replica_saturate(struct broker *b, int32_t partition)
{
        struct replica *r = &b->replicas[partition];

        /* Alone in its ISR, a leader would accept any number. */
        for (int i = 0; i < 2 && accepts(b, partition, true); i++) {
                if (write_window_has_room(&r->m.window, &r->m.leader, WINDOW_BYTES, LARGE_BYTES, time_ms))
                        replica_produce(b, partition, true, true);
                else
                        write_window_on_pressure(&r->m.window, PRESSURE_QUEUE, time_ms);
        }
}
