/* What a broker concludes when its connection to a leader breaks. Pure.
 *
 * The leader has probably crashed. A client that is sent to it now backs off for longer than the failover
 * takes, so the responses that would name it are held. This decides nothing about leadership, and a false
 * alarm only delays those responses. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define FAILOVER_HOLD_MS   500
#define FAILOVER_LISTED_MS 1000  /* so long, some responses still list the suspect among the brokers */
#define FAILOVER_ALARM_MS  60000 /* so long, an alarm that no departure confirms suppresses further ones */

/* Starts zeroed. */
struct failover {
        int32_t suspect_id;
        int64_t hold_until_ms, listed_until_ms, alarm_until_ms;
};

/* The connection to the live broker @id, which leads partitions, has broken. Returns whether it is the
 * suspect from now on. */
bool failover_note_break(struct failover *f, int32_t id, int64_t now_ms);
/* Broker @id responds again. */
void failover_note_recovery(struct failover *f, int32_t id);
/* The suspect leads nothing any more. */
void failover_note_replaced(struct failover *f);
/* The suspect, if there is one, is no longer live. */
void failover_note_departure(struct failover *f);
