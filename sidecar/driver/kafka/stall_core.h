/* The evidence in a view that waiting cannot help a stop, and the facts that stop/exits_core.h judges it by.
 * Pure. */
#pragma once

#include "driver/kafka/view_core.h"

struct absence {
        int32_t down, behind;
};

/* Broker @id responds, but is cut off from the controller and from every other broker, which could spare it.
 */
bool stall_is_isolated(const struct kafka_view *v, int32_t id);
/* Whether this host's kernel reports every broker other than @id as unreachable. */
bool stall_has_no_route(const struct kafka_view *v, int32_t id);
/* The stop of @id waits only for brokers that need a restart, and each of their stops waits in turn.
 * @waiting: the @n_waiting brokers that have requested one. It needs min_isr of all under-replicated topics.
 */
bool stall_is_cycle(struct kafka_view *v, int32_t id, const int32_t *waiting, int32_t n_waiting);

/* The next two need min_isr of the broker's topics and of the under-replicated ones. */

/* Whether @id is in all of its ISRs, and all of its partitions accept writes. */
bool stall_is_sound(const struct kafka_view *v, int32_t id);
/* Whether a partition rejects writes that @id leads, or whose replica on @id is out of sync. */
bool stall_does_harm(const struct kafka_view *v, int32_t id);
/* Whether a broker with data or a voter, other than @id, has left or is about to. */
bool stall_follows_absentee(const struct kafka_view *v, int32_t id);

/* Whether @id is the only member of the ISR of a replicated partition with users' records. */
bool stall_is_only_copy(const struct kafka_view *v, const struct kafka_partition *p, int32_t id);
/* Whether the stop of @id could lose committed records. */
bool stall_risks_records(const struct kafka_view *v, int32_t id, bool keeps_disk);

/* Counts the nodes other than @id. A stop raises the result until its node is back in sync. */
struct absence stall_measure_absence(const struct kafka_view *v, int32_t id);
/* Like strcmp(). A node that is down outweighs any that are behind. */
int absence_compare(struct absence a, struct absence b);
/* Without the slot, the nodes take turns by the clock. Whether @id may begin its stop at @time_ms. */
bool stall_has_turn(const struct kafka_view *v, int32_t id, int64_t time_ms);
