/* Every decision of the Kafka driver. Pure: (slot, view, request, now) -> (next record, action, reply).
 *
 * A step is one attempt at one request. The caller repeats step_next(), performs the action that it returns,
 * and reports the outcome with step_done(), until the action is STEP_REPLY or STEP_RETRY. No action runs
 * twice in a step. For a write, `slot` is the next record. If another record lands first, the caller discards
 * the step and starts a new one.
 *
 * A step keeps nothing of the slot or the cluster, so any client can continue the work of another, for any
 * node. These rules make a verdict true:
 *
 *   - The slot is read before the view, so a write succeeds only if the slot has not changed since then.
 *   - A grant ends the step, so a verdict rests on a view that is newer than the grant.
 *   - A verdict rests on log ends from its own step.
 *   - A verdict is written to the slot before it is reported.
 *   - Only brokers' clocks end a lease or a cluster shutdown.
 *
 * The life of a holder of the slot, which any client that may write records:
 *
 *   held --(seen down, or its host reports a restart)--> left --(it serves again)--> released
 *   held --(its stop becomes unsafe before the verdict)--> released
 *   held, left --(undo, --force of another node, lease expiry)--> released */
#pragma once

#include "stop/queue_core.h"
#include "stop/return_core.h"
#include "stop/ruling_core.h"
#include "driver/kafka/followers_core.h"
#include "driver/kafka/stall_core.h"

/* How long original replica orders are still enforced after a demotion. Kafka does not fence a reordering, so
 * a stalled client can send an outdated one. */
#define STEP_LINGER_MS   120000
#define STEP_REGROW_MS   600000 /* how long a voter that was removed from the quorum is expected back */
#define STEP_PRESENCE_MS 600000 /* how often a sidecar records that it runs */
#define STEP_WATCHED     16     /* nodes whose silence one client can time concurrently, as a gate does */

enum step_action {
        STEP_REPLY, /* `reply` is final */
        STEP_RETRY, /* start a new step */

        STEP_READ,    /* set `access`, `slot` and `slot_end`, and list the brokers in the view */
        STEP_VIEW,    /* fill the view, `port_is_closed`, and `in_sync` of every holder that has left */
        STEP_VERIFY,  /* test the settings of the slot's topic */
        STEP_CREATE,  /* create the slot's topic */
        STEP_REPAIR,  /* reassign the slot's topic to `slot_replicas` */
        STEP_ASSESS,  /* fill `own`, `may_elect_others` and the settings; clear a silent node's `contact` */
        STEP_CONFIRM, /* clear `contact` and `caught_up` of nodes that give no new sign of life */
        STEP_COMPARE, /* set `behind` and `logs_rest` */
        STEP_MAY_ALTER,
        STEP_REASSIGNMENTS,   /* add them to the view */
        STEP_APPLY_DRAIN,     /* apply `batch` */
        STEP_REREAD,          /* like STEP_READ */
        STEP_REVERT,          /* write the previous orders of `batch` */
        STEP_PROBE,           /* set `led` and `successors_serve` */
        STEP_READ_ORDERS,     /* set `saved`, and add the reassignments to the view */
        STEP_MAY_RESTORE,     /* fails if `batch` would put a replica first that is behind */
        STEP_RESTORE,         /* apply `batch` backward */
        STEP_RESTORE_REST,    /* the same */
        STEP_ELECT,           /* hold the elections of `batch` */
        STEP_APPLY_DEMOTIONS, /* apply `batch`, for the demoted brokers */

        /* Append `slot` with `not_before_ms`, and call step_learn_time(). */
        STEP_WRITE_TIME,
        STEP_WRITE_SHUTDOWN,
        STEP_WRITE_SETTLED,
        STEP_WRITE_RESTORED,
        STEP_WRITE_RELEASE,
        STEP_WRITE_STOP,
        STEP_WRITE_GRANT,
        STEP_WRITE_ORDERS, /* with the orders of `batch` */
        STEP_WRITE_RENEWAL,
        STEP_WRITE_DEMOTIONS,
        STEP_WRITE_ORIGINALS,
        STEP_WRITE_PLACE, /* in the queue; `reply` follows, even if it fails */
        STEP_WRITE_FINAL, /* `reply` follows */
        N_STEP_ACTIONS
};

enum step_outcome {
        STEP_NOT_DONE,
        STEP_OK,
        STEP_FAILED, /* a retry may succeed */
        STEP_DENIED, /* an operator must change a right or a setting first */
};

enum slot_access {
        SLOT_UNAVAILABLE, /* for now */
        SLOT_UNUSABLE,    /* until an operator acts */
        SLOT_ABSENT,
        SLOT_READ,
};

