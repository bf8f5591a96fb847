/* See verifier.h. Two kinds of read share the rate: a pass over all logs, and spot checks of what consumers
 * fetched last. Consumers get their records unchecked, straight from the file, and one that rejects a batch
 * stops there, so its last fetch is the likeliest place for damage. */
#include "replica/verifier.h"

#include <errno.h>

#include "base/clock.h"
#include "base/metrics.h"
#include "log/log_damage.h"
#include "replica/partition_internal.h"
#include "replica/replica_internal.h"

#define CHUNK_BYTES      ((size_t)256 * 1024)
#define SPOT_BYTES       (INT64_C(1) << 20)   /* the default of max.partition.fetch.bytes */
#define SEEK_BYTES       (INT64_C(16) * 1024) /* the least that one read counts for */
#define SPOT_INTERVAL_MS INT64_C(5000)
#define FIRST_PASS_MS    INT64_C(60000) /* after the start, when the followers have the disk busy */

METRIC_COUNTER(verified_bytes, "stepdown_log_verified_bytes_total",
               "Bytes that background verification has read");
METRIC_COUNTER(passes, "stepdown_log_verify_passes_total", "Completed verifications of all logs");

struct verifier {
        struct replica_manager *m;
        struct loop_timer *pass_timer, *spot_timer;
        int64_t paid_until_us; /* the rate allows the next read then */
        struct buf data;
        struct replica_snapshot pass; /* empty between passes */
        size_t first, n_done;         /* the partition in hand is items[(first + n_done) % n] */
        int64_t offset, end_offset;   /* what remains of it; end_offset -1: not begun */
        int64_t segment_end;          /* the segment that ends there has been checked as a file */
        int64_t pass_began_ms, first_pass_ms;
        size_t next_spot;
};

static void pay(struct verifier *v, size_t bytes)
{
        int64_t cost_us = MAX((int64_t)bytes, SEEK_BYTES) * 1000000 / v->m->damage.verify_bytes_per_s;

        v->paid_until_us = MAX(v->paid_until_us, clock_mono_us()) + cost_us;
        metric_add(&verified_bytes, (int64_t)bytes);
}

static int64_t debt_ms(const struct verifier *v)
{
        return MAX(v->paid_until_us - clock_mono_us(), INT64_C(0)) / 1000;
}

/* Verifies one chunk and moves *offset behind it. false: nothing sound was found there. */
static bool verify_chunk(struct verifier *v, struct partition *p, int64_t *offset)
{
        int r;

        v->data.len = 0;
        r = partition_read_verified(p, offset, CHUNK_BYTES, &v->data);
        pay(v, v->data.len);
        return r > 0;
}

/* --- the pass --- */

static struct partition_log *log_of(struct partition *p)
{
        struct partition_log *log;

        pthread_mutex_lock(&p->lock);
        log = p->log && p->role != REPLICA_OFFLINE ? partition_log_ref(p->log) : NULL;
        pthread_mutex_unlock(&p->lock);
        return log;
}

/* false: the partition is done. Records appended meanwhile wait for the next pass. */
static bool continue_partition(struct verifier *v, struct partition *p)
{
        struct partition_log *log = log_of(p);
        bool checks_file;
        int r = 0;

        if (!log)
                return false;
        if (v->end_offset < 0) {
                v->offset = v->segment_end = 0;
                v->end_offset = partition_log_end_offset(log);
        }
        v->offset = MAX(v->offset, partition_log_start_offset(log));
        checks_file = v->offset < v->end_offset && v->offset >= v->segment_end;
        if (checks_file)
                r = partition_log_check_segment(log, v->offset, &v->segment_end);
        partition_log_unref(log);
        if (checks_file)
                (void)partition_check_log(p); /* notices the damage */
        if (r < 0)
                slog_warning("log-verify-failed", "cannot verify a log; retrying later",
                             SL_STR("topic", p->topic), SL_INT("partition", p->index), SL_ERR(r));
        /* The repair of a damaged segment reads all of it. */
        if (v->offset < v->end_offset && !verify_chunk(v, p, &v->offset))
                v->offset = v->segment_end;
        return v->offset < v->end_offset;
}

