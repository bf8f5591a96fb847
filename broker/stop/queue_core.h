/* The order in which waiting stops get the drain slot, and how long that will take. Pure; any thread.
 *
 * Stepdown's controller and the Kafka driver each store their waiters, and both decide here. A free slot
 * opens to one waiter after another, in the order of their arrival. A waiter that has vanished, or whose own
 * stop is unsafe, therefore delays the others by seconds and never blocks them. No safety depends on the
 * order. */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "stop/terms.h"

#define QUEUE_FIRST_MS    15000 /* a free slot is reserved for the first waiter for this long */
#define QUEUE_NEXT_MS     2000  /* after that, the slot opens to one more waiter at this interval */
#define QUEUE_URGENT_MS   30000 /* a stop with no more time than this does not wait for its turn */
#define QUEUE_OVERTAKE_MS 600000
#define QUEUE_SAMPLES     9
#define QUEUE_UNKNOWN     (-1)

/* Whether a stop must leave a slot that has been free for @free_ms to the @ahead waiters before it. @left_ms:
 * until its deadline; 0: it has none. */
bool queue_must_yield(int32_t ahead, int64_t free_ms, enum at_limit at_limit, int64_t left_ms);
/* Whether a stop arrived too long after the first waiter to pass it by joining the holders of its rack. */
bool queue_overtakes(int64_t arrived_ms, int64_t first_arrived_ms);

struct queue_facts {
        int32_t length, position; /* position: from 1; 0: the broker is not waiting */
        int32_t nodes;            /* online */
        bool held, all_stopping;
        int64_t held_ms; /* how long the latest holder has had the slot */
        int64_t turns_ms[QUEUE_SAMPLES];
        int32_t n_turns;
};

/* The member `queue` of documents and records. Zeroed, it says that no queue was reported. */
struct queue_report {
        bool known;
        bool all_stopping; /* SHUTDOWN_POSSIBLE */
        int32_t length, position, nodes;
        /* The time of one restart, the time until this broker's turn, and the time until the last waiter is
         * back. They assume one holder at a time, and are QUEUE_UNKNOWN until a restart has been measured. */
        int64_t turn_ms, wait_ms, total_ms;
};

/* Adds a completed restart. Add the newest first: only QUEUE_SAMPLES count. */
void queue_add_turn(struct queue_facts *facts, int64_t granted_ms, int64_t back_ms);
struct queue_report queue_forecast(struct queue_facts facts);
/* JSON null unless the report is known; NULL if out of memory. */
json_t *queue_to_json(const struct queue_report *report);
/* The report is known only if @object is valid. */
struct queue_report queue_from_json(const json_t *object);
