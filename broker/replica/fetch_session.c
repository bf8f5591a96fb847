/* Fetch sessions: requests and their turns. See fetch_session.h. */
#include <errno.h>

#include "replica/fetch_session_internal.h"

#define INITIAL_EPOCH      0 /* asks for a session */
#define MAX_QUEUED         8
#define VERSION_OF_SESSION 7

/* --- life --- */

void fetch_session_unref(struct fetch_session *s)
{
        if (atomic_fetch_sub(&s->refs, 1) != 1)
                return;
        session_parts_free(s);
        (void)map_free(s->parts);
        (void)map_free(s->topics);
        purgatory_key_done(&s->changed);
        pthread_mutex_destroy(&s->lock);
        free(s);
}

/* Under a partition's key lock. */
static bool on_change(struct key_watcher *k, struct key_watch *w)
{
        struct fetch_session *s = container_of(k, struct fetch_session, watcher);
        struct session_part *sp = container_of(w, struct session_part, watch);
        bool wake;

        pthread_mutex_lock(&s->lock);
        session_part_note(s, sp);
        wake = s->busy && !s->waking;
        if (wake) {
                s->waking = true;
                (void)atomic_fetch_add(&s->refs, 1);
        }
        pthread_mutex_unlock(&s->lock);
        return wake;
}

static void wake(struct key_watcher *k)
{
        struct fetch_session *s = container_of(k, struct fetch_session, watcher);

        pthread_mutex_lock(&s->lock);
        s->waking = false;
        pthread_mutex_unlock(&s->lock);
        (void)purgatory_check(&s->changed);
        fetch_session_unref(s);
}

struct fetch_session *fetch_session_new(struct fetch_sessions *owner, bool by_id, bool follower)
{
        cleanup_with(freep) struct fetch_session *s = calloc(1, sizeof(*s));

        if (!s)
                return NULL;
        s->owner = owner;
        s->by_id = by_id;
        s->follower = follower;
        s->watcher = (struct key_watcher){.note = on_change, .wake = wake};
        s->next_epoch = INITIAL_EPOCH;
        atomic_init(&s->refs, 1);
        list_init(&s->lru_node);
        for (int i = 0; i < N_PART_PLACES; i++)
                list_init(&s->places[i]);
        list_init(&s->queue);
        s->parts = map_new();
        s->topics = map_new();
        if (!s->parts || !s->topics || purgatory_key_init(&s->changed) < 0)
                goto no_key;
        if (pthread_mutex_init(&s->lock, NULL) != 0)
                goto no_lock;
        return TAKE_PTR(s);
no_lock:
        purgatory_key_done(&s->changed);
no_key:
        (void)map_free(s->parts);
        (void)map_free(s->topics);
        return NULL;
}

/* --- turns --- */

/* One after the other, without recursion: whoever is at it goes on with what others queue meanwhile. */
static void run(struct fetch_session *s)
{
        pthread_mutex_lock(&s->lock);
        if (s->running) {
                pthread_mutex_unlock(&s->lock);
                return;
        }
        s->running = true;
        while (!s->busy && !list_empty(&s->queue)) {
                struct fetch_op *op = list_entry(s->queue.next, struct fetch_op, ops_node);

                list_remove(&op->ops_node);
                s->n_queue--;
                s->busy = true;
                pthread_mutex_unlock(&s->lock);
                fetch_op_start(op);
                pthread_mutex_lock(&s->lock);
        }
        s->running = false;
        pthread_mutex_unlock(&s->lock);
}

static int32_t epoch_after(int32_t epoch)
{
        return epoch == INT32_MAX ? 1 : epoch + 1;
}

/* -EAGAIN: it is not the request that was to come next. *ret_waits: something waits that is to give way. */
static int enqueue(struct fetch_session *s, struct fetch_op *op, int32_t epoch, bool *ret_waits)
{
        int r = -EAGAIN;

        pthread_mutex_lock(&s->lock);
        if (epoch == s->next_epoch && s->n_queue < MAX_QUEUED) {
                s->next_epoch = epoch_after(epoch);
                op->early = *ret_waits = s->busy;
                list_push_back(&s->queue, &op->ops_node);
                s->n_queue++;
                r = 0;
        }
        pthread_mutex_unlock(&s->lock);
        return r;
}

