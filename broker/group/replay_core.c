/* Rebuilds a shard from the records of its partition. */
#include <errno.h>

#include "group/classic.h"
#include "group/consumer.h"
#include "group/offsets.h"
#include "group/pending.h"
#include "group/silence.h"
#include "wire/cursor.h"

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
        } else if (type == RECORD_SILENCE) {
                silence_replay(g, key->member.member_id, value);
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

int shard_apply_record(struct shard *s, struct wire_bytes key_bytes, struct wire_bytes value_bytes,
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
        return r < 0 ? -EBADMSG : 0;
}

int shard_replay(struct shard *s, const struct record_batch *b, const struct record *r)
{
        struct txn_marker m;
        int e = 0;

        if (r->key.len < 4)
                return -EBADMSG;
        if (record_batch_is_control(b)) {
                e = txn_marker_parse(b, &m) ? pending_end(s, m.producer_id, m.commit) : -EBADMSG;
        } else if (b->attributes & RECORD_ATTR_TRANSACTIONAL) {
                pending_add(s, b->producer_id, r->key, r->value);
        } else {
                pending_supersede(s, r->key);
                e = shard_apply_record(s, r->key, r->value, b->max_timestamp);
        }
        arena_done(&s->scratch);
        return e;
}
