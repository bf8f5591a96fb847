/* Life of the replica manager, the map of partitions, and its timers. */
#include "replica/fetch_session.h"

#include <assert.h>
#include <errno.h>

#include "base/clock.h"
#include "base/slog.h"
#include "log/cache_load.h"
#include "replica/repairer.h"
#include "replica/verifier.h"

METRIC_GAUGE(retention_blocked, "stepdown_retention_blocked_replicas",
             "Local replicas whose retention waits for a segment that was written while the clock was ahead");

void replica_options_default(struct replica_options *ret)
{
        *ret = (struct replica_options){
                .broker_id = -1,
                .min_insync_replicas = 1,
                .replica_lag_time_max_ms = 30000,
                .replica_fetch_wait_max_ms = 500,
                .replica_fetch_min_bytes = 1,
                .replica_fetch_max_bytes = 1 << 20,
                .replica_fetch_response_max_bytes = 4 << 20,
                .largest_batch_bytes = 100 << 20,
                .replica_fetch_backoff_ms = 1000,
                .replica_socket_timeout_ms = 30000,
                .fetch_max_bytes = 55 << 20,
                .fetch_session_slots = 1000,
                .replica_high_watermark_checkpoint_interval_ms = 5000,
                .log_retention_check_interval_ms = 300000,
                .log_flush_offset_checkpoint_interval_ms = 60000,
                .alter_partition_retry_ms = 50,
                .log_cleaner_backoff_ms = 15000,
                .log_cleaner_dedupe_buffer_size = 128 << 20,
                .log_cleaner_io_max_bytes_per_s = INT64_MAX,
        };
        log_config_default(&ret->log_defaults);
}

/* --- effects --- */

void replica_check_waiting(struct partition *p)
{
        (void)purgatory_check(&p->produce_key);
        (void)purgatory_check(&p->fetch_key);
}

void replica_perform_later(struct replica_manager *m, struct partition *p, const struct partition_effects *e,
                           struct purgatory_wakeups *later)
{
        if (e->hw_moved || e->settled)
                (void)purgatory_check(&p->produce_key); /* R67 */
        if (e->hw_moved || e->appended)
                (void)purgatory_check_later(&p->fetch_key, later);
        if (e->propose || e->retry_isr)
                replica_isr_queue(m, p, !e->propose);
        if (e->flush || e->flush_later)
                replica_flush_queue(m, p, e->flush);
}

void replica_perform(struct replica_manager *m, struct partition *p, const struct partition_effects *e)
{
        struct purgatory_wakeups later = {0};

        replica_perform_later(m, p, e, &later);
        purgatory_wake(&later);
}

/* --- timers --- */

#define COUNT_MS    INT64_C(5000)
#define IDLE_MS     INT64_C(5000)
#define TICK_MAX_MS INT64_C(1000) /* a high watermark that only time sets free stands no longer than that */

static int on_isr_tick(struct loop *l, void *userdata)
{
        struct replica_manager *m = userdata;
        struct replica_snapshot s;
        struct partition_effects e;

        if (replica_snapshot(m, &s) < 0)
                return 0; /* next time */
        for (size_t i = 0; i < s.n; i++) {
                partition_tick(s.items[i], loop_now_ms(l), &e);
                replica_perform(m, s.items[i], &e);
        }
        replica_snapshot_free(&s);
        return 0;
}

/* FNV-1a of what a checkpoint would say; by topic and not by place, so that it does not change with the map.
 */
static uint64_t hash_of_hws(const struct log_hw *hws, size_t n)
{
        uint64_t all = n;

        for (size_t i = 0; i < n; i++) {
                uint64_t h = UINT64_C(0xcbf29ce484222325) ^ (uint64_t)hws[i].hw;

                for (const char *c = hws[i].topic; *c; c++)
                        h = (h ^ (uint8_t)*c) * UINT64_C(0x100000001b3);
                /* Mixed before it is added: one that moved must not make up for another. */
                h = (h ^ (uint32_t)hws[i].partition) * UINT64_C(0x9e3779b97f4a7c15);
                h = (h ^ h >> 32) * UINT64_C(0xd6e8feb86659fd93);
                all += (h ^ h >> 32) * UINT64_C(0xd6e8feb86659fd93);
        }
        return all;
}

