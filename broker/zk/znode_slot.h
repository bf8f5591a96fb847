/* /stepdown/drain_slot: who may be stopped now (D3). Pure; the rules of znode.h hold here too.
 *
 *   {"version":1,"cluster_stop":false,
 *    "holders":[{"broker":1,"epoch":42,"drain_id":"…","state":"draining","since_ms":…,"expires_ms":…,
 *                "deadline_ms":…,"leaders":7,"asked_ago_ms":…,"reason":"…","requested_by":"…"}],
 *    "waiting":[{"broker":2,"epoch":43,"since_ms":…,"asked_ago_ms":…}],
 *    "ended":[{"drain_id":"…","broker":3,"epoch":41,"how":"returned","at_ms":…,"note":"…"}]}
 *
 * Holders and waiters also have "intent", unless it is "stop". "leadership_due" lists broker IDs; without it,
 * every broker in "holders" and "ended" is taken as due.
 *
 * A holder has "rack" if others of that rack may join it, and "concurrent" if it has joined others after a
 * check of all of them. Its "host" is the advertised address by which the other brokers of a host recognize
 * it while it is down. It has "forced_moves" and "records_at_risk" once a move was forced.
 *
 * A holder that went down while it was draining has "suspended". A shutdown has "shutdown_epoch", and earlier
 * holders have "before_shutdown". A stored slot may lack any of these members.
 *
 * A holder with "may_decline" has a "deadline_ms" that is STOP_WITHDRAWAL_MS late.
 *
 * "failures" is omitted if empty: [{"broker":2,"count":1,"at_ms":…,"delays_return":true}].
 *
 * Valid is an object of version 1 whose texts fit; what is missing is empty. The znode is persistent and
 * written whole, in a multi with the check of /controller_epoch and its own version. Times are wall clock,
 * for people. Nobody counts with them: `asked_ago_ms` is an age at the time of the write, which together with
 * the Stat's mtime (ZooKeeper's clock) tells a later controller how long ago somebody asked, whatever its own
 * clock says. */
#pragma once

#include "base/buf.h"
#include "stop/terms.h"
#include "base/util.h"

#define ZNODE_STEPDOWN          "/stepdown"
#define ZNODE_SLOT              "/stepdown/drain_slot"
#define ZNODE_DEMOTIONS         "/stepdown/demotions"
#define ZNODE_SLOT_TEXT_SIZE    256 /* drain id, reason, requested_by, note: with the NUL */
#define ZNODE_SLOT_MAX_HOLDERS  256
#define ZNODE_SLOT_MAX_WAITING  256
#define ZNODE_SLOT_MAX_ENDED    64
#define ZNODE_SLOT_MAX_DUE      1024
#define ZNODE_SLOT_MAX_FAILURES 256

enum slot_state {
        SLOT_DRAINING,  /* its broker is up, in the life that asked, and masked */
        SLOT_DOWN,      /* its broker is gone: stopped, or dead */
        SLOT_RETURNING, /* its broker is back, or the drain was undone: it does not serve yet */
        N_SLOT_STATES,
};
const char *slot_state_name(enum slot_state s);

struct slot_holder {
        int32_t broker;
        int64_t epoch;
        char drain_id[ZNODE_SLOT_TEXT_SIZE], reason[ZNODE_SLOT_TEXT_SIZE], requested_by[ZNODE_SLOT_TEXT_SIZE];
        char rack[ZNODE_SLOT_TEXT_SIZE], host[ZNODE_SLOT_TEXT_SIZE];
        bool concurrent;
        bool before_shutdown; /* its drain was granted before a shutdown, and outlasts it */
        bool suspended;       /* SLOT_DOWN: its drain resumes if the same process registers again */
        enum slot_state state;
        struct stop_terms terms; /* the znode keeps the intent, the lease, and the deadline with its effect */
        int64_t since_ms, expires_ms;
        int32_t leaders; /* with RF > 1, when the drain began */
        int64_t asked_ago_ms;
        int64_t forced_moves, records_at_risk; /* of this drain; -1 records: unknown */
        /* Not in the znode; the controller's own clock. */
        int64_t until_ms; /* the lease */
        int64_t asked_ms; /* when it asked */
        int32_t missing;  /* ISRs that it is not in, the fewest so far; -1: never counted */
        /* While it returns: since when it has responded and been in sync (0: it is not), and the last
         * struct return_progress. */
        int64_t synced_ms, settle_left_ms;
        int32_t waits_for, leaders_owed;
        bool undone; /* it returns without a restart */
};

