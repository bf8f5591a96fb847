/* One model of the host: which JVM is a unit's, whether it is alive, who manages it, and which units a reboot
 * must stop after it. Pure.
 *
 * A process is an object with "pid", "parent", "uid", "gid", "name", "cwd" (empty if it cannot be read),
 * "contained" (it has a PID namespace of its own), "unit" (empty outside a systemd service) and "hooked"
 * (that unit has Stepdown's drop-in). A JVM also has the "kind" "kafka", "zookeeper" or "jvm", and Kafka's
 * has the members of server_command_parse(). Its user chooses the name and the kind, so they are untrusted.
 * With "unit_is_unknown", an empty "unit" proves nothing.
 * A caller that has read a node's files adds "is_broker" and "cluster" (its ID; empty if it is unknown).
 *
 * A unit is that of unit_load(). Results are borrowed from @processes. */
#pragma once

#include <jansson.h>

#include "base/reason.h"

/* The members that the command line @arguments gives. NULL if it is empty, as a zombie's is. */
json_t *host_process_parse(const json_t *arguments);
/* Whether it is a Kafka node whose paths are this host's, unlike those of a container. */
bool host_is_kafka(const json_t *process);
/* Such a node that @unit runs, or NULL. */
json_t *host_kafka_of(const json_t *processes, const json_t *unit);

/* Whether the list shows every user's processes, and the unit of every JVM. Otherwise nothing follows from
 * what it lacks. */
bool host_is_fully_visible(const json_t *processes);

enum liveness { LIVENESS_UNKNOWN, LIVENESS_ALIVE, LIVENESS_DEAD };

/* Whether the Kafka node of the service @name runs. *ret_pid is set if it is alive. */
enum liveness host_liveness(const json_t *processes, const char *name, int64_t *ret_pid);

/* 0 if the stops of @unit are the stops of its Kafka node. Otherwise -EINVAL, with the alternative in @fix.
 */
int host_check_manager(const json_t *processes, const json_t *unit, struct reason *why, struct reason *fix)
        must_check;
/* Whether a reboot is known to stop the node of @unit without waiting for the unit's stop commands. */
bool host_kafka_escapes(const json_t *processes, const json_t *unit);
/* Whether a stop command of @unit would signal another unit's node too. */
bool host_stop_hits_others(const json_t *processes, const json_t *unit);
/* The first ZooKeeper server from index *@at on that runs outside @unit, or NULL. It advances *@at. */
const json_t *host_next_zookeeper(const json_t *processes, const json_t *unit, size_t *at);
/* False only if the two nodes are known to belong to different clusters. */
bool host_may_share_cluster(const json_t *a, const json_t *b);
/* Whether @other is a dedicated controller that the broker @own needs until it has stopped. */
bool host_needs_controller(const json_t *own, const json_t *other);
/* Whether @other belongs to another cluster, whose drain slot a reboot must take after that of @own. */
bool host_cluster_stops_later(const json_t *own, const json_t *other);