/* @always: else only if something has changed since, so that an idle broker lets its disk sleep. */
static int write_hw_checkpoint(struct replica_manager *m, bool always)
{
        uint64_t hash = 0;
        cleanup_with(freep) struct log_hw *hws = NULL;
        struct replica_snapshot s;
        int r;

        r = replica_snapshot(m, &s);
        if (r < 0)
                return r;
        hws = calloc(s.n + 1, sizeof(*hws));
        if (!hws)
                r = -ENOMEM;
        for (size_t i = 0; hws && i < s.n; i++)
                hws[i] = (struct log_hw){.topic = s.items[i]->topic,
                                         .partition = s.items[i]->index,
                                         .hw = partition_high_watermark(s.items[i])};
        if (r == 0)
                hash = hash_of_hws(hws, s.n);
        if (r == 0 && (always || hash != m->hws_written || log_manager_has_cut(m->logs)))
                r = log_manager_write_hw_checkpoint(m->logs, hws, s.n);
        if (r == 0)
                m->hws_written = hash;
        replica_snapshot_free(&s);
        return r;
}

/* That its disk is gone, an idle partition hears of here. */
static void find_failed(struct replica_manager *m)
{
        struct replica_snapshot s;

        if (replica_snapshot(m, &s) < 0)
                return; /* next time */
        for (size_t i = 0; i < s.n; i++)
                if (partition_check_log(s.items[i]))
                        replica_check_waiting(s.items[i]);
        replica_snapshot_free(&s);
}

static void on_offline(void *userdata)
{
        struct replica_manager *m = userdata;

        atomic_store(&m->offline_posted, false);
        if (!atomic_load(&m->closed))
                find_failed(m);
}

/* A checkpoint tells whether a directory works; here, what that means for its replicas. */
static void look_at_dirs(struct replica_manager *m, bool write)
{
        int r = write_hw_checkpoint(m, write);

        find_failed(m);
        if (r < 0)
                slog_error("hw-checkpoint-failed", "cannot write the high watermarks; retrying", SL_ERR(r));
        if (m->all_dirs_failed || !log_manager_all_failed(m->logs))
                return;
        m->all_dirs_failed = true;
        if (m->ops.all_dirs_failed)
                m->ops.all_dirs_failed(m->ops.userdata);
}

/* Is it one file, or the disk? Then the other replicas on it need not find out one by one. */
static void on_disks(void *userdata)
{
        struct replica_manager *m = userdata;

        atomic_store(&m->disks_posted, false);
        if (!atomic_load(&m->closed))
                look_at_dirs(m, true);
}

void replica_manager_check_dirs(struct replica_manager *m)
{
        if (!atomic_exchange(&m->disks_posted, true))
                loop_post_task(m->housekeeping, &m->disks_task);
}

/* Whoever finds that the disk fails holds the partition's lock, and others wait for what was written before.
 */
static void went_offline(void *userdata)
{
        struct replica_manager *m = userdata;

        if (!atomic_exchange(&m->offline_posted, true))
                loop_post_task(m->replication, &m->offline_task);
        replica_manager_check_dirs(m);
        if (m->ops.replica_offline)
                m->ops.replica_offline(m->ops.userdata);
}

static void damage_changed(void *userdata, bool damaged)
{
        struct replica_manager *m = userdata;

        atomic_fetch_add(&m->n_damaged, damaged ? 1 : -1);
        repairer_wake(m->repairer);
        /* Before the registration there is no need: the first LeaderAndIsr response reports it. */
        if (atomic_load(&m->broker_epoch) >= 0 && m->damage.changed)
                m->damage.changed(m->damage.userdata);
}

static void internal_changed(void *userdata, enum internal_topic topic, int32_t partition)
{
        const struct replica_manager *m = userdata;

        m->ops.internal_changed(m->ops.userdata, topic, partition);
}

static bool zookeeper_responds(void *userdata)
{
        const struct replica_manager *m = userdata;

        return m->ops.zookeeper_responds && m->ops.zookeeper_responds(m->ops.userdata);
}

