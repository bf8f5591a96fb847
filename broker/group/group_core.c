#include "group/group.h"

#include <stdio.h>

#include "base/slog.h"
#include "group/pending.h"
#include "wire/cursor.h"

#define GROUP_OVERHEAD_BYTES 256
#define ID_PREFIX_MAX_BYTES  255

void *shard_checked(struct shard *s, void *p)
{
        s->failed |= !p;
        return p;
}

void *shard_scratch(struct shard *s, size_t n, size_t size)
{
        return shard_checked(s, arena_alloc(&s->scratch, MAX(n, (size_t)1), size));
}

struct wire_str shard_copy(struct shard *s, struct arena *a, struct wire_str text)
{
        char *p = text.len > 0 ? shard_checked(s, arena_alloc(a, (size_t)text.len + 1, 1)) : NULL;

        if (!p)
                return text.len < 0 ? WIRE_NULL_STR : wire_str("");
        return (struct wire_str){memcpy(p, text.data, (size_t)text.len), text.len};
}

bool shard_put(struct shard *s, struct map *m, struct wire_str name, void *value)
{
        bool ok = map_set(m, name.len > 0 ? name.data : "", (size_t)name.len, value, NULL) == 0;

        s->failed |= !ok;
        return ok;
}

size_t shard_tally(struct shard *s, struct map *m, const void *key, size_t len, int delta)
{
        uintptr_t count = (uintptr_t)map_get(m, key, len) + (uintptr_t)delta;
        void *value = (void *)count; /* NOLINT(performance-no-int-to-ptr): never dereferenced */

        if (count == 0)
                map_remove(m, key, len);
        else if (delta != 0)
                s->failed |= map_set(m, key, len, value, NULL) < 0;
        return count;
}

struct wire_str shard_new_member_id(struct shard *s, struct wire_str prefix)
{
        uint8_t *b = s->env->next_member_id.bytes;
        char id[ID_PREFIX_MAX_BYTES + 40];

        /* Not truncated: a client would alter a cut UTF-8 sequence before it sends the ID back. */
        if (prefix.len <= 0 || prefix.len > ID_PREFIX_MAX_BYTES)
                prefix = wire_str("member");
        store_be64(b + 8, load_be64(b + 8) + 1);
        (void)snprintf(id, sizeof(id), "%.*s-%08x-%04x-%04x-%04x-%04x%08x", prefix.len, prefix.data,
                       load_be32(b), load_be16(b + 4), load_be16(b + 6), load_be16(b + 8), load_be16(b + 10),
                       load_be32(b + 12));
        return shard_copy(s, &s->scratch, wire_str(id));
}

bool shard_has_room(const struct shard *s, const struct group *g)
{
        static struct slog_gate gate;
        const struct group_env *env = s->env;
        int64_t suppressed;

        if (env->bytes < env->options.max_bytes && (g || env->n_groups < env->options.max_groups))
                return true;
        if (slog_gate_pass(&gate, env->now_ms, &suppressed))
                slog_warning("coordinator-full",
                             "rejecting new group state: delete unused groups, or raise "
                             "group.coordinator.max.groups or group.coordinator.max.bytes",
                             SL_INT("groups", env->n_groups), SL_INT("bytes", env->bytes),
                             SL_INT("suppressed", suppressed));
        return false;
}

void shard_reply(struct shard *s, struct group_part *p, int16_t error)
{
        if (error != KAFKA_NONE)
                group_part_refuse(p, error);
        list_push_back(&s->replies, &p->wait.node);
}

