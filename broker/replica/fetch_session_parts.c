/* What a fetch session knows of its partitions, and which of them a request has to look at. */
#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "replica/fetch_session_internal.h"

#define RESTLESS_MS     100
#define RESTLESS_PER_MS 20 /* they take turns, so that their cost does not grow with the session */
#define TOLD_NOTHING    INT64_MIN

/* --- places: under the session's lock --- */

static void put(struct fetch_session *s, struct session_part *sp, enum part_place place)
{
        list_remove(&sp->node);
        sp->place = place;
        if (place != AT_REST)
                list_push_back(&s->places[place], &sp->node);
}

void session_part_note(struct fetch_session *s, struct session_part *sp)
{
        if (sp->place == AT_REST || sp->place == PART_RESTLESS)
                put(s, sp, PART_DUE);
}

static void make_due(struct fetch_session *s, enum part_place place, int64_t at_most)
{
        const struct list *parts = &s->places[place];

        while (at_most-- > 0 && !list_empty(parts))
                put(s, list_entry(parts->next, struct session_part, node), PART_DUE);
}

/* --- parts and topics: by who is busy, or alone with the session --- */

static struct replica_key key_of_topic(const struct fetch_session *s, const struct uuid *id,
                                       struct wire_str name, int32_t index)
{
        return s->by_id ? replica_key(id, sizeof(*id), index)
                        : replica_key(name.data, (size_t)MAX(name.len, 0), index);
}

static void part_free(struct fetch_session *s, struct session_part *sp)
{
        struct session_topic *t = container_of(sp->part.topic, struct session_topic, topic);

        if (sp->part.p)
                key_watch_end(&sp->watch);
        pthread_mutex_lock(&s->lock);
        list_remove(&sp->node);
        pthread_mutex_unlock(&s->lock);
        (void)partition_unref(sp->part.p);
        if (--t->refs == 0) {
                struct replica_key k = key_of_topic(s, &t->topic.id, t->topic.name, 0);

                (void)map_remove(s->topics, k.bytes, k.len);
                free(t);
        }
        (void)atomic_fetch_sub(&s->owner->n_parts, 1);
        free(sp);
}

/* @p is a reference that goes over to the part. */
static void part_bind(struct session_part *sp, struct partition *p)
{
        if (sp->part.p)
                key_watch_end(&sp->watch);
        (void)partition_unref(sp->part.p);
        sp->part.p = p;
        if (p)
                key_watch_begin(&sp->watch, &p->fetch_key, &sp->session->watcher);
}

static int find_topic(struct fetch_session *s, const struct fetch_topic *from, struct session_topic **ret)
{
        struct replica_key k = key_of_topic(s, &from->id, from->name, 0);
        size_t len = (size_t)MAX(from->name.len, 0);
        struct session_topic *t = map_get(s->topics, k.bytes, k.len);

        if (!t) {
                t = calloc(1, sizeof(*t) + len + 1);
                if (!t)
                        return -ENOMEM;
                if (len > 0)
                        memcpy(t->name, from->name.data, len);
                t->topic.id = from->id;
                t->topic.name = (struct wire_str){.data = t->name, .len = from->name.len};
                if (map_put(s->topics, k.bytes, k.len, t) < 0) {
                        free(t);
                        return -ENOMEM;
                }
        }
        *ret = t;
        return 0;
}

static int part_new(struct fetch_session *s, const struct fetch_part *asked, const struct replica_key *k,
                    struct session_part **ret)
{
        cleanup_with(freep) struct session_part *sp = calloc(1, sizeof(*sp));
        struct session_topic *t;
        int r;

        if (!sp || !fetch_sessions_have_room(s->owner, s->follower, 1))
                return -ENOMEM;
        r = find_topic(s, asked->topic, &t);
        if (r < 0)
                return r;
        t->refs++;
        sp->part.topic = &t->topic;
        sp->part.index = asked->index;
        sp->session = s;
        sp->told_hw = sp->told_start = TOLD_NOTHING;
        list_init(&sp->node);
        list_init(&sp->watch.node);
        (void)atomic_fetch_add(&s->owner->n_parts, 1);
        r = map_put(s->parts, k->bytes, k->len, sp);
        *ret = TAKE_PTR(sp);
        if (r < 0)
                part_free(s, *ret);
        return r;
}

static int take(struct fetch_op *op, struct session_part *sp)
{
        int r;

        if (sp->taken)
                return 0;
        r = fetch_op_add(op, &sp->part);
        sp->taken = r == 0;
        return r;
}

