/* TxnOffsetCommit (28): verified like a Produce, then passed to the group coordinator as an OffsetCommit. */
#include "api/transactions.h"

#include <errno.h>

#include "group/coordinator.h"
#include "replica/replica_manager.h"
#include "wire/offset_commit.h"
#include "wire/txn_offset_commit.h"

#define ABORTABLE_VERSION 4

struct txn_commit {
        struct txn_verification verification;
        struct txn_partition partition; /* of __consumer_offsets */
        struct offset_commit_request commit;
        struct group_request group;
};

static void on_committed(struct group_request *q)
{
        const struct offset_commit_response *from = q->call.response;
        struct api_request *r = q->userdata;
        struct txn_topic_result *topics =
                q->call.failed ? NULL : WIRE_NEW(&r->arena, txn_topic_result, (size_t)from->topics.n);
        bool ok = topics;

        for (int32_t i = 0; ok && i < from->topics.n; i++) {
                const struct offset_commit_response_topic *t = &from->topics.items[i];
                struct txn_partition_result *to =
                        WIRE_NEW(&r->arena, txn_partition_result, (size_t)t->partitions.n);

                ok = to;
                for (int32_t k = 0; ok && k < t->partitions.n; k++)
                        to[k] = (struct txn_partition_result){t->partitions.items[k].partition_index,
                                                              t->partitions.items[k].error_code};
                topics[i] = (struct txn_topic_result){t->name, {to, t->partitions.n}};
        }
        api_reply(r, ok ? &(struct txn_offset_commit_response){.topics = {topics, from->topics.n}} : NULL);
}

static int16_t commit_error(int16_t verdict, int16_t version)
{
        if (verdict == KAFKA_COORDINATOR_NOT_AVAILABLE)
                return KAFKA_COORDINATOR_LOAD_IN_PROGRESS; /* the group's coordinator has not moved */
        if (verdict == KAFKA_PRODUCER_FENCED)
                return KAFKA_INVALID_PRODUCER_EPOCH;
        return verdict == KAFKA_TRANSACTION_ABORTABLE && version < ABORTABLE_VERSION ? KAFKA_INVALID_TXN_STATE
                                                                                     : verdict;
}

static void on_verified(struct txn_verification *v)
{
        struct txn_commit *c = container_of(v, struct txn_commit, verification);
        struct api_request *r = c->group.userdata;

        c->group.guard.error = commit_error(c->partition.error, r->header.api_version);
        group_coordinator_submit(r->api->env.groups, &c->group);
}

static int convert(const struct txn_offset_commit_request *req, struct arena *a,
                   struct offset_commit_request *ret)
{
        struct offset_commit_request_topic *topics =
                WIRE_NEW(a, offset_commit_request_topic, (size_t)req->topics.n);

        if (!topics)
                return -ENOMEM;
        for (int32_t i = 0; i < req->topics.n; i++) {
                const struct txn_offset_commit_request_topic *t = &req->topics.items[i];
                struct offset_commit_request_partition *to =
                        WIRE_NEW(a, offset_commit_request_partition, (size_t)t->partitions.n);

                if (!to)
                        return -ENOMEM;
                topics[i].name = t->name;
                topics[i].partitions.items = to;
                topics[i].partitions.n = t->partitions.n;
                for (int32_t j = 0; j < t->partitions.n; j++) {
                        const struct txn_offset_commit_request_partition *p = &t->partitions.items[j];

                        to[j] = (struct offset_commit_request_partition){
                                p->partition_index, p->committed_offset, p->committed_leader_epoch, -1,
                                p->committed_metadata};
                }
        }
        *ret = (struct offset_commit_request){.group_id = req->group_id,
                                              .generation_id_or_member_epoch = req->generation_id,
                                              .member_id = req->member_id,
                                              .group_instance_id = req->group_instance_id,
                                              .retention_time_ms = -1,
                                              .topics = {topics, req->topics.n}};
        return 0;
}

static bool needs_verification(struct api_request *r, struct txn_commit *c)
{
        const struct record_batch b = {.producer_id = c->verification.producer.id,
                                       .producer_epoch = c->verification.producer.epoch};
        int32_t n = api_internal_partitions(r, INTERNAL_OFFSETS);

        c->group.guard.error = KAFKA_NOT_COORDINATOR;
        if (n <= 0)
                return false;
        c->partition = (struct txn_partition){.topic = wire_str(OFFSETS_TOPIC),
                                              .index = internal_topic_partition_for(c->commit.group_id, n)};
        if (!replica_manager_guard_txn(r->api->env.replicas, c->partition.topic, c->partition.index, &b,
                                       &c->group.guard)) {
                c->group.guard.error = commit_error(c->group.guard.error, r->header.api_version);
                return false;
        }
        c->partition.is_suspect = c->group.guard.is_suspect;
        return true;
}

void api_handle_txn_offset_commit(struct api_request *r)
{
        const struct txn_offset_commit_request *req = r->body;
        struct txn_commit *c = arena_alloc(&r->arena, 1, sizeof(*c));

        if (!c || convert(req, &r->arena, &c->commit) < 0) {
                api_abort(r);
                return;
        }
        c->verification = (struct txn_verification){.transactional_id = req->transactional_id,
                                                    .producer = {req->producer_id, req->producer_epoch},
                                                    .partitions = {&c->partition, 1},
                                                    .done = on_verified};
        c->group = (struct group_request){.call = {.key = KEY_OFFSET_COMMIT,
                                                   .request = &c->commit,
                                                   .transaction = &c->verification.producer,
                                                   .arena = &r->arena},
                                          .done = on_committed,
                                          .userdata = r};
        if (group_call_prepare(&c->group.call) < 0)
                api_abort(r);
        else if (needs_verification(r, c))
                txn_verify(txn_coordinator_verifier(r->api->env.transactions), &c->verification);
        else
                group_coordinator_submit(r->api->env.groups, &c->group);
}