void fetch_session_next(struct fetch_session *s)
{
        run(s);
        fetch_session_unref(s);
}

/* --- requests --- */

static int copy_forgotten(struct fetch_op *op, const struct fetch_request *req)
{
        size_t n = 0;

        for (int32_t i = 0; i < req->forgotten_topics_data.n; i++)
                n += (size_t)MAX(req->forgotten_topics_data.items[i].partitions.n, 0);
        op->forgotten = arena_alloc(&op->arena, n + 1, sizeof(*op->forgotten));
        if (!op->forgotten)
                return -ENOMEM;
        for (int32_t i = 0; i < req->forgotten_topics_data.n; i++) {
                const struct fetch_request_forgotten_topic *t = &req->forgotten_topics_data.items[i];
                struct wire_str name;
                int r = replica_copy_str(&op->arena, t->topic, &name);

                if (r < 0)
                        return r;
                for (int32_t j = 0; j < t->partitions.n; j++)
                        op->forgotten[op->n_forgotten++] = (struct fetch_forgotten){
                                .id = t->topic_id, .name = name, .index = t->partitions.items[j]};
        }
        return 0;
}

/* An answer without data says nothing of a lease that has lapsed, and a consumer would wait at a leader that
 * is none any more (F2): without a session it hears so of every partition. */
static bool must_ask_afresh(const struct fetch_op *op, const struct fetch_session *s)
{
        return (!s->follower && op->m->options.confirmation_ms == 0 && !fetch_lease_valid(op->m)) ||
               s->follower != (op->replica_id >= 0);
}

/* Names are kept as long as the session. One that no topic can have is an error in each answer, and would
 * only take memory, up to 32 KiB each. */
static bool can_be_kept(const struct fetch_op *op)
{
        for (size_t i = 0; i < op->n_topics; i++) {
                if (op->topics[i].name.len >= TOPIC_NAME_SIZE)
                        return false;
        }
        return true;
}

static bool join(struct fetch_sessions *c, struct fetch_op *op, const struct fetch_request *req)
{
        struct fetch_session *s = fetch_sessions_find(c, req->session_id);
        bool waits = false;

        op->error = KAFKA_FETCH_SESSION_ID_NOT_FOUND;
        if (!s)
                return false;
        if (must_ask_afresh(op, s) || !can_be_kept(op)) {
                fetch_sessions_close(c, req->session_id);
        } else if (s->by_id != (op->call.version >= VERSION_WITH_IDS)) {
                op->error = KAFKA_FETCH_SESSION_TOPIC_ID_ERROR;
        } else if (copy_forgotten(op, req) == 0) {
                op->session = s; /* the reference */
                op->incremental = true;
                op->error = KAFKA_NONE;
                (void)atomic_fetch_add(&s->refs, 1); /* @op may be gone when it is queued */
                if (enqueue(s, op, req->session_epoch, &waits) == 0) {
                        if (waits)
                                (void)purgatory_check(&s->changed);
                        run(s);
                        fetch_session_unref(s);
                        return true;
                }
                fetch_session_unref(s);
                op->session = NULL;
                op->error = KAFKA_INVALID_FETCH_SESSION_EPOCH;
        }
        fetch_session_unref(s);
        return false;
}

bool fetch_session_take(struct fetch_sessions *c, struct fetch_op *op, const struct fetch_request *req)
{
        struct fetch_session *s;
        bool waits;

        if (op->call.version < VERSION_OF_SESSION)
                return false;
        if (req->session_epoch > INITIAL_EPOCH)
                return join(c, op, req);
        if (req->session_id != 0)
                fetch_sessions_close(c, req->session_id);
        if (req->session_epoch == FINAL_EPOCH || op->n_asked == 0 || !can_be_kept(op))
                return false;
        s = fetch_sessions_open(c, op);
        if (!s)
                return false;
        op->session = s;
        (void)atomic_fetch_add(&s->refs, 1);
        (void)enqueue(s, op, INITIAL_EPOCH, &waits); /* it is the first one */
        run(s);
        fetch_session_unref(s);
        return true;
}

struct purgatory_key *fetch_session_key(struct fetch_session *s)
{
        return &s->changed;
}

int32_t fetch_session_id(const struct fetch_session *s)
{
        return s->id;
}