/* What the request says of one partition replaces what was known. */
static int update(struct fetch_session *s, struct fetch_part *asked)
{
        struct replica_key k = key_of_topic(s, &asked->topic->id, asked->topic->name, asked->index);
        struct session_part *sp = map_get(s->parts, k.bytes, k.len);
        int r = 0;

        if (!sp)
                r = part_new(s, asked, &k, &sp);
        if (r < 0)
                return r;
        /* A follower passes over what answers to earlier requests say of what he names in a later one: he is
         * to hear where we stand, or where nothing is written he would never know that he has caught up. */
        if (s->follower || sp->part.fetch.current_leader_epoch != asked->fetch.current_leader_epoch)
                sp->told_hw = sp->told_start = TOLD_NOTHING;
        sp->part.fetch = asked->fetch;
        sp->part.max_bytes = asked->max_bytes;
        sp->part.state = asked->state;
        if (sp->part.p != asked->p)
                part_bind(sp, TAKE_PTR(asked->p));
        /* Behind those that the last answer had no room for, or who is far behind would starve them. */
        pthread_mutex_lock(&s->lock);
        put(s, sp, PART_DUE);
        pthread_mutex_unlock(&s->lock);
        return 0;
}

static void forget(struct fetch_session *s, const struct fetch_forgotten *f)
{
        struct replica_key k = key_of_topic(s, &f->id, f->name, f->index);
        struct session_part *sp = map_remove(s->parts, k.bytes, k.len);

        if (sp)
                part_free(s, sp);
}

void session_parts_free(struct fetch_session *s)
{
        size_t at = 0;
        void *sp;

        while (map_next(s->parts, &at, NULL, NULL, &sp))
                part_free(s, sp);
}

/* --- serving one --- */

/* A partition that was not here, or was deleted, may have come. */
static void look_for(struct fetch_op *op, struct session_part *sp)
{
        struct fetch_part *part = &sp->part;
        struct replica_manager *m = op->m;
        const struct fetch_topic *t = part->topic;
        struct partition *p = NULL;

        pthread_rwlock_rdlock(&m->map_lock);
        if (sp->session->by_id)
                p = replica_find_id_locked(m, &t->id, part->index);
        else if (t->name.len > 0)
                p = replica_find_locked(m, t->name.data, (size_t)t->name.len, part->index);
        pthread_rwlock_unlock(&m->map_lock);
        if (p == part->p) {
                (void)partition_unref(p);
                return;
        }
        part_bind(sp, p);
        part->state.changes = part->p ? atomic_load(&part->p->changes) - 1 : 0; /* not seen yet */
}

/* The next part that may have news, off its list. */
static struct session_part *next_due(struct fetch_session *s)
{
        struct session_part *sp = NULL;

        pthread_mutex_lock(&s->lock);
        if (!list_empty(&s->places[PART_DUE])) {
                sp = list_entry(s->places[PART_DUE].next, struct session_part, node);
                put(s, sp, AT_REST);
        }
        pthread_mutex_unlock(&s->lock);
        return sp;
}

static void give_back(struct fetch_session *s, struct session_part *sp)
{
        pthread_mutex_lock(&s->lock);
        session_part_note(s, sp);
        pthread_mutex_unlock(&s->lock);
}

static int take_due(struct fetch_op *op)
{
        struct session_part *sp;
        int r = 0;

        while (r == 0 && (sp = next_due(op->session))) {
                if (!sp->taken) {
                        sp->part.fetch.replica_epoch = op->replica_epoch;
                        sp->part.fetch.read_committed = op->read_committed;
                        sp->part.fetch.near = op->near;
                        if (sp->part.state.error != KAFKA_NONE)
                                look_for(op, sp);
                }
                r = take(op, sp);
                if (r < 0)
                        give_back(op->session, sp);
        }
        return r;
}

/* Requests do not name idle partitions. A follower confirms their leader epochs all the same, and a consumer
 * must learn when their leader is fenced. */
static void sweep(struct fetch_op *op, int64_t now_ms)
{
        struct fetch_session *s = op->session;
        int64_t interval_ms = op->m->options.confirmation_ms / 8;
        bool is_due = interval_ms > 0 && now_ms - s->swept_ms >= interval_ms;
        bool is_prompted = s->follower && s->swept_prompts != op->prompts;
        size_t cursor = 0;
        void *value;

        if (!(is_due || is_prompted) || (!s->follower && fetch_lease_valid(op->m)))
                return;
        s->swept_ms = now_ms;
        s->swept_prompts = op->prompts;
        while (map_next(s->parts, &cursor, NULL, NULL, &value)) {
                struct session_part *sp = value;

                if (!s->follower)
                        give_back(s, sp);
                else if (sp->part.p && sp->part.fetch.repeated)
                        partition_fetch_confirm(sp->part.p, &sp->part.fetch, now_ms);
        }
}

