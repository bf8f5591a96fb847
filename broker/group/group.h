/* One group, and what the parts of the pure core share. Functions without an error result report a failed
 * allocation in shard->failed, and leave a state that is only good for freeing. */
#pragma once

#include "group/shard.h"
#include "wire/error.h"
#include "wire/group_records.h"

#define MEMBER_OVERHEAD_BYTES 512 /* the struct and its map entries */

/* Why a request is rejected. All zero: it is not. */
struct refusal {
        int16_t error;
        const char *message;
};

struct member_session {
        int64_t end_ms;
        bool silent; /* see silence.h */
};

struct group {
        struct shard *shard;
        struct wire_str id;
        /* At most one is set. With neither, the group only stores offsets. */
        struct classic *classic;
        struct consumer *consumer;
        struct topic_offsets **topics; /* sorted by wire_str_compare() */
        int32_t n_topics;
        int32_t n_pending;        /* its offsets in open transactions; see pending.h */
        int64_t changed_real_ms;  /* of the last membership change; offset retention starts no earlier */
        struct map *silences;     /* member ID -> struct member_silence_value, as in the log; may be NULL */
        int64_t silence_due_ms;   /* when to write them next; 0: never */
        struct wheel_timer timer; /* due no later than the earliest deadline of the group or its members */
};

static inline struct group_env *group_env(const struct group *g)
{
        return g->shard->env;
}

static inline bool group_has_silences(const struct group *g)
{
        return g->silences && map_count(g->silences) > 0;
}

static inline void *find_named(const struct map *m, struct wire_str name)
{
        return name.len < 0 ? NULL : map_get(m, name.len > 0 ? name.data : "", (size_t)name.len);
}

static inline void remove_named(struct map *m, struct wire_str name, const void *value)
{
        if (find_named(m, name) == value)
                map_remove(m, name.len > 0 ? name.data : "", (size_t)name.len);
}

/* Sets s->failed if @p is NULL. Returns @p. */
void *shard_checked(struct shard *s, void *p);
void *shard_scratch(struct shard *s, size_t n, size_t size);
struct wire_str shard_copy(struct shard *s, struct arena *a, struct wire_str text);
bool shard_put(struct shard *s, struct map *m, struct wire_str name, void *value);
/* @m as a multiset: adds @delta to the count of a key and returns the new count. */
size_t shard_tally(struct shard *s, struct map *m, const void *key, size_t len, int delta);
struct wire_str shard_new_member_id(struct shard *s, struct wire_str prefix); /* in the scratch arena */
/* Whether the broker's limits allow more state in @g, or with NULL a new group. */
bool shard_has_room(const struct shard *s, const struct group *g);
/* Queues the reply. With an error, the response says nothing else about the group. */
void shard_reply(struct shard *s, struct group_part *p, int16_t error);

/* The key and value types of each record type; NULL for an unknown one. */
struct record_format {
        const struct wire_message *key, *value;
};
const struct record_format *group_record_format(int type);
/* A key or value with its 16-bit @prefix, in the scratch arena. */
struct wire_bytes shard_encode(struct shard *s, int prefix, const struct wire_message *m, int16_t version,
                               const void *body);
/* Changes the state as an encoded record says. -EBADMSG. */
int shard_apply_record(struct shard *s, struct wire_bytes key, struct wire_bytes value, int64_t timestamp_ms)
        must_check;
/* @value NULL: a tombstone. */
void shard_write(struct shard *s, enum group_record_type type, const void *key, const void *value,
                 int16_t version);

struct group *group_get(struct shard *s, struct wire_str id); /* finds or creates it; NULL on failure */
void group_free_if_unused(struct group *g); /* if it has no protocol, offset of any kind or silence record */
size_t group_size(const struct group *g);   /* its members; @g may be NULL */
void group_wake_by(struct group *g, int64_t deadline_ms);
/* Logs and counts a rebalance. */
void group_note_rebalance(struct group *g, const char *reason, struct wire_str member_id);