/* How old the partitions in a view may be; see pace_core.h. */
enum view_need {
        VIEW_FRESH,   /* read during this step */
        VIEW_RECENT,  /* for the few clients that the next stop depends on */
        VIEW_RELAXED, /* for all others */
};

enum step_reply_kind {
        REPLY_STATE,  /* `state`, and `ruling` with a verdict */
        REPLY_WAIT,   /* `ruling` */
        REPLY_REJECT, /* `ruling`: the client's deadline policy decides now */
        REPLY_ERROR,  /* the error of action `failed` */
        REPLY_NO_SLOT,
        REPLY_NO_CONTROLLER,
        REPLY_UNKNOWN_NODE,
        REPLY_NEEDS_ID,
        REPLY_UNDONE,
        REPLY_STALE,
        REPLY_DONE,     /* `pending` */
        REPLY_DEMOTION, /* `pending` */
        REPLY_DEMOTIONS_FULL,
        REPLY_ORIGINALS_FULL,
        REPLY_REPORT, /* a query has what it needs */
};

struct step_reply {
        enum step_reply_kind kind;
        enum controller_drain_state state;
        struct ruling ruling;
        enum step_action failed;
        bool pending;
};

/* The cluster shutdown that a client knows of. It is in effect for WAIT_OVERRIDE_MS. */
struct known_shutdown {
        enum shutdown_source {
                DECLARED_NONE,
                DECLARED_LOCAL, /* on this host, while the slot was unwritable; any successful write ends it
                                 */
                DECLARED_RECORDED, /* in the slot, when that was last read */
        } source;
        int64_t began_ms;  /* by the client's monotonic clock */
        int64_t record_ms; /* of DECLARED_RECORDED, by a broker's clock */
        /* The last drain whose declaration was recorded. It outlasts the shutdown, so that this drain notices
         * an undo. */
        char drain_id[DRAIN_TEXT_MAX];
};

/* One client's settings, and what it remembers between requests. Its times are monotonic. */
struct step_client {
        int64_t lease_ms;
        struct wait_budgets budgets;
        struct return_policy back; /* of the drains that it requests */
        int32_t max_holders;
        bool drain_on_stop;
        bool is_gate; /* the stand-alone one */
        char host[SLOT_HOST_SIZE];

        int64_t log_offset_ms; /* the slot leader's clock minus the monotonic one */
        int64_t log_offset_until_ms;
        struct known_shutdown shutdown;
        int64_t node_started_ms;         /* when it last tried to record its node's start; 0: never */
        int64_t repair_after_ms;         /* of the slot's topic */
        int64_t force_waits_until_ms;    /* for the slot; 0 after each successful write */
        char noted_stop[DRAIN_TEXT_MAX]; /* the last drain recorded as a stop without a restart */
        struct step_voters {             /* voters_core.c */
                int32_t seen, before;    /* their last number, and that before it fell; 0: unknown */
                int64_t seen_ms, fell_ms;
                bool knows_record;
        } voters;
        struct node_evidence {
                int32_t node;
                int64_t used_ms; /* 0: the entry is free */
                struct evidence silent, behind, orphaned;
                struct exit_watch cure;
                char waited[DRAIN_TEXT_MAX]; /* its last drain that has waited for replicas */
                /* Since when the drain with that grant has found no successor to elect; 0: it has. */
                int64_t deferred_ms, deferred_grant_ms;
        } watched[STEP_WATCHED];
        struct step_slotless { /* what replaces the slot while its stop lacks it */
                struct exit_watch watch;
                int64_t turns_until_ms;                 /* until then, other nodes may stop by the clock */
                int64_t departed_ms;                    /* when one of them last did; 0: none has */
                struct absence absence, absence_before; /* the last one, and that before this stop */
        } slotless;
        struct step_progress { /* restored orders that are not recorded yet */
                int64_t from, last_grant_ms;
                int32_t done;
                bool valid, complete;
        } restored;
};

/* Zero it, and set the first group. */
struct step {
        const struct driver_request *request;
        struct step_client *client;
        int32_t broker;     /* the request's; -1: unknown, or none */
        int32_t own_node;   /* whose sidecar the client is; or -1 */
        const char *new_id; /* for a drain that has no ID */
        int64_t began_ms;   /* of the request */
        struct slot_state *slot;
        struct kafka_view *view;
        struct kafka_check *check;
        struct order_batch *batch;
        struct arena *arena;

        /* Set before each call: the monotonic clock, and the wall clock of this host. */
        int64_t now_ms, wall_ms;