static int on_pass(struct loop *l, void *userdata)
{
        struct verifier *v = userdata;
        int64_t now_ms = loop_now_ms(l), next_ms;

        if (!v->pass.items && replica_snapshot(v->m, &v->pass) == 0) {
                /* Each pass begins elsewhere, or a broker that restarts often would never reach some logs. */
                v->first = (size_t)clock_mono_us();
                v->n_done = 0;
                v->end_offset = -1;
                v->pass_began_ms = now_ms;
        }
        if (v->n_done < v->pass.n &&
            !continue_partition(v, v->pass.items[(v->first + v->n_done) % v->pass.n])) {
                v->n_done++;
                v->end_offset = -1;
        }
        if (v->n_done < v->pass.n) {
                loop_timer_arm(v->pass_timer, debt_ms(v), 0);
                return 0;
        }
        metric_add(&passes, v->pass.items != NULL);
        replica_snapshot_free(&v->pass);
        /* A pass right after a crash reads only up to the high watermarks that the checkpoint had. */
        next_ms = now_ms < v->first_pass_ms ? v->first_pass_ms
                                            : v->pass_began_ms + v->m->damage.verify_interval_ms;
        loop_timer_arm(v->pass_timer, MAX(next_ms - now_ms, debt_ms(v) + 1), 0);
        return 0;
}

/* --- spot checks --- */

static void check_spot(struct verifier *v, struct partition *p)
{
        int64_t offset = atomic_exchange_explicit(&p->consumed_offset, -1, memory_order_relaxed);

        for (int64_t bytes = 0; offset >= 0 && bytes < SPOT_BYTES && verify_chunk(v, p, &offset);)
                bytes += (int64_t)v->data.len;
}

/* They get half of the rate at most; partitions that are left over come first the next time. */
static int on_spot(struct loop *l, void *userdata)
{
        struct verifier *v = userdata;
        struct replica_snapshot s;

        (void)l;
        if (!atomic_exchange(&v->m->consumed, false) || replica_snapshot(v->m, &s) < 0)
                return 0;
        for (size_t i = 0; i < s.n; i++) {
                if (debt_ms(v) > SPOT_INTERVAL_MS / 2) {
                        atomic_store(&v->m->consumed, true);
                        break;
                }
                check_spot(v, s.items[v->next_spot++ % s.n]);
        }
        replica_snapshot_free(&s);
        return 0;
}

/* --- life --- */

int verifier_new(struct replica_manager *m, struct loop *loop, struct verifier **ret)
{
        struct verifier *v = calloc(1, sizeof(*v));
        int r;

        if (!v)
                return -ENOMEM;
        v->m = m;
        buf_init(&v->data, 0);
        r = loop_add_timer(loop, on_pass, v, &v->pass_timer);
        if (r == 0)
                r = loop_add_timer(loop, on_spot, v, &v->spot_timer);
        if (r < 0) {
                verifier_free(v);
                return r;
        }
        metrics_register(&verified_bytes);
        metrics_register(&passes);
        *ret = v;
        return 0;
}

void verifier_start(struct verifier *v)
{
        int64_t delay_ms = MIN(FIRST_PASS_MS, v->m->damage.verify_interval_ms);

        /* Recovery has read only the newest segments, and a drain may soon rely on all of them. */
        if (log_manager_has_unverified(v->m->logs)) {
                v->first_pass_ms = clock_mono_ms() + delay_ms;
                delay_ms = 0;
        }
        loop_timer_arm(v->pass_timer, delay_ms, 0);
        loop_timer_arm(v->spot_timer, SPOT_INTERVAL_MS, SPOT_INTERVAL_MS);
}

struct verifier *verifier_free(struct verifier *v)
{
        if (!v)
                return NULL;
        (void)loop_timer_remove(v->pass_timer);
        (void)loop_timer_remove(v->spot_timer);
        replica_snapshot_free(&v->pass);
        buf_done(&v->data);
        free(v);
        return NULL;
}