static bool lease_valid(void *userdata)
{
        const struct replica_manager *m = userdata;

        return !m->ops.lease_valid || m->ops.lease_valid(m->ops.userdata);
}

static int on_hw_checkpoint(struct loop *l, void *userdata)
{
        struct replica_manager *m = userdata;

        (void)l;
        look_at_dirs(m, false);
        if (atomic_load(&m->starts_failed) && !atomic_exchange(&m->starts_posted, true))
                replica_starts_on_task(m);
        return 0;
}

static int on_retention(struct loop *l, void *userdata)
{
        struct replica_manager *m = userdata;
        struct replica_snapshot s;
        int64_t now_ms = clock_expiry_ms(), n_blocked = 0;

        (void)l;
        if (replica_snapshot(m, &s) < 0)
                return 0;
        for (size_t i = 0; i < s.n; i++) {
                bool blocked;
                int r;

                if (atomic_load(&m->closed))
                        break;
                r = partition_retain(s.items[i], now_ms, &blocked);
                n_blocked += blocked;
                if (r > 0) /* followers are to hear where the log begins now */
                        (void)purgatory_check(&s.items[i]->fetch_key);
                if (r < 0)
                        slog_warning("retention-failed", "cannot delete old segments; retrying",
                                     SL_STR("topic", s.items[i]->topic),
                                     SL_INT("partition", s.items[i]->index), SL_ERR(r));
        }
        metric_set(&retention_blocked, n_blocked);
        replica_snapshot_free(&s);
        return 0;
}

static int on_recovery_points(struct loop *l, void *userdata)
{
        struct replica_manager *m = userdata;
        int r = log_manager_write_recovery_points(m->logs);

        (void)l;
        if (r < 0)
                slog_warning("recovery-points-failed", "cannot write the recovery points; retrying",
                             SL_ERR(r));
        return 0;
}

static int add_timers(struct replica_manager *m)
{
        int64_t half_lag_ms = MAX(m->options.replica_lag_time_max_ms / 2, INT64_C(1));
        const struct {
                struct loop *loop;
                loop_timer_fn fn;
                struct loop_timer **timer;
                int64_t period_ms; /* 0: armed when needed */
                int64_t idle_ms;   /* of a beat that may be slower while nothing happens */
        } timers[] = {
                {m->replication, on_isr_tick, &m->isr_tick, MIN(half_lag_ms, TICK_MAX_MS),
                 MIN(half_lag_ms, IDLE_MS)},
                {m->replication, replica_isr_on_retry, &m->isr_retry, 0, 0},
                {m->housekeeping, on_hw_checkpoint, &m->hw_checkpoint,
                 m->options.replica_high_watermark_checkpoint_interval_ms, 0},
                {m->housekeeping, on_retention, &m->retention, m->options.log_retention_check_interval_ms, 0},
                {m->housekeeping, on_recovery_points, &m->recovery_points,
                 m->options.log_flush_offset_checkpoint_interval_ms, 0},
                {m->housekeeping, replica_metrics_on_timer, &m->count, COUNT_MS, 0},
                {m->housekeeping, replica_producers_on_timer, &m->producer_trim, COUNT_MS, 0},
                {m->flusher, replica_flush_on_timer, &m->flush_timer, 0, 0},
                {m->cleaner, replica_on_cleaner, &m->compaction, m->options.log_cleaner_backoff_ms, 0},
        };
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(timers); i++) {
                r = loop_add_timer(timers[i].loop, timers[i].fn, m, timers[i].timer);
                if (r < 0)
                        return r;
                if (timers[i].idle_ms > 0)
                        loop_timer_arm_lazy(*timers[i].timer, timers[i].period_ms, timers[i].idle_ms);
                else if (timers[i].period_ms > 0)
                        loop_timer_arm(*timers[i].timer, timers[i].period_ms, timers[i].period_ms);
        }
        return 0;
}

/* --- life --- */

struct load {
        struct replica_manager *m;
        int r;
};

/* Every log on disk gets its partition at once, role none. So the high watermark checkpoint is complete from
 * the first time it is written, whatever LeaderAndIsr has or hasn't said yet (KAFKA-769, 858, 1647). */
