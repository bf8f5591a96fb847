/* Fetchers: which partitions are fetched from whom, and when each lane goes out. See fetcher.h. */
#include "replica/fetcher_internal.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/slog.h"

#define RETRY_MS          100
#define ANSWER_REST_BYTES ((size_t)16 * 1024 * 1024) /* what an answer says beside its records */

/* --- entries --- */

static void arm(struct fetcher *f, int64_t due_ms)
{
        if (due_ms >= f->timer_due_ms)
                return;
        f->timer_due_ms = due_ms;
        loop_timer_arm(f->timer, due_ms - loop_now_ms(f->owner->loop), 0);
}

void fetcher_arm(struct fetcher *f, int64_t ms)
{
        arm(f, loop_now_ms(f->owner->loop) + ms);
}

static void withdraw(struct fetch_entry *e, bool stays)
{
        list_remove(&e->node);
        if (!stays && e->known)
                fetch_lane_forget(&e->f->lanes[e->lane], e);
}

bool fetch_entry_position(struct fetch_entry *e)
{
        if (!e->has_position)
                e->has_position = partition_follow_position(e->p, e->epoch, &e->position);
        return e->has_position;
}

static bool position_needs_sync(const struct fetch_entry *e)
{
        struct partition *p = e->p;
        bool needed;

        if (!atomic_load_explicit(&p->flushes, memory_order_relaxed))
                return false;
        pthread_mutex_lock(&p->lock);
        needed = p->syncs && (!p->log || partition_log_recovery_point(p->log) < e->position.offset);
        pthread_mutex_unlock(&p->lock);
        return needed;
}

bool fetch_entry_sync(struct fetch_entry *e)
{
        if (!position_needs_sync(e))
                return true;
        replica_flush_now(e->f->owner->m, e->p);
        /* After a failure the replica may be offline, which taking the position again detects. */
        e->has_position = !position_needs_sync(e);
        return e->has_position;
}

/* Who has much to catch up with has a lane of his own, where his large answers hold nobody up.
 *
 * Who has cut his log has not taken over the high watermark that came with the divergence (KAFKA-14704).
 * Apache Kafka's sessions believe that he has and are silent until it moves; one that does not know him tells
 * it. */
static enum fetch_lane_id lane_for(struct fetch_entry *e)
{
        if (e->has_cut)
                return e->lane == LANE_LIVE ? LANE_BEHIND : LANE_LIVE;
        if (!fetch_entry_position(e) || e->position.offset >= e->leader_hw)
                return LANE_LIVE;
        return fetch_entry_is_throttled(e) ? LANE_THROTTLED : LANE_BEHIND;
}

void fetch_entry_ready(struct fetch_entry *e)
{
        enum fetch_lane_id lane = lane_for(e);

        withdraw(e, lane == e->lane);
        e->state = FETCH_READY;
        e->has_cut = false;
        e->lane = lane;
        list_push_back(&e->f->lanes[lane].ready, &e->node);
}

void fetch_entry_delay(struct fetch_entry *e, int64_t ms)
{
        withdraw(e, false);
        atomic_store(&e->p->replicates_until_ms, 0);
        e->state = FETCH_DELAYED;
        e->due_ms = loop_now_ms(e->f->owner->loop) + ms;
        list_push_back(&e->f->delayed, &e->node);
        arm(e->f, e->due_ms);
}

void fetch_entry_ranging(struct fetch_entry *e)
{
        withdraw(e, false);
        e->state = FETCH_RANGING;
}

void fetch_entry_drop(struct fetch_entry *e)
{
        withdraw(e, false);
        e->p->fetch = NULL;
        (void)partition_unref(e->p);
        free(e);
}

/* --- fetchers --- */

/* What is longer is refused with its connection, which the partition would do again and again. */
static size_t largest_answer(const struct replica_options *o)
{
        return (size_t)MAX(o->largest_batch_bytes, o->replica_fetch_response_max_bytes) + ANSWER_REST_BYTES;
}

int fetcher_client(struct fetcher *f, struct kclient **client)
{
        const struct replica_options *o = &f->owner->m->options;
        char id[64];
        struct kclient_options ko = {.client_id = id,
                                     .connect_timeout_ms = 2000,
                                     .silent_host_s = 8,
                                     .reconnect_backoff_ms = 50,
                                     .reconnect_backoff_max_ms = o->replica_fetch_backoff_ms,
                                     .max_response_bytes = largest_answer(o),
                                     .max_inflight = 2};

        if (*client)
                return 0;
        if (!f->has_endpoint)
                f->has_endpoint = replica_endpoint_of(f->owner->m, f->broker_id, &f->endpoint);
        if (!f->has_endpoint)
                return -EHOSTUNREACH;
        (void)snprintf(id, sizeof(id), "broker-%d-fetcher-%d", o->broker_id, f->broker_id);
        return kclient_new(f->owner->loop, f->endpoint.host, f->endpoint.port, &ko, client);
}

