/* The remedies for a client that keeps a partition at a broker which does not lead it. See
 * docs/internals/remedies.md#stuck-clients-receive-no-leader-once. */
#include "api/remedy/remedy.h"
#include "base/clock.h"

#define PATIENCE_MS 2000 /* a sound client takes the new leader from its next Metadata response */

static struct attempt_key key_of(const struct api_request *r, struct wire_str topic, int32_t partition)
{
        return (struct attempt_key){ATTEMPT_STRAY, r->net->peer, topic, partition, 0};
}

/* @topic is null if the client uses topic IDs. */
static void note_rejection(struct api_request *r, struct wire_str topic, int32_t partition, int16_t error)
{
        const struct attempt_key key = key_of(r, topic, partition);
        bool is_elsewhere =
                error == KAFKA_NOT_LEADER_OR_FOLLOWER || error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION;

        if (topic.len > 0 && is_elsewhere && remedy_applies(r, REMEDY_FREE_STRAY) &&
            attempts_add(&r->api->attempts, &key, clock_mono_ms()).span_ms >= PATIENCE_MS)
                atomic_store(&r->api->strays_until_ms, clock_mono_ms() + ATTEMPTS_FORGET_MS);
}

void strays_note_produce(struct api_request *r, const struct produce_response *res)
{
        for (int32_t i = 0; i < res->responses.n; i++) {
                const struct produce_response_topic *t = &res->responses.items[i];

                for (int32_t j = 0; j < t->partition_responses.n; j++)
                        note_rejection(r, t->name, t->partition_responses.items[j].index,
                                       t->partition_responses.items[j].error_code);
        }
}

void strays_note_fetch(struct api_request *r, const struct fetch_response *res)
{
        for (int32_t i = 0; i < res->responses.n; i++) {
                const struct fetch_response_topic *t = &res->responses.items[i];

                for (int32_t j = 0; j < t->partitions.n; j++)
                        note_rejection(r, t->topic, t->partitions.items[j].partition_index,
                                       t->partitions.items[j].error_code);
        }
}

void strays_note_listing(struct api_request *r, const struct list_offsets_response *res)
{
        for (int32_t i = 0; i < res->topics.n; i++) {
                const struct list_offsets_response_topic *t = &res->topics.items[i];

                for (int32_t j = 0; j < t->partitions.n; j++)
                        note_rejection(r, t->name, t->partitions.items[j].partition_index,
                                       t->partitions.items[j].error_code);
        }
}

static bool take_stray(struct api_request *r, struct wire_str topic, int32_t partition, int64_t now_ms)
{
        const struct attempt_key key = key_of(r, topic, partition);
        int64_t suppressed;

        if (now_ms >= atomic_load(&r->api->strays_until_ms) ||
            !attempts_take(&r->api->attempts, &key, PATIENCE_MS, now_ms))
                return false;
        if (slog_gate_pass(&r->api->freed, now_ms, &suppressed))
                slog_notice("client-freed",
                            "a client keeps using a stale partition leader; prompting a metadata refresh",
                            SL_STR("peer", r->net->peer), SL_STR("topic", topic.data),
                            SL_INT("partition", partition), SL_INT("suppressed", suppressed));
        return true;
}

void strays_amend_metadata(struct api_request *r, struct metadata_response *res)
{
        int64_t now_ms = clock_mono_ms();

        for (int32_t i = 0; i < res->topics.n; i++) {
                struct metadata_response_topic *t = &res->topics.items[i];

                for (int32_t k = 0; k < t->partitions.n; k++) {
                        struct metadata_response_partition *p = &t->partitions.items[k];

                        if (!take_stray(r, t->name, p->partition_index, now_ms))
                                continue;
                        p->leader_id = -1;
                        p->error_code = KAFKA_LEADER_NOT_AVAILABLE;
                }
        }
}