static void load_log(const char *topic, int32_t index, struct partition_log *log, void *userdata)
{
        struct load *load = userdata;
        struct partition *p = NULL;

        if (load->r == 0)
                load->r = replica_add(load->m, topic, index, log, &p);
        (void)partition_unref(p);
}

static int new_parts(struct replica_manager *m)
{
        struct load load = {.m = m};
        int r;

        m->partitions = map_new();
        m->endpoints = map_new();
        m->topic_configs = map_new();
        if (!m->partitions || !m->endpoints || !m->topic_configs)
                return -ENOMEM;
        r = loop_new("replication", &m->replication);
        if (r == 0)
                r = loop_new("housekeeping", &m->housekeeping);
        if (r == 0)
                r = loop_new("cleaner", &m->cleaner);
        if (r == 0)
                r = loop_new("flusher", &m->flusher);
        if (r == 0)
                r = loop_new("verifier", &m->verification);
        if (r == 0)
                r = verifier_new(m, m->verification, &m->verifier);
        if (r == 0)
                r = repairer_new(m, m->verification, &m->repairer);
        if (r == 0)
                r = purgatory_new(m->replication, "produce", &m->produce);
        if (r == 0)
                r = purgatory_new(m->replication, "delete-records", &m->deletions);
        if (r == 0)
                r = purgatory_new(m->replication, "fetch", &m->fetch);
        if (r == 0)
                r = fetcher_threads_new(m, m->replication, m->options.num_replica_fetchers, &m->fetchers);
        if (r == 0)
                r = fetch_sessions_new((size_t)m->options.fetch_session_slots, &m->sessions);
        if (r == 0)
                r = replica_metrics_new(m->logs, &m->metrics);
        if (r == 0)
                r = add_timers(m);
        if (r < 0)
                return r;
        log_manager_each(m->logs, load_log, &load);
        if (load.r == 0)
                replica_metrics_take(m);
        return load.r;
}

static int start_threads(struct replica_manager *m)
{
        struct loop *const loops[] = {m->replication, m->housekeeping, m->cleaner, m->flusher,
                                      m->verification};

        for (size_t i = 0; i < ARRAY_SIZE(loops); i++) {
                int r = loop_thread_start(loops[i]);

                while (r < 0 && i-- > 0) {
                        loop_stop(loops[i]);
                        loop_thread_join(loops[i]);
                }
                if (r < 0)
                        return r;
        }
        m->threads_started = true;
        return 0;
}

int replica_manager_new(const struct replica_options *o, const struct replica_ops *ops,
                        struct log_manager *logs, struct metadata_cache *metadata,
                        struct replica_manager **ret)
{
        cleanup_with(replica_manager_freep) struct replica_manager *m = NULL;
        int r;

