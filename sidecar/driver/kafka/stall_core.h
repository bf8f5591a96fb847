/* The evidence that waiting cannot help a stop, for the exits of stop/causes.h. Pure.
 *
 * All of it is what Kafka itself reports. A failed login or a closed port says something about Stepdown's
 * configuration, which may be wrong on every host, so it opens no exit. stop_facts_core.c requires the
 * evidence to last. */
#pragma once

#include "driver/kafka/view_core.h"

/* Broker @id responds, but is cut off from the controller and from every other broker, which could spare it.
 */
bool stall_is_isolated(const struct kafka_view *v, int32_t id);
/* The stop of @id waits only for its own followers, and the fault is not theirs. */
bool stall_is_not_serving(const struct kafka_view *v, int32_t id);
/* The stop of @id waits only for brokers that need a restart, and each of their stops waits in turn.
 * @waiting: the @n_waiting brokers that have requested one. It needs min_isr of all under-replicated topics.
 */
bool stall_is_cycle(struct kafka_view *v, int32_t id, const int32_t *waiting, int32_t n_waiting);

/* Whether the committed records of @p survive the stop of @id only if Kafka knows another replica that has
 * them. */
bool stall_needs_successor(const struct kafka_view *v, const struct kafka_partition *p, int32_t id,
                           bool keeps_disk);
/* Whether the stop of @id could lose committed records. @has_successors: see struct step. */
bool stall_risks_records(const struct kafka_view *v, int32_t id, bool has_successors, bool keeps_disk);

/* Counts the nodes other than @id that are behind, and above all those that are down. A stop raises it until
 * its node is back in sync. */
int32_t stall_measure_absence(const struct kafka_view *v, int32_t id);
/* Without the slot, the nodes take turns by the clock. Whether @id may begin its stop at @time_ms. */
bool stall_has_turn(const struct kafka_view *v, int32_t id, int64_t time_ms);
