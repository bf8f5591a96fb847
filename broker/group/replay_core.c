/* Rebuilds a shard from the records of its partition. */
#include <errno.h>

#include "group/classic.h"
#include "group/consumer.h"
#include "group/offsets.h"
#include "wire/cursor.h"

#define MARKER_COMMIT 1 /* the type in a control record's key; 0 is abort */

/* Every key begins with the group ID. */
union key {
        struct group_metadata_key group;
        struct group_member_key member;
        struct offset_commit_key offset;
};

static int decode_value(struct shard *s, const struct wire_message *m, struct wire_bytes bytes, void **ret)
{
        int16_t version;

        if (bytes.len < 2)
                return -EBADMSG;
        *ret = shard_scratch(s, 1, wire_struct_size(m));
        if (!*ret)
                return -ENOMEM;
        /* KIP-915: later versions only add tagged fields. */
        version = (int16_t)MIN(load_be16(bytes.data), wire_max_version(m));
        return wire_decode(m, version, bytes.data + 2, (size_t)bytes.len - 2, &s->scratch, *ret);
}

static void apply(struct group *g, enum group_record_type type, const union key *key, const void *value)
{
        if (type <= RECORD_OFFSET) {
                offsets_apply(g, key->offset.topic, key->offset.partition, value);
        } else if (type == RECORD_CLASSIC_GROUP) {
                if (value)
                        consumer_free(g);
                classic_replay(g, value);
        } else {
                if (value)
                        classic_free(g);
                consumer_apply(g, type, key->member.member_id, value);
        }
}

static int replay(struct shard *s, struct wire_bytes key_bytes, struct wire_bytes value_bytes,
                  int64_t timestamp_ms)
{
        int type = load_be16(key_bytes.data), r;
        const struct record_format *f = group_record_format(type);
        union key key = {.member.member_id = WIRE_NULL_STR};
        void *value = NULL;
        struct group *g;

        if (!f)
                return 0;
        r = wire_decode(f->key, 0, key_bytes.data + 2, (size_t)key_bytes.len - 2, &s->scratch, &key);
        if (r == 0 && value_bytes.len >= 0)
                r = decode_value(s, f->value, value_bytes, &value);
        s->failed |= r == -ENOMEM;
        g = r == 0 ? group_get(s, key.group.group) : NULL;
        if (g) {
                if (type == RECORD_GROUP_EPOCH)
                        g->changed_real_ms = timestamp_ms;
                apply(g, (enum group_record_type)type, &key, value);
                group_free_if_unused(g);
        }
        arena_done(&s->scratch);
        return r < 0 ? -EBADMSG : 0;
}

/* Apache Kafka writes offsets inside transactions. They count once the commit marker follows. */
static void hold(struct shard *s, int64_t producer_id, const struct record *r)
{
        struct map *held = map_get_int(s->transactions, producer_id);
        struct wire_bytes *value;

        if (!held) {
                held = map_new();
                if (held && map_put_int(s->transactions, producer_id, held) < 0)
                        held = map_free(held);
        }
        if (!shard_checked(s, held) || r->value.len <= 0)
                return;
        free(map_remove(held, r->key.data, (size_t)r->key.len));
        value = shard_checked(s, malloc(sizeof(*value) + (size_t)r->value.len));
        if (value && shard_put(s, held, wire_bytes_as_str(r->key), value))
                *value = (struct wire_bytes){memcpy(value + 1, r->value.data, (size_t)r->value.len),
                                             r->value.len};
        else
                free(value);
}

static int end_transaction(struct shard *s, struct map *held, bool commit)
{
        size_t cursor = 0, len;
        const void *key;
        void *value;
        int r = 0;

        while (held && map_next(held, &cursor, &key, &len, &value)) {
                if (commit &&
                    replay(s, (struct wire_bytes){key, (int32_t)len}, *(struct wire_bytes *)value, 0) < 0)
                        r = -EBADMSG;
                free(value);
        }
        map_free(held);
        return r;
}

int shard_replay(struct shard *s, const struct record_batch *b, const struct record *r)
{
        if (r->key.len < 4)
                return -EBADMSG;
        if (record_batch_is_control(b))
                return end_transaction(s, map_remove_int(s->transactions, b->producer_id),
                                       load_be16(r->key.data + 2) == MARKER_COMMIT);
        if (b->attributes & RECORD_ATTR_TRANSACTIONAL) {
                hold(s, b->producer_id, r);
                return 0;
        }
        /* The later record wins, as it does in compaction. */
        map_for_each (struct map, held, s->transactions)
                free(map_remove(held, r->key.data, (size_t)r->key.len));
        return replay(s, r->key, r->value, b->max_timestamp);
}

void shard_drop_transactions(struct shard *s)
{
        map_for_each (struct map, held, s->transactions)
                (void)end_transaction(s, held, false);
        s->transactions = map_free(s->transactions);
}