void fetcher_schedule(struct fetcher *f)
{
        for (int i = 0; i < N_FETCH_LANES && !f->closing; i++)
                fetch_lane_schedule(&f->lanes[i]);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct fetcher *f = userdata;
        int64_t now_ms = loop_now_ms(l), next_ms = INT64_MAX;

        f->timer_due_ms = INT64_MAX;
        list_for_each_safe (it, next, &f->delayed) {
                struct fetch_entry *e = list_entry(it, struct fetch_entry, node);

                if (e->due_ms <= now_ms)
                        fetch_entry_ready(e);
                else
                        next_ms = MIN(next_ms, e->due_ms);
        }
        if (next_ms != INT64_MAX)
                arm(f, next_ms);
        fetcher_schedule(f);
        return 0;
}

static void close_clients(struct fetcher *f)
{
        f->closing = true; /* what the callbacks put back stays where it is */
        for (int i = 0; i < N_FETCH_LANES; i++)
                f->lanes[i].client = kclient_free(f->lanes[i].client);
        f->range_client = kclient_free(f->range_client);
        f->closing = false;
}

static void drop_all(struct list *l)
{
        list_for_each_safe (it, next, l)
                fetch_entry_drop(list_entry(it, struct fetch_entry, node));
}

static struct fetcher *fetcher_free(struct fetcher *f)
{
        close_clients(f);
        f->closing = true;
        drop_all(&f->delayed);
        for (int i = 0; i < N_FETCH_LANES; i++) {
                drop_all(&f->lanes[i].ready);
                drop_all(&f->lanes[i].members);
                fetch_lane_done(&f->lanes[i]);
        }
        f->timer = loop_timer_remove(f->timer);
        list_remove(&f->node);
        free(f);
        return NULL;
}

static int fetcher_new(struct fetchers *o, int32_t broker_id, struct fetcher **ret)
{
        struct fetcher *f = calloc(1, sizeof(*f));
        int r;

        if (!f)
                return -ENOMEM;
        f->owner = o;
        f->broker_id = broker_id;
        f->timer_due_ms = INT64_MAX;
        list_init(&f->delayed);
        for (int i = 0; i < N_FETCH_LANES; i++)
                fetch_lane_init(&f->lanes[i], f, (enum fetch_lane_id)i);
        r = loop_add_timer(o->loop, on_timer, f, &f->timer);
        if (r < 0) {
                free(f);
                return r;
        }
        list_push_back(&o->all, &f->node);
        *ret = f;
        return 0;
}

static int find_fetcher(struct fetchers *o, int32_t broker_id, struct fetcher **ret)
{
        list_for_each (it, &o->all) {
                struct fetcher *f = list_entry(it, struct fetcher, node);

                if (f->broker_id != broker_id)
                        continue;
                *ret = f;
                return 0;
        }
        return fetcher_new(o, broker_id, ret);
}

/* A broker that came back may listen elsewhere. */
static void refresh_endpoint(struct fetcher *f)
{
        struct replica_endpoint now;

        if (!replica_endpoint_of(f->owner->m, f->broker_id, &now))
                return;
        if (f->has_endpoint && strcmp(now.host, f->endpoint.host) == 0 && now.port == f->endpoint.port)
                return;
        f->endpoint = now;
        f->has_endpoint = true;
        close_clients(f);
}

/* --- wants --- */

static int start_fetching(struct fetchers *o, struct partition *p, int32_t leader, int32_t epoch)
{
        struct fetcher *f;
        struct fetch_entry *e;
        int r;

        r = find_fetcher(o, leader, &f);
        if (r < 0)
                return r;
        e = calloc(1, sizeof(*e));
        if (!e)
                return -ENOMEM;
        refresh_endpoint(f);
        list_init(&e->node);
        e->p = partition_ref(p);
        e->f = f;
        e->epoch = epoch;
        e->leader_hw = -1;
        p->fetch = e;
        fetch_entry_ready(e);
        return 0;
}

static int apply_want(struct fetchers *o, struct partition *p, int32_t leader, int32_t epoch)
{
        struct fetch_entry *e = p->fetch;

        /* Also in the same epoch: it was stopped and follows again, and we hear of both at once. What it knew
         * of its leader it has forgotten. */
        if (e && e->f->broker_id == leader) {
                e->epoch = epoch;
                e->failures = 0;
                e->has_position = false;
                e->leader_hw = -1;
                refresh_endpoint(e->f);
                fetch_entry_ready(e);
                return 0;
        }
        if (e)
                fetch_entry_drop(e);
        return leader >= 0 ? start_fetching(o, p, leader, epoch) : 0;
}