int fetch_session_begin(struct fetch_op *op)
{
        struct fetch_session *s = op->session;
        int64_t now_ms = clock_mono_ms();
        int r = 0;

        fetch_session_note_request(s, op);
        for (size_t i = 0; i < op->n_forgotten; i++)
                forget(s, &op->forgotten[i]);
        for (size_t i = 0; r == 0 && i < op->n_asked; i++)
                r = update(s, &op->asked[i]);
        if (r < 0)
                return r;
        sweep(op, now_ms);
        /* What the last answer told is on its way to a reader who has sent this request before he heard of
         * it: to say it again would send the same records twice. He comes back with it. */
        pthread_mutex_lock(&s->lock);
        if (!op->early)
                make_due(s, PART_TOLD, INT64_MAX);
        if (now_ms - s->restless_ms >= RESTLESS_MS) {
                make_due(s, PART_RESTLESS, (now_ms - s->restless_ms) * RESTLESS_PER_MS);
                s->restless_ms = now_ms;
        }
        pthread_mutex_unlock(&s->lock);
        return take_due(op);
}

bool fetch_session_more(struct fetch_op *op)
{
        struct fetch_session *s = op->session;
        bool give_way;

        pthread_mutex_lock(&s->lock);
        give_way = !list_empty(&s->queue);
        pthread_mutex_unlock(&s->lock);
        return give_way || take_due(op) < 0;
}

bool fetch_session_at_rest(const struct fetch_op *op)
{
        struct fetch_session *s = op->session;
        bool rest;

        pthread_mutex_lock(&s->lock);
        rest = list_empty(&s->places[PART_RESTLESS]);
        pthread_mutex_unlock(&s->lock);
        for (size_t i = 0; rest && i < op->n_parts; i++)
                rest = op->parts[i]->state.at_rest;
        return rest;
}

/* --- what the answer said --- */

static bool says_something(const struct fetch_part *part)
{
        return fetch_part_needs_reaction(part) || part->read_n > 0;
}

bool fetch_session_has_news(const struct fetch_op *op, const struct fetch_part *part)
{
        const struct session_part *sp = container_of(part, struct session_part, part);

        return !op->incremental || says_something(part) || part->state.hw != sp->told_hw ||
               part->state.log_start_offset != sp->told_start;
}

bool fetch_session_has_moved(const struct fetch_part *part)
{
        const struct session_part *sp = container_of(part, struct session_part, part);

        return part->state.hw > sp->told_hw || part->state.log_start_offset > sp->told_start;
}

static void put_back(struct fetch_session *s, struct session_part *sp, bool answered)
{
        const struct fetch_part *part = &sp->part;
        bool current = part->p &&
                       atomic_load_explicit(&part->p->changes, memory_order_acquire) == part->state.changes;

        sp->taken = false;
        if (answered) {
                /* Who has to do something about an error or a divergence takes over nothing else, and what he
                 * said has not counted yet. */
                bool heard = part->state.error == KAFKA_NONE && part->state.diverging_epoch < 0;

                sp->part.fetch.repeated = heard;
                sp->told_hw = heard ? part->state.hw : TOLD_NOTHING;
                sp->told_start = heard ? part->state.log_start_offset : TOLD_NOTHING;
        }
        pthread_mutex_lock(&s->lock);
        /* A change during the request must not move it ahead of those that the response had no room for. Its
         * own fetch moves the high watermark, so a few busy partitions would take every turn. */
        if (sp->place == PART_DUE)
                put(s, sp, PART_DUE);
        if (answered && says_something(part))
                put(s, sp, PART_TOLD);
        else if (sp->place == AT_REST && (!current || part->state.bytes > 0 || !answered))
                put(s, sp, PART_DUE);
        else if (sp->place == AT_REST && !part->state.at_rest)
                put(s, sp, PART_RESTLESS);
        pthread_mutex_unlock(&s->lock);
}

void fetch_session_end(struct fetch_session *s, struct fetch_op *op, bool answered)
{
        fetch_session_note_response(s, op);
        for (size_t i = 0; i < op->n_parts; i++)
                put_back(s, container_of(op->parts[i], struct session_part, part), answered);
        op->n_parts = 0; /* they are the session's */
        pthread_mutex_lock(&s->lock);
        s->busy = false;
        if (!answered)
                s->next_epoch = FINAL_EPOCH;
        pthread_mutex_unlock(&s->lock);
        /* Who does not know what it holds is to begin anew, and who has gone leaves nothing behind: a
         * connection that breaks again and again would fill the memory for sessions. */
        if (!answered)
                fetch_sessions_close(s->owner, s->id);
}