        /* What the actions have found. */
        enum slot_access access;
        enum view_need view_age; /* the strictest need that the view satisfies */
        int64_t slot_end;
        bool slot_is_damaged;    /* no retry can read it */
        bool slot_is_forbidden;  /* this client may not read or write it, but others may */
        bool slot_lacks_replica; /* one is offline, and another broker may be able to replace it */
        struct kafka_tally own;  /* by the node itself */
        /* Only for a stall: a partition whose ISR has only this node also has an eligible leader replica. */
        bool may_elect_others;
        struct lags behind;      /* those of followers_of_stop() that are not caught up */
        bool logs_rest;          /* no log of followers_own_logs() has grown meanwhile */
        int32_t deleted_leaders; /* see exposure_count_deleted() */
        bool port_is_closed;     /* see kafka_port_is_closed(); tested only if step_finds_unregistered() */
        int32_t led;
        bool successors_serve;
        struct replica_order *saved;
        int32_t n_saved;

        /* What the core has decided. */
        int64_t not_before_ms;
        struct step_reply reply;
        struct reason closed_exit; /* see exit_explain() */
        int32_t remaining;         /* the most leaders that any source reports */
        bool judged, restore_failed, originals_full;
        int32_t slot_replicas[ZNODE_MAX_REPLICAS], n_slot_replicas;

        enum step_outcome did[N_STEP_ACTIONS];
        bool prepared, holders_settled, judged_confirmed, batch_held;
        int64_t batch_grant_ms;
        struct step_progress restoring;
};

/* The next action, or -ENOMEM. */
int step_next(struct step *s) must_check;
void step_done(struct step *s, enum step_action action, enum step_outcome outcome);
/* A record, valid or void, was appended at @append_ms by the slot leader's clock. */
void step_learn_time(struct step *s, int64_t append_ms);

static inline bool step_is_write(enum step_action a)
{
        return a >= STEP_WRITE_TIME;
}

static inline bool step_knows_slot(const struct step *s)
{
        return s->access == SLOT_ABSENT || s->access == SLOT_READ;
}

/* --- for reports --- */

/* The time by a broker's clock, or 0 if none is known. */
int64_t step_cluster_time(const struct step *s);
/* Updates the client's belief in a cluster shutdown from the slot. */
void step_note_shutdown(struct step *s);
bool step_cluster_stops(const struct step *s);
bool step_holder_is_down(const struct step *s, const struct slot_drain *h);
/* What a holder still waits for. RETURN_DONE also if it has not restarted yet. */
struct return_progress step_return_of(const struct step *s, const struct slot_drain *h);
/* False if the drain is over, even if no client has recorded that yet. */
bool step_holds(const struct step *s, const struct slot_drain *h);
/* The drain of @broker that holds the slot and whose node has not gone down yet, or NULL. */
struct slot_drain *step_active_drain(const struct step *s, int32_t broker);
/* A holder that keeps @broker from taking the slot, or NULL. */
struct slot_drain *step_rival(const struct step *s, int32_t broker);
/* Whether @h is in the way of @broker unless their stops are safe together: it is neither its own drain nor
 * that of a partner or of a node whose host goes down with it. */
bool step_competes(const struct step *s, const struct slot_drain *h, int32_t broker);
/* Whether @broker may join @h, provided that their stops are safe together. */
bool step_may_join(const struct step *s, const struct slot_drain *h, int32_t broker);
enum leader_rank step_rank(const struct step *s, int32_t broker);
enum controller_drain_state step_state_of(const struct step *s, int32_t broker);
/* Fills `check` for the request's node, counting the other holders and the leaving nodes as gone. */
void step_judge(struct step *s);
/* What the step has found that bears on the stop of the request's node. A stop and a check both rule on it.
 * It also times the node's silence in the client's memory. */
struct stop_facts step_facts(struct step *s);
/* Whether the orders of a drain that has ended stay, because Kafka's rebalance would elect its broker while
 * it is behind. */
bool step_defers_restore(const struct step *s);
/* What STEP_COMPARE has found. Before that, the records are unknown. */
struct shortfall step_shortfall(const struct step *s);
/* Whether the reply may count the records at risk, for which `logs_rest` is worth a wait. */
bool step_may_count_records(const struct step *s);
/* Whether the view shows that this host stops a broker that runs but is not registered, and no earlier stop
 * explains that. */
bool step_finds_unregistered(const struct step *s);
/* Whether such a broker may also have acknowledged records that its successors lack. */
bool step_stops_unregistered(const struct step *s);
/* Whether Kafka has fenced the request's broker, provided that it had leaders in the previous view. */
bool step_shows_fencing(const struct step *s);
/* The evidence for an exit of @node that the client has timed. */
struct evidence step_exit_evidence(const struct step_client *c, int32_t node);
/* The queue as the request's node sees it. */
struct queue_report step_queue(const struct step *s);
