/* The old leader's side of a planned leader change. Pure; the caller holds the partition's lock.
 *
 * Records written with acks=0 or acks=1 are "unprotected": the ISR need not have them when their producer
 * forgets them. The controller names a successor and polls until that replica has all of them.
 *
 *            first poll                a poll finds the successor at the mark
 *   NONE ----------------> CATCHING_UP --------------------------------------> SEALED
 *     ^                       |   ^------------- the seal expires ---------------'|
 *     '-----------------------'------- cancelled, or another broker leads --------'
 *
 * While catching up, unprotected writes are appended and acknowledged once the successor has them, which
 * slows their producers to its pace. While sealed they are rejected, so the mark is the last of them. Writes
 * with acks=all continue throughout.
 *
 * Invariant: once a poll has returned `ready`, and until the next poll names another successor or none, the
 * successor has every record that was acknowledged with acks=1. */
#pragma once

#include "replica/leader_core.h"

/* Covers two polls and a ZooKeeper write. It bounds the pause if the controller fails meanwhile. On a busy
 * link, a seal also lasts for as long as the successor needed to reach the previous mark. */
#define TRANSFER_SEAL_MS 500

enum transfer_state { TRANSFER_NONE, TRANSFER_CATCHING_UP, TRANSFER_SEALED };

struct transfer {
        bool active;
        int32_t successor;
        /* The offset behind the last unprotected record. A transfer can afford to wait for every inherited
         * record, so unlike struct leader it does not rely on what the previous leader has told. */
        int64_t unprotected_end;
        int64_t mark; /* what the successor must reach; at most unprotected_end */
        int64_t marked_ms, sealed_until_ms;
};

struct transfer_progress {
        bool ready;
        int64_t missing; /* an upper bound of the unprotected records that the successor lacks */
};

/* Leadership begins with a log that ends at @leo. Any record in it may be unprotected. */
void transfer_begin_term(struct transfer *t, int64_t leo);
void transfer_on_unprotected_append(struct transfer *t, int64_t end_offset);
struct transfer_progress transfer_poll(struct transfer *t, const struct leader *l, int32_t successor,
                                       int64_t now_ms);
void transfer_cancel(struct transfer *t);

enum transfer_state transfer_state(const struct transfer *t, int64_t now_ms);
/* Whether an unprotected write that ends at @end_offset may be acknowledged. */
bool transfer_may_ack(const struct transfer *t, const struct leader *l, int64_t end_offset);

#define SUCCESSOR_UNKNOWN   (-1) /* any member of the ISR may lead next */
#define SUCCESSOR_ANNOUNCED (-2) /* the controller has not named the next leader again */
/* An upper bound of the unprotected records that are lost if leadership passes to @successor now. */
int64_t transfer_abandoned(const struct transfer *t, const struct leader *l, int32_t successor);