const struct record_format *group_record_format(int type)
{
        static const struct record_format formats[N_GROUP_RECORD_TYPES] = {
                [RECORD_LEGACY_OFFSET] = {&offset_commit_key_wire, &offset_commit_value_wire},
                [RECORD_OFFSET] = {&offset_commit_key_wire, &offset_commit_value_wire},
                [RECORD_CLASSIC_GROUP] = {&group_metadata_key_wire, &group_metadata_value_wire},
                [RECORD_GROUP_EPOCH] = {&group_metadata_key_wire, &group_epoch_value_wire},
                [RECORD_MEMBER_METADATA] = {&group_member_key_wire, &member_metadata_value_wire},
                [RECORD_TARGET_EPOCH] = {&group_metadata_key_wire, &target_epoch_value_wire},
                [RECORD_MEMBER_TARGET] = {&group_member_key_wire, &member_target_value_wire},
                [RECORD_MEMBER_ASSIGNMENT] = {&group_member_key_wire, &member_assignment_value_wire},
        };
        static const struct record_format silence = {&group_member_key_wire, &member_silence_value_wire};

        if (type == RECORD_SILENCE)
                return &silence;
        return type >= 0 && type < N_GROUP_RECORD_TYPES && formats[type].key ? &formats[type] : NULL;
}

struct wire_bytes shard_encode(struct shard *s, int prefix, const struct wire_message *m, int16_t version,
                               const void *body)
{
        uint8_t bytes[2];

        store_be16(bytes, (uint16_t)prefix);
        s->encoded.len = 0;
        s->failed |= buf_append(&s->encoded, bytes, sizeof(bytes)) < 0 ||
                     wire_encode(m, version, body, &s->encoded) < 0;
        return wire_str_as_bytes(shard_copy(
                s, &s->scratch, (struct wire_str){(char *)s->encoded.data, (int32_t)s->encoded.len}));
}

void shard_write(struct shard *s, enum group_record_type type, const void *key, const void *value,
                 int16_t version)
{
        const struct record_format *f = group_record_format(type);
        struct record_spec r = {.timestamp_ms = s->env->real_ms, .value = WIRE_NULL_BYTES};

        if (s->failed)
                return;
        r.key = shard_encode(s, type, f->key, 0, key);
        if (value)
                r.value = shard_encode(s, version, f->value, version, value);
        s->failed |= buf_append(&s->records, &r, sizeof(r)) < 0;
        if (s->failed || type != RECORD_OFFSET)
                return;
        if (s->transaction)
                pending_add(s, s->transaction->id, r.key, r.value);
        else
                pending_supersede(s, r.key);
}

void shard_clear_records(struct shard *s)
{
        s->transaction = NULL;
        s->indivisible = false;
        buf_done(&s->records);
        buf_done(&s->encoded);
        arena_done(&s->scratch);
}

struct group *group_get(struct shard *s, struct wire_str id)
{
        struct group *g = find_named(s->groups, id);

        if (g)
                return g;
        g = shard_checked(s, calloc(1, sizeof(*g) + (size_t)id.len + 1));
        if (!g || !shard_put(s, s->groups, id, g)) {
                free(g);
                return NULL;
        }
        if (id.len > 0)
                memcpy(g + 1, id.data, (size_t)id.len);
        g->id = (struct wire_str){(char *)(g + 1), id.len};
        g->shard = s;
        s->env->n_groups++;
        s->env->bytes += GROUP_OVERHEAD_BYTES + 2 * id.len;
        return g;
}

void group_free_if_unused(struct group *g)
{
        if (!g || g->classic || g->consumer || g->n_topics > 0 || g->n_pending > 0 || group_has_silences(g))
                return;
        group_env(g)->n_groups--;
        group_env(g)->bytes -= GROUP_OVERHEAD_BYTES + 2 * g->id.len;
        timer_wheel_cancel(&group_env(g)->timers, &g->timer);
        remove_named(g->shard->groups, g->id, g);
        map_free(g->silences);
        free(g->topics);
        free(g);
}

void group_wake_by(struct group *g, int64_t deadline_ms)
{
        if (!g->timer.armed || deadline_ms < g->timer.due_ms)
                timer_wheel_arm(&group_env(g)->timers, &g->timer, deadline_ms);
}

void group_note_rebalance(struct group *g, const char *reason, struct wire_str member_id)
{
        group_env(g)->rebalances++;
        slog_info("group-rebalance", "a group is rebalancing", SL_STR("group", g->id.data),
                  SL_STR("reason", reason),
                  SL_STR("member", shard_copy(g->shard, &g->shard->scratch, member_id).data));
}