static bool next_want(struct fetchers *o, struct partition **ret_p, int32_t *ret_leader, int32_t *ret_epoch)
{
        struct partition *p = NULL;

        pthread_mutex_lock(&o->lock);
        if (!list_empty(&o->wants)) {
                p = list_entry(o->wants.next, struct partition, want_node);
                list_remove(&p->want_node);
                *ret_leader = p->want_leader;
                *ret_epoch = p->want_epoch;
        } else {
                o->task_posted = false;
        }
        pthread_mutex_unlock(&o->lock);
        *ret_p = p;
        return p;
}

/* LeaderAndIsr comes once an epoch: nobody else would ask for it again. */
static void want_later(struct fetchers *o, struct partition *p)
{
        bool known;

        slog_warning("fetch-not-begun", "not enough memory to follow a partition; retrying",
                     SL_STR("topic", p->topic), SL_INT("partition", p->index));
        pthread_mutex_lock(&o->lock);
        known = list_linked(&p->want_node); /* it has been ordered anew meanwhile */
        if (!known)
                list_push_back(&o->later, &p->want_node);
        pthread_mutex_unlock(&o->lock);
        if (known)
                (void)partition_unref(p);
        if (!loop_timer_armed(o->retry))
                loop_timer_arm(o->retry, RETRY_MS, 0);
}

/* All that is wanted is taken in before any lane goes out, so that the partitions of one LeaderAndIsr share a
 * request. */
static void on_task(void *userdata)
{
        struct fetchers *o = userdata;
        struct partition *p;
        int32_t leader, epoch;

        while (next_want(o, &p, &leader, &epoch)) {
                if (apply_want(o, p, leader, epoch) < 0)
                        want_later(o, p);
                else
                        (void)partition_unref(p);
        }
        list_for_each (it, &o->all)
                fetcher_schedule(list_entry(it, struct fetcher, node));
}

/* Under the lock. true: the caller posts the task, which is on no queue. */
static bool must_post(struct fetchers *o)
{
        if (o->stopped || o->task_posted)
                return false;
        o->task_posted = true;
        return true;
}

static int on_retry(struct loop *l, void *userdata)
{
        struct fetchers *o = userdata;
        bool post;

        pthread_mutex_lock(&o->lock);
        list_splice_back(&o->wants, &o->later);
        post = must_post(o);
        pthread_mutex_unlock(&o->lock);
        if (post)
                loop_post_task(l, &o->task);
        return 0;
}

void fetchers_restart(struct fetchers *o, struct partition *p)
{
        bool post;

        pthread_mutex_lock(&o->lock);
        if (!o->stopped && !list_linked(&p->want_node)) {
                (void)partition_ref(p);
                list_push_back(&o->wants, &p->want_node);
        }
        post = must_post(o);
        pthread_mutex_unlock(&o->lock);
        if (post)
                loop_post_task(o->loop, &o->task);
}

void fetchers_want(struct fetchers *o, struct partition *p, int32_t leader, int32_t leader_epoch)
{
        pthread_mutex_lock(&o->lock);
        p->want_leader = leader;
        p->want_epoch = leader_epoch;
        pthread_mutex_unlock(&o->lock);
        fetchers_restart(o, p);
}

/* --- life --- */

int fetchers_new(struct replica_manager *m, struct loop *l, struct fetchers **ret)
{
        struct fetchers *o = calloc(1, sizeof(*o));
        int r;

        if (!o)
                return -ENOMEM;
        r = loop_add_timer(l, on_retry, o, &o->retry);
        if (r < 0) {
                free(o);
                return r;
        }
        o->m = m;
        o->loop = l;
        list_init(&o->all);
        list_init(&o->wants);
        list_init(&o->later);
        o->task = (struct loop_task){.fn = on_task, .userdata = o};
        (void)pthread_mutex_init(&o->lock, NULL); /* takes no resources on Linux */
        *ret = o;
        return 0;
}

void fetchers_stop(struct fetchers *o)
{
        struct partition *p;
        int32_t leader, epoch;

        pthread_mutex_lock(&o->lock);
        o->stopped = true;
        list_splice_back(&o->wants, &o->later);
        pthread_mutex_unlock(&o->lock);
        while (next_want(o, &p, &leader, &epoch))
                (void)partition_unref(p);
        list_for_each_safe (it, next, &o->all)
                (void)fetcher_free(list_entry(it, struct fetcher, node));
}

struct fetchers *fetchers_free(struct fetchers *o)
{
        if (!o)
                return NULL;
        assert(list_empty(&o->all) && list_empty(&o->wants) && list_empty(&o->later));
        o->retry = loop_timer_remove(o->retry);
        pthread_mutex_destroy(&o->lock);
        free(o);
        return NULL;
}
