#include "group/silence.h"

#include "group/classic.h"
#include "group/consumer.h"

/* By then the live members of most groups have made contact, and no record is needed. */
#define FIRST_STORE_MS 3500
#define STORE_EVERY_MS 1000

static void store_in(struct group *g, int64_t delay_ms)
{
        int64_t due_ms = group_env(g)->now_ms + delay_ms;

        if (g->silence_due_ms == 0 || due_ms < g->silence_due_ms)
                g->silence_due_ms = due_ms;
        group_wake_by(g, g->silence_due_ms);
}

void silence_free(struct group *g)
{
        if (g->silences)
                map_for_each (struct member_silence_value, v, g->silences)
                        free(v);
        g->silences = map_free(g->silences);
}

static struct member_silence_value *find_record(const struct group *g, struct wire_str member_id)
{
        return g->silences ? find_named(g->silences, member_id) : NULL;
}

void silence_replay(struct group *g, struct wire_str member_id, const struct member_silence_value *v)
{
        struct member_silence_value *kept = find_record(g, member_id);

        if (!v && kept) {
                remove_named(g->silences, member_id, kept);
                free(kept);
        }
        if (!v)
                return;
        if (!g->silences)
                g->silences = shard_checked(g->shard, map_new());
        if (!kept && g->silences) {
                kept = shard_checked(g->shard, malloc(sizeof(*kept)));
                if (kept && !shard_put(g->shard, g->silences, member_id, kept))
                        free(TAKE_PTR(kept));
        }
        if (kept)
                *kept = *v;
}

static void write_record(struct group *g, struct wire_str member_id, const struct member_silence_value *v)
{
        shard_write(g->shard, RECORD_SILENCE, &(struct group_member_key){g->id, member_id}, v, 0);
        silence_replay(g, member_id, v);
}

static void resume_session(struct group *g, struct wire_str member_id, struct member_session *s,
                           int64_t timeout_ms)
{
        const struct member_silence_value *v = find_record(g, member_id);

        *s = (struct member_session){.end_ms = group_env(g)->now_ms +
                                               (v ? MIN(v->remaining_ms, timeout_ms) : timeout_ms),
                                     .silent = true};
        group_wake_by(g, s->end_ms);
}

void silence_activate(struct group *g)
{
        if (g->classic)
                map_for_each (struct classic_member, m, g->classic->members)
                        resume_session(g, m->id, &m->session, m->session_timeout_ms);
        if (g->consumer)
                map_for_each (struct consumer_member, m, g->consumer->members)
                        resume_session(g, m->id, &m->session, consumer_session_timeout_ms(g, m));
        if (group_has_silences(g) || group_size(g) > 0)
                store_in(g, group_has_silences(g) ? STORE_EVERY_MS : FIRST_STORE_MS);
}

void silence_renew(struct group *g, struct wire_str member_id, struct member_session *s, int64_t timeout_ms)
{
        *s = (struct member_session){.end_ms = group_env(g)->now_ms + timeout_ms};
        group_wake_by(g, s->end_ms);
        /* The member will rely on a full session, so the next coordinator must not shorten it. */
        if (find_record(g, member_id))
                write_record(g, member_id, NULL);
}

void silence_begin(struct group *g, struct member_session *s)
{
        s->silent = true;
        store_in(g, 0);
}

static bool is_silent(const struct group *g, struct wire_str member_id)
{
        const struct classic_member *classic = g->classic ? find_named(g->classic->members, member_id) : NULL;
        const struct consumer_member *consumer = consumer_find_member(g, member_id, WIRE_NULL_STR);

        if (classic) /* a request that waits is contact */
                return classic->session.silent && !classic->join && !classic->sync;
        return consumer && consumer->session.silent;
}

static void store_member(struct group *g, struct wire_str member_id, const struct member_session *s)
{
        if (is_silent(g, member_id))
                write_record(g, member_id,
                             &(struct member_silence_value){(int32_t)(s->end_ms - group_env(g)->now_ms)});
}

void silence_store(struct group *g)
{
        size_t cursor = 0, len;
        const void *id;
        void *value;

        while (g->silences && map_next(g->silences, &cursor, &id, &len, &value))
                if (!is_silent(g, (struct wire_str){id, (int32_t)len}))
                        write_record(g, (struct wire_str){id, (int32_t)len}, NULL);
        if (g->classic)
                map_for_each (struct classic_member, m, g->classic->members)
                        store_member(g, m->id, &m->session);
        if (g->consumer)
                map_for_each (struct consumer_member, m, g->consumer->members)
                        store_member(g, m->id, &m->session);
        g->silence_due_ms = 0;
        if (group_has_silences(g))
                store_in(g, STORE_EVERY_MS);
        else
                silence_free(g);
}

void silence_on_timer(struct group *g)
{
        if (g->silence_due_ms > group_env(g)->now_ms)
                group_wake_by(g, g->silence_due_ms);
        else if (g->silence_due_ms > 0)
                silence_store(g);
}
