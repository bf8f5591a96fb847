/* The stops that one replica of the stand-alone gate has rejected, and that have not happened yet. Pure.
 *
 * A rejection is no delay: its caller may retry in five seconds, in 16 minutes or never. So the gate judges
 * each of these stops again by itself. That times the evidence for an exit, and finds a stop that has become
 * safe although nobody repeats it. Replicas share nothing of this, and a new one starts without it. All times
 * are monotonic. */
#pragma once

#include "kube/gate_core.h"
#include "kube/pod_exit_core.h"

#define WAITS_MAX       256
#define WAITS_REVIEW_MS 10000 /* between two judgements of a stop that nobody repeats */

/* What a caller does after a rejection. */
enum caller {
        CALLER_RETRIES,   /* within seconds, or else a person has given up */
        CALLER_BACKS_OFF, /* a controller or an operator that deletes pods */
        CALLER_GIVES_UP,  /* the taint manager */
};

struct pod_wait {
        struct gate_review review; /* the last rejected request, with the pod's UID */
        char node[GATE_NAME_MAX];  /* of Kubernetes */
        char evictor[DRAIN_TEXT_MAX];
        struct progress best;
        int64_t since_ms, until_ms, judged_ms, progress_ms;
        int64_t evicting_since_ms, evicted_ms; /* the evictor's first and last attempt; 0: none */
        int64_t safe_since_ms;                 /* 0: it would be rejected */
        struct exit_watch watch;               /* while Kafka gives no ruling */
        enum caller caller;                    /* the one that takes longest to retry */
        bool reminded;                         /* an Event has reported that nobody retries */
};

/* Zero it. */
struct waits {
        struct pod_wait items[WAITS_MAX];
        size_t n;
};

/* NULL if the pod has none. The functions that add or remove a wait invalidate the result. */
struct pod_wait *waits_find(const struct waits *w, const char *pod_uid);
/* Records a rejection of @review for @pod. NULL if the table is full. */
struct pod_wait *waits_note_rejection(struct waits *w, const struct gate_review *review,
                                      const struct pod *pod, enum caller caller, int64_t now_ms);
/* The pod stops, or is gone. */
void waits_remove(struct waits *w, const char *pod_uid);
/* Forgets the stops whose callers have given up. */
void waits_expire(struct waits *w, int64_t now_ms);
/* Whether an eviction from the Kubernetes node @node is being retried, apart from that of @except_uid. */
bool waits_drain_node(const struct waits *w, const char *node, const char *except_uid, int64_t now_ms);

void pod_wait_note_verdict(struct pod_wait *p, bool is_safe, const struct progress *seen, int64_t now_ms);
/* Whether @user has been evicting the pod for so long that its deletion is the end of a platform's patience.
 */
bool pod_wait_has_exhausted(const struct pod_wait *p, const char *user, int64_t now_ms);
/* How long the stop has been unsafe without any progress ahead of it. */
int64_t pod_wait_blocked_ms(const struct pod_wait *p, int64_t now_ms);
/* How long a controller's deletion has been safe without being repeated. */
int64_t pod_wait_unretried_ms(const struct pod_wait *p, int64_t now_ms);
