/* The controller's side of a planned leader change: when it may be written. Pure.
 *
 * The controller announces the successor to the old leader, and polls until the leader reports that the
 * successor has every record written with acks=0 or acks=1 (replica/transfer_core.h).
 *
 *   MOVE_NONE --> MOVE_POLLING <--> MOVE_LAGGING
 *                      '----------> MOVE_READY          any --> MOVE_NONE: written, or no longer wanted
 *
 * If the successor is unverified since a crash, the move first spends a bounded time in MOVE_HELD.
 * It also waits there until the successor has just responded to the controller, and while the successor
 * cannot reach a leader that need not go.
 *
 * Time alone never replaces a leader. A deadline shortens only the wait for the successor, after the leader
 * has reported. A leader that stays silent keeps the partition until it loses its session or steps down.
 *
 * A move is kept in memory only. A new controller cancels it with its first LeaderAndIsr and begins again. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "stop/terms.h"

#define MOVE_UNKNOWN ((int64_t)-1)

enum move_state { MOVE_NONE, MOVE_HELD, MOVE_POLLING, MOVE_LAGGING, MOVE_READY };

struct move {
        enum move_state state;
        int32_t successor;
        int32_t leader_epoch; /* in which it was announced */
        int64_t since_ms; /* of the first announcement to this leader, for any successor; or of MOVE_HELD */
        int64_t due_ms;   /* when to call move_decide() again */
        int64_t missing;  /* records that the successor lacked at the last report, or MOVE_UNKNOWN */
        bool cut_off;     /* in MOVE_HELD: the successor cannot reach the leader */
        bool lacked_records; /* and it was behind when the announcement was withdrawn */
        bool counted;        /* its drain reports it as forced already */
};

struct move_facts {
        int32_t successor, leader_epoch;
        bool supported;         /* false: the leader is Apache Kafka */
        int64_t deadline_ms;    /* of the drain that wants the move; 0: none */
        enum at_limit at_limit; /* of that drain */
        bool signalled;         /* the leader has received SIGTERM */
        bool overruled;         /* an operator has forced that drain */
        bool sick;              /* the leader is replaced because its log is damaged or its disk is full */
        bool unverified;        /* the successor is, since a crash, and the leader is not */
        bool cut_off;           /* the successor reports that it cannot reach the leader */
        bool unheard;           /* the successor has not responded to the controller just now */
        int64_t now_ms;
};

enum move_action {
        MOVE_WRITE,
        MOVE_FORCE, /* write, although m->missing records are at risk */
        MOVE_POLL,  /* send LeaderAndIsr to the leader; do not write */
        MOVE_WAIT,
};

/* An election wants f->successor to replace a live leader. */
enum move_action move_decide(struct move *m, const struct move_facts *f);
/* The leader has failed, and @new_leader replaces it. Whether that forces a pending move, with m->missing
 * records at risk. @drains: the leader is being drained. */
bool move_is_cut_short(struct move *m, int32_t new_leader, bool drains);
/* The leader's response to a poll. false: it is outdated and was ignored. */
bool move_on_report(struct move *m, int32_t successor, int32_t leader_epoch, bool ready, int64_t missing,
                    int64_t now_ms);
/* Whether the leader is to know the successor. */
bool move_is_announced(const struct move *m);
/* Whether the successor has lagged for so long that another one should be tried. */
bool move_is_slow(const struct move *m, int64_t now_ms);