        m = calloc(1, sizeof(*m));
        if (!m)
                return -ENOMEM;
        m->options = *o;
        m->ops = *ops;
        m->logs = logs;
        m->metadata = metadata;
        m->env = (struct partition_env){.broker_id = o->broker_id,
                                        .lag_max_ms = o->replica_lag_time_max_ms,
                                        .confirmation_ms = o->confirmation_ms,
                                        .window_bytes = write_window_limit(o->replica_fetch_max_bytes),
                                        .selects_replicas = o->selects_replicas,
                                        .lease_valid = lease_valid,
                                        .zookeeper_responds = zookeeper_responds,
                                        .went_offline = went_offline,
                                        .internal_changed = ops->internal_changed ? internal_changed : NULL,
                                        .damage_changed = damage_changed,
                                        .links = &m->links,
                                        .n_loading = &m->n_loading,
                                        .transfer_ms = &m->transfer_ms,
                                        .abandoned = &m->abandoned,
                                        .userdata = m};
        m->links_lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
        m->offline_task = (struct loop_task){.fn = on_offline, .userdata = m};
        m->disks_task = (struct loop_task){.fn = on_disks, .userdata = m};
        m->starts_task = (struct loop_task){.fn = replica_starts_on_task, .userdata = m};
        m->cleaner_pace.bytes_per_s = o->log_cleaner_io_max_bytes_per_s;
        m->controller_epoch = -1;
        atomic_init(&m->broker_epoch, -1);
        list_init(&m->isr_ready);
        list_init(&m->isr_delayed);
        list_init(&m->flush_ready);
        list_init(&m->flush_later);
        m->flush_task = (struct loop_task){.fn = replica_flush_on_task, .userdata = m};
        m->isr_task = (struct loop_task){.fn = replica_isr_on_task, .userdata = m};
        (void)pthread_rwlock_init(&m->map_lock, NULL); /* neither fails on Linux: no resources are taken */
        (void)pthread_mutex_init(&m->isr_lock, NULL);
        (void)pthread_mutex_init(&m->flush_lock, NULL);
        for (size_t i = 0; i < ARRAY_SIZE(m->connection_keys); i++)
                (void)!purgatory_key_init(&m->connection_keys[i]);
        (void)!purgatory_key_init(&m->followers_key);
        throttle_init(&m->throttles[THROTTLE_LEADER], THROTTLE_LEADER);
        throttle_init(&m->throttles[THROTTLE_FOLLOWER], THROTTLE_FOLLOWER);
        replica_isr_register_metrics();
        stale_register_metrics();
        cache_load_register_metrics();
        metrics_register(&retention_blocked);
        throttle_register_metrics();
        r = new_parts(m);
        if (r == 0)
                r = start_threads(m);
        if (r < 0)
                return r;
        *ret = TAKE_PTR(m);
        return 0;
}

void replica_manager_begin_shutdown(struct replica_manager *m)
{
        atomic_store(&m->shutting_down, true);
}

static void stop_isr_changes(void *userdata)
{
        struct replica_manager *m = userdata;

        m->isr_tick = loop_timer_remove(m->isr_tick);
        m->isr_retry = loop_timer_remove(m->isr_retry);
        replica_isr_drop(m);
}

static void stop_repairs(void *userdata)
{
        repairer_stop(((struct replica_manager *)userdata)->repairer);
}

static void run_on(struct loop *l, loop_task_fn fn, struct replica_manager *m)
{
        int r = loop_call(l, fn, m);

        assert(r == 0); /* it has no way to fail while the thread runs */
        (void)r;
}

static void start_verifier(void *userdata)
{
        verifier_start(((struct replica_manager *)userdata)->verifier);
}

void replica_manager_watch_damage(struct replica_manager *m, const struct replica_damage_options *o)
{
        m->damage = *o;
        if (o->verify_bytes_per_s > 0)
                run_on(m->verification, start_verifier, m);
}

static void nothing(void *userdata)
{
        (void)userdata;
}

static void step_down_all(struct replica_manager *m, int32_t *ret_n)
{
        struct replica_snapshot s;

        if (replica_snapshot(m, &s) < 0)
                return; /* the lease and the closed flag still keep us from serving */
        for (size_t i = 0; i < s.n; i++) {
                if (!partition_step_down(s.items[i], SUCCESSOR_UNKNOWN))
                        continue;
                (*ret_n)++;
                replica_check_waiting(s.items[i]);
        }
        replica_snapshot_free(&s);
}

int32_t replica_manager_step_down(struct replica_manager *m, const char *reason)
{
        int32_t n = 0;

        step_down_all(m, &n);
        slog_warning("stepped-down", "this broker resigned its leadership until the controller renews it",
                     SL_STR("reason", reason), SL_INT("partitions", n));
        return n;
}

void replica_manager_doubt_leadership(struct replica_manager *m, bool doubtful)
{
        atomic_store(&m->env.leadership_doubtful, doubtful);
}

void replica_manager_set_out_of_service(struct replica_manager *m, bool is_out)
{
        atomic_store(&m->env.out_of_service, is_out);
}

