/* See verifier.h. A pass reads all logs.
 *
 * After a crash every replica is *unverified*, which the controller considers in planned moves. Extra passes
 * over those replicas run until none is left or the first regular pass is due. */
#include "replica/verifier.h"

#include <errno.h>

#include "base/clock.h"
#include "base/metrics.h"
#include "log/log_damage.h"
#include "replica/partition_internal.h"
#include "replica/replica_internal.h"

#define CHUNK_BYTES   ((size_t)256 * 1024)
#define SEEK_BYTES    (INT64_C(16) * 1024) /* the least that one read counts for */
#define FIRST_PASS_MS INT64_C(60000)       /* after the start, when the followers have the disk busy */
#define EXTRA_PASS_MS INT64_C(200)
#define REPORT_MS     INT64_C(10000) /* each report costs a LeaderAndIsr for all replicas */

METRIC_COUNTER(verified_bytes, "stepdown_log_verified_bytes_total",
               "Bytes that background verification has read");
METRIC_COUNTER(passes, "stepdown_log_verify_passes_total", "Completed verifications of all logs");

struct verifier {
        struct replica_manager *m;
        struct loop_timer *pass_timer;
        int64_t paid_until_us; /* the rate allows the next read then */
        struct buf data;
        struct replica_snapshot pass; /* empty between passes */
        size_t first, n_done;         /* the partition in hand is items[(first + n_done) % n] */
        int64_t offset, end_offset;   /* what remains of it; end_offset -1: not begun */
        int64_t segment_end;          /* the segment that ends there has been checked as a file */
        int64_t regular_due_ms, reported_ms;
        bool is_regular;     /* false: an extra pass */
        bool has_passed;     /* a regular pass has ended */
        size_t n_postponed;  /* unverified replicas that this pass has skipped */
        size_t n_unreported; /* replicas verified since reported_ms */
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

/* false: the partition is done. Records appended meanwhile wait for the next pass. */
static bool continue_partition(struct verifier *v, struct partition *p)
{
        struct partition_log *log = partition_ref_log(p);
        bool checks_file;
        int r = 0;

        if (!log)
                return false;
        if (v->end_offset < 0) {
                v->offset = v->segment_end = 0;
                v->end_offset = partition_log_end_offset(log);
                /* This process has checked the rest when it appended it, and too recently to suspect the
                 * disk. */
                if (!v->has_passed)
                        v->end_offset = MIN(v->end_offset, partition_log_loaded_end_offset(log));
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

/* Reads stop at the high watermark, and the one from the checkpoint may be far behind. */
static bool knows_high_watermark(struct partition *p)
{
        bool knows;

        pthread_mutex_lock(&p->lock);
        knows = !p->log || p->hw >= partition_log_end_offset(p->log) ||
                (p->role == REPLICA_FOLLOWER && p->leader_hw >= 0) ||
                (p->role == REPLICA_LEADER && leader_isr_size(&p->leader) > 1);
        pthread_mutex_unlock(&p->lock);
        return knows;
}

/* Skips the partitions that this pass leaves out. NULL: the pass is complete. */
static struct partition *partition_in_hand(struct verifier *v)
{
        for (; v->n_done < v->pass.n; v->n_done++) {
                struct partition *p = v->pass.items[(v->first + v->n_done) % v->pass.n];
                bool unverified = atomic_load(&p->unverified);

                if (v->is_regular || v->end_offset >= 0 || (unverified && knows_high_watermark(p)))
                        return p;
                v->n_postponed += unverified;
        }
        return NULL;
}

static void report_verified(struct verifier *v, int64_t now_ms)
{
        const struct replica_damage_options *o = &v->m->damage;

        /* Before the registration there is no need: the first LeaderAndIsr response reports it. */
        if (v->n_unreported > 0 && atomic_load(&v->m->broker_epoch) >= 0 && o->changed)
                o->changed(o->userdata);
        v->n_unreported = 0;
        v->reported_ms = now_ms;
}

static int begin_pass(struct verifier *v, int64_t now_ms)
{
        int r = replica_snapshot(v->m, &v->pass);

        if (r < 0)
                return r;
        /* Each pass begins elsewhere, or a broker that restarts often would never reach some logs. */
        v->first = (size_t)clock_mono_us();
        v->n_done = v->n_postponed = 0;
        v->end_offset = -1;
        v->is_regular = now_ms >= v->regular_due_ms;
        if (v->is_regular)
                v->regular_due_ms = now_ms + v->m->damage.verify_interval_ms;
        return 0;
}

static void end_pass(struct verifier *v, int64_t now_ms)
{
        bool is_complete = v->n_postponed == 0;
        int64_t pause_ms = is_complete ? v->regular_due_ms - now_ms : EXTRA_PASS_MS;

        v->has_passed |= v->is_regular;
        replica_snapshot_free(&v->pass);
        report_verified(v, now_ms);
        log_manager_set_verifying(v->m->logs, !is_complete);
        metric_add(&passes, is_complete);
        loop_timer_arm(v->pass_timer, MAX(pause_ms, debt_ms(v)) + 1, 0);
}

static int on_pass(struct loop *l, void *userdata)
{
        struct verifier *v = userdata;
        int64_t now_ms = loop_now_ms(l);
        struct partition *p;

        if (!v->pass.items && begin_pass(v, now_ms) < 0) {
                loop_timer_arm(v->pass_timer, EXTRA_PASS_MS, 0);
                return 0;
        }
        p = partition_in_hand(v);
        if (!p) {
                end_pass(v, now_ms);
                return 0;
        }
        if (!continue_partition(v, p)) {
                v->n_unreported += atomic_exchange(&p->unverified, false);
                v->n_done++;
                v->end_offset = -1;
        }
        if (now_ms - v->reported_ms >= REPORT_MS)
                report_verified(v, now_ms);
        loop_timer_arm(v->pass_timer, debt_ms(v), 0);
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
                log_manager_set_verifying(v->m->logs, true);
                pthread_rwlock_rdlock(&v->m->map_lock);
                map_for_each (struct partition, p, v->m->partitions)
                        atomic_store(&p->unverified, true);
                pthread_rwlock_unlock(&v->m->map_lock);
                v->regular_due_ms = clock_mono_ms() + delay_ms;
                delay_ms = 0;
        }
        loop_timer_arm(v->pass_timer, delay_ms, 0);
}

struct verifier *verifier_free(struct verifier *v)
{
        if (!v)
                return NULL;
        (void)loop_timer_remove(v->pass_timer);
        replica_snapshot_free(&v->pass);
        buf_done(&v->data);
        free(v);
        return NULL;
}
