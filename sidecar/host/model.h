/* The processes of this host, from /proc: the facts behind host/model_core.h. `stepdown protect`, the stop
 * hook and the doctor all use them. Any thread. */
#pragma once

#include "base/reason.h"
#include "host/model_core.h"

#define KAFKA_CLUSTER_ID_SIZE 64

/* An array of all visible processes but the caller and kernel threads. It opens no file that they name, so
 * root may call it. NULL: out of memory. */
json_t *host_processes(void);
/* A Kafka process's environment, as an object of strings. NULL if it cannot be read. */
json_t *kafka_process_environment(const json_t *process);
/* Its server.properties, with its --override arguments applied. Root must become the process's user first.
 * -errno. */
int kafka_process_settings(const json_t *process, json_t **ret, struct reason *why) must_check;
/* The cluster ID in the log directories of its expanded @settings; empty if none has one. Root must become
 * the process's user first. */
void kafka_process_cluster(const json_t *process, const json_t *settings, char ret[KAFKA_CLUSTER_ID_SIZE]);
/* Replaces whatever is not a character of a cluster ID, so that root may write the untrusted @id to a unit.
 */
void kafka_cluster_id_clean(char id[KAFKA_CLUSTER_ID_SIZE]);