void replica_manager_depose(struct replica_manager *m, const char *topic, int32_t partition, int32_t leader,
                            int32_t leader_epoch)
{
        cleanup_with(partition_unrefp) struct partition *p = replica_find(m, wire_str(topic), partition);
        bool later;

        if (!p || leader == m->options.broker_id)
                return;
        pthread_mutex_lock(&p->lock);
        later = leader_epoch > p->leader_epoch;
        pthread_mutex_unlock(&p->lock);
        /* A ZooKeeper server can lag behind the LeaderAndIsr that made this broker the leader. */
        if (!later)
                return;
        metadata_cache_lead(m->metadata, wire_str(topic), partition, leader, leader_epoch);
        if (partition_step_down(p, leader))
                replica_check_waiting(p);
}

/* Waiting requests are answered while the connections still stand; the checkpoint is written when nothing can
 * move a high watermark any more. */
void replica_manager_shutdown(struct replica_manager *m)
{
        int32_t n = 0;
        int r;

        if (m->shut_down || !m->threads_started)
                return;
        m->shut_down = true;
        atomic_store(&m->shutting_down, true);
        atomic_store(&m->closed, true);
        fetcher_threads_stop(m->fetchers);
        run_on(m->replication, stop_isr_changes, m);
        step_down_all(m, &n);
        purgatory_close(m->produce);
        purgatory_close(m->deletions);
        purgatory_close(m->fetch);
        run_on(m->replication, nothing, m); /* behind every task that was posted before */
        run_on(m->verification, stop_repairs, m);
        loop_stop(m->verification);
        loop_thread_join(m->verification);
        loop_stop(m->cleaner);
        loop_thread_join(m->cleaner);
        loop_stop(m->flusher);
        loop_thread_join(m->flusher);
        replica_flush_on_task(m); /* gives back what was still queued */
        loop_stop(m->housekeeping);
        loop_thread_join(m->housekeeping);
        loop_stop(m->replication);
        loop_thread_join(m->replication);
        r = write_hw_checkpoint(m, true);
        if (r < 0)
                slog_error("hw-checkpoint-failed", "the high watermarks could not be written at shutdown",
                           SL_ERR(r));
}

static void free_values(struct map *map, bool partitions)
{
        void *v;

        if (!map)
                return;
        for (size_t c = 0; map_next(map, &c, NULL, NULL, &v);) {
                if (partitions)
                        (void)partition_unref(v);
                else
                        free(v);
        }
        (void)map_free(map);
}

struct replica_manager *replica_manager_free(struct replica_manager *m)
{
        if (!m)
                return NULL;
        replica_manager_shutdown(m);
        log_manager_cancel_io(m->logs); /* loads hold partitions */
        (void)fetcher_threads_free(m->fetchers);
        (void)fetch_sessions_free(m->sessions);
        (void)purgatory_free(m->produce);
        (void)purgatory_free(m->deletions);
        (void)purgatory_free(m->fetch);
        (void)loop_free(m->replication);
        (void)loop_free(m->housekeeping);
        (void)loop_free(m->cleaner);
        (void)loop_free(m->flusher);
        (void)verifier_free(m->verifier);
        (void)loop_free(m->verification);
        (void)repairer_free(m->repairer);
        (void)replica_metrics_free(m->metrics);
        partition_table_done(&m->by_id);
        free_values(m->partitions, true);
        free_values(m->endpoints, false);
        free_values(m->topic_configs, false);
        for (size_t i = 0; i < ARRAY_SIZE(m->connection_keys); i++)
                purgatory_key_done(&m->connection_keys[i]);
        purgatory_key_done(&m->followers_key);
        throttle_done(&m->throttles[THROTTLE_LEADER]);
        throttle_done(&m->throttles[THROTTLE_FOLLOWER]);
        pthread_mutex_destroy(&m->isr_lock);
        pthread_mutex_destroy(&m->flush_lock);
        pthread_rwlock_destroy(&m->map_lock);
        buf_done(&m->said);
        free(m);
        return NULL;
}

void replica_manager_set_broker_epoch(struct replica_manager *m, int64_t broker_epoch)
{
        atomic_store(&m->broker_epoch, broker_epoch);
}

void replica_manager_set_throttles(struct replica_manager *m, int64_t leader_rate, int64_t follower_rate)
{
        throttle_set_rate(&m->throttles[THROTTLE_LEADER], leader_rate);
        throttle_set_rate(&m->throttles[THROTTLE_FOLLOWER], follower_rate);
}
