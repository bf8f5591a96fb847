#include "rig_consumer.h"

#include "wire/consumer_protocol.h"
#include "wire/cursor.h"

static void require(bool condition)
{
        if (!condition)
                abort();
}

static struct wire_bytes encode(struct rig *r, const struct wire_message *m, int16_t version,
                                const void *body)
{
        cleanup_with(buf_donep) struct buf out = {0};
        uint8_t *p;

        require(wire_encode(m, version, body, &out) == 0);
        p = arena_alloc(&r->arena, out.len + 2, 1);
        store_be16(p, (uint16_t)version);
        memcpy(p + 2, out.data, out.len);
        return (struct wire_bytes){p, (int32_t)out.len + 2};
}

static struct consumer_protocol_topic topic_of(unsigned mask, int32_t *partitions)
{
        struct consumer_protocol_topic t = {wire_str("a"), {partitions, 0}};

        for (int32_t p = 0; p < 8; p++)
                if (mask & 1U << p)
                        partitions[t.partitions.n++] = p;
        return t;
}

static unsigned mask_of(const struct consumer_protocol_topic *topics, int32_t n)
{
        unsigned mask = 0;

        for (int32_t i = 0; n > 0 && i < topics[0].partitions.n; i++)
                mask |= 1U << topics[0].partitions.items[i];
        return mask;
}

struct group_call *rig_consumer_join(struct rig *r, const struct rig_consumer *c, int16_t version)
{
        int32_t partitions[8];
        struct consumer_protocol_topic owned = topic_of(c->owned, partitions);
        const struct consumer_protocol_subscription s = {
                {&owned.topic, 1}, wire_str_as_bytes(wire_str(c->user_data)), {&owned, 1}, -1, WIRE_NULL_STR};
        struct join_group_request_protocol protocol = {
                wire_str(c->assignor ?: "range"), encode(r, &consumer_protocol_subscription_wire, 3, &s)};
        struct join_group_request req = rig_join_request(c->id.data ? c->id : wire_str(""), c->instance);

        req.protocols.items = &protocol;
        return rig_send(r, KEY_JOIN_GROUP, version, &req);
}

static unsigned reported_by(struct rig *r, const struct join_group_response_member *m)
{
        struct consumer_protocol_subscription s;

        require(consumer_protocol_decode(&consumer_protocol_subscription_wire, m->metadata, &r->arena, &s) ==
                0);
        return mask_of(s.owned_partitions.items, s.owned_partitions.n);
}

struct group_call *rig_consumer_sync(struct rig *r, const struct rig_consumer *c,
                                     const struct join_group_response *joined)
{
        int32_t n = joined->skip_assignment ? 0 : joined->members.n, partitions[8];
        struct sync_group_request_assignment *all = arena_alloc(&r->arena, (size_t)n + 1, sizeof(*all));

        for (int32_t i = 0; i < n; i++) {
                const struct join_group_response_member *members = joined->members.items;
                struct consumer_protocol_topic t;
                unsigned mask = 0, withheld = 0;
                int32_t rank = 0;

                for (int32_t k = 0; k < n; k++) {
                        rank += wire_str_compare(members[k].member_id, members[i].member_id) < 0;
                        withheld |= k == i ? 0 : reported_by(r, &members[k]);
                }
                for (int32_t p = rank; p < RIG_PARTITIONS; p += n)
                        mask |= 1U << p;
                t = topic_of(mask & ~withheld, partitions);
                all[i] = (struct sync_group_request_assignment){
                        members[i].member_id,
                        encode(r, &consumer_protocol_assignment_wire, 0,
                               &(struct consumer_protocol_assignment){
                                       {&t, 1}, wire_str_as_bytes(wire_str(c->user_data))})};
        }
        return rig_send(r, KEY_SYNC_GROUP, 5,
                        &(struct sync_group_request){wire_str("g"),
                                                     joined->generation_id,
                                                     joined->member_id,
                                                     wire_str(c->instance),
                                                     joined->protocol_type,
                                                     joined->protocol_name,
                                                     {all, n}});
}

struct group_call *rig_consumer_heartbeat(struct rig *r, const struct rig_consumer *c)
{
        return rig_send(
                r, KEY_HEARTBEAT, 4,
                &(struct heartbeat_request){wire_str("g"), c->generation, c->id, wire_str(c->instance)});
}

struct group_call *rig_consumer_leave(struct rig *r, const struct rig_consumer *c)
{
        return rig_send(r, KEY_LEAVE_GROUP, 1,
                        &(struct leave_group_request){.group_id = wire_str("g"), .member_id = c->id});
}

unsigned rig_synced_mask(struct rig *r, const struct group_call *sync)
{
        const struct sync_group_response *res = sync->response;
        struct consumer_protocol_assignment a = {0};

        require(res->assignment.len == 0 || consumer_protocol_decode(&consumer_protocol_assignment_wire,
                                                                     res->assignment, &r->arena, &a) == 0);
        return mask_of(a.assigned_partitions.items, a.assigned_partitions.n);
}