struct slot_waiter {
        int32_t broker;
        int64_t epoch;
        int64_t since_ms, asked_ago_ms;
        enum stop_intent intent;
        /* Not in the znode. */
        int64_t asked_ms, last_ms;
        char drain_id[ZNODE_SLOT_TEXT_SIZE]; /* it asked with last */
};

enum slot_end { SLOT_END_RETURNED, SLOT_END_UNDONE, SLOT_END_EXPIRED, SLOT_END_REPLACED, N_SLOT_ENDS };
const char *slot_end_name(enum slot_end e);

struct slot_ended { /* a drain that is over: a late request with its id is stale */
        char drain_id[ZNODE_SLOT_TEXT_SIZE], note[ZNODE_SLOT_TEXT_SIZE];
        int32_t broker;
        int64_t epoch, at_ms;
        enum slot_end how;
};

struct slot_failure { /* controller/model/relapse_core.h */
        int32_t broker;
        int64_t count, at_ms;
        bool delays_return;
};

/* "broker 1 (epoch 42, draining since 2026-01-31T10:00:00Z, at most until …, drain id …)" */
#define SLOT_HOLDER_TEXT_SIZE 512
void slot_holder_text(const struct slot_holder *h, char out[SLOT_HOLDER_TEXT_SIZE]);

/* Of a shutdown of the whole cluster: see controller/model/shutdown_copy_core.h. The znode has "cluster_stop"
 * in every phase but the first, and "records_copied" only when it is proven. */
enum shutdown_phase {
        SHUTDOWN_OFF,
        SHUTDOWN_COPYING,
        SHUTDOWN_STORING,
        SHUTDOWN_PROVEN,
        SHUTDOWN_UNPROVEN,
        N_SHUTDOWN_PHASES
};

/* About 400 KB: for the heap. A new member belongs in znode_slot_copy() and znode_slot_clear() too. */
struct znode_slot {
        enum shutdown_phase shutdown;
        int64_t shutdown_epoch; /* no broker epoch was higher when it was declared; 0: not stored */
        size_t n_holders, n_waiting, n_ended;
        struct slot_holder holders[ZNODE_SLOT_MAX_HOLDERS];
        struct slot_waiter waiting[ZNODE_SLOT_MAX_WAITING];
        struct slot_ended ended[ZNODE_SLOT_MAX_ENDED]; /* oldest first */
        size_t n_due;
        int32_t due[ZNODE_SLOT_MAX_DUE]; /* brokers that await their leadership */
        size_t n_failures;
        struct slot_failure failures[ZNODE_SLOT_MAX_FAILURES]; /* oldest first */
        int64_t last_held_ms; /* not in the znode; the controller's own clock */
};

/* An empty slot, for free(); NULL without memory. Neither function touches the entries. */
struct znode_slot *znode_slot_new(void);
void znode_slot_clear(struct znode_slot *s);
/* Copies only the entries that are in use, because every poll of a drain takes a copy. */
void znode_slot_copy(struct znode_slot *to, const struct znode_slot *from);
/* Adds @broker to `due` unless it is there. A full list drops its oldest entry. */
void znode_slot_add_due(struct znode_slot *s, int32_t broker);
/* Returns false if @broker was not in `due`. */
bool znode_slot_remove_due(struct znode_slot *s, int32_t broker);

int znode_slot_encode(const struct znode_slot *s, struct buf *out) must_check;
/* Entries beyond the room there is are left out. Fills all of *ret. -EBADMSG, -ENOMEM. */
int znode_slot_decode(const char *s, size_t len, struct znode_slot *ret) must_check;
