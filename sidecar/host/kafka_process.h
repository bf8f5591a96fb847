/* The Apache Kafka nodes that run on this host, from /proc. Any thread.
 *
 * A process is the object of server_command_parse() with "pid", "uid", "gid", "cwd" (empty if it cannot be
 * read) and "unit" (empty outside a systemd service). */
#pragma once

#include <jansson.h>

#include "base/reason.h"

/* An array, without the processes of containers. NULL: out of memory. */
json_t *kafka_processes(void);
/* The node that @unit runs, borrowed from @processes; NULL if none does. */
json_t *kafka_process_of(const json_t *processes, const json_t *unit);
/* Its environment, as an object of strings. NULL if it cannot be read. */
json_t *kafka_process_environment(const json_t *process);
/* Its server.properties, with its --override arguments applied. -errno. */
int kafka_process_settings(const json_t *process, json_t **ret, struct reason *why) must_check;
