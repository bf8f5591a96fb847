#include "kube/waits_core.h"

#include <assert.h>
#include <string.h>

#include "base/text.h"

#define MINUTE_MS   INT64_C(60000)
#define GAP_MS      (2 * MINUTE_MS)  /* between two attempts of one drain */
#define PATIENCE_MS (10 * MINUTE_MS) /* platforms evict for 15 minutes or more before they delete */

/* How long a stop counts as wanted after its last request. */
static int64_t lifetime_ms(enum caller caller)
{
        if (caller == CALLER_GIVES_UP)
                return 24 * 60 * MINUTE_MS;
        /* The StatefulSet controller backs off for up to 1,000 seconds. */
        return caller == CALLER_BACKS_OFF ? 20 * MINUTE_MS : 5 * MINUTE_MS;
}

struct pod_wait *waits_find(const struct waits *w, const char *pod_uid)
{
        for (size_t i = 0; w && i < w->n; i++)
                if (strcmp(w->items[i].review.pod_uid, pod_uid) == 0)
                        return (struct pod_wait *)&w->items[i];
        return NULL;
}

static void note_eviction(struct pod_wait *p, const char *user, int64_t now_ms)
{
        bool continues =
                p->evicted_ms != 0 && now_ms - p->evicted_ms <= GAP_MS && strcmp(p->evictor, user) == 0;

        if (!continues)
                p->evicting_since_ms = now_ms;
        text_copy(p->evictor, sizeof(p->evictor), user);
        p->evicted_ms = now_ms;
}

struct pod_wait *waits_note_rejection(struct waits *w, const struct gate_review *review,
                                      const struct pod *pod, enum caller caller, int64_t now_ms)
{
        struct pod_wait *p = waits_find(w, pod->uid);

        assert(now_ms > 0 && w->n <= WAITS_MAX);
        if (!p && w->n == WAITS_MAX)
                return NULL;
        if (!p) {
                p = &w->items[w->n++];
                *p = (struct pod_wait){.since_ms = now_ms, .progress_ms = now_ms};
        }
        p->review = *review;
        text_copy(p->review.pod_uid, sizeof(p->review.pod_uid), pod->uid);
        text_copy(p->node, sizeof(p->node), pod->node);
        p->caller = MAX(p->caller, caller);
        p->until_ms = MAX(p->until_ms, now_ms + lifetime_ms(caller));
        if (review->eviction)
                note_eviction(p, review->user, now_ms);
        return p;
}

void waits_remove(struct waits *w, const char *pod_uid)
{
        struct pod_wait *p = waits_find(w, pod_uid);

        if (p)
                *p = w->items[--w->n];
}

void waits_expire(struct waits *w, int64_t now_ms)
{
        for (size_t i = w->n; i > 0; i--)
                if (now_ms >= w->items[i - 1].until_ms)
                        w->items[i - 1] = w->items[--w->n];
}

bool waits_drain_node(const struct waits *w, const char *node, const char *except_uid, int64_t now_ms)
{
        for (size_t i = 0; w && i < w->n; i++) {
                const struct pod_wait *p = &w->items[i];
                bool is_evicted = p->evicted_ms != 0 && now_ms - p->evicted_ms <= GAP_MS;

                if (is_evicted && strcmp(p->node, node) == 0 && strcmp(p->review.pod_uid, except_uid) != 0)
                        return true;
        }
        return false;
}

void pod_wait_note_verdict(struct pod_wait *p, bool is_safe, const struct progress *seen, int64_t now_ms)
{
        /* After a stop has been safe for long, an obstacle is a new one. A shorter time proves nothing,
         * because the gate's own judgement does not try the slot, which a retry may still fail to get. */
        bool waits_anew = !is_safe && p->safe_since_ms != 0 && now_ms - p->safe_since_ms >= MINUTE_MS;

        if (waits_anew)
                p->best = (struct progress){0};
        if (progress_note(&p->best, seen) || waits_anew)
                p->progress_ms = now_ms;
        p->safe_since_ms = is_safe ? (p->safe_since_ms ?: now_ms) : 0;
        p->reminded &= is_safe;
}

bool pod_wait_has_exhausted(const struct pod_wait *p, const char *user, int64_t now_ms)
{
        if (!p || p->evicted_ms == 0 || strcmp(p->evictor, user) != 0)
                return false;
        return now_ms - p->evicted_ms <= GAP_MS && p->evicted_ms - p->evicting_since_ms >= PATIENCE_MS;
}

int64_t pod_wait_blocked_ms(const struct pod_wait *p, int64_t now_ms)
{
        return p->safe_since_ms == 0 ? now_ms - p->progress_ms : 0;
}

int64_t pod_wait_unretried_ms(const struct pod_wait *p, int64_t now_ms)
{
        return p->safe_since_ms != 0 && p->caller != CALLER_RETRIES ? now_ms - p->safe_since_ms : 0;
}
