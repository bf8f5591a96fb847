/* Passes topic and broker settings from the mirror to the replicas. Control loop. */
#pragma once

#include "server/server_internal.h"

int server_start_configs(struct server *s) must_check;
/* The log settings of a topic if neither it nor ZooKeeper has any. Any thread. */
void server_log_defaults(const struct broker_config *c, struct log_config *ret);
/* What the file alone says. Its min_isr may be REPLICATION_UNSET. */
struct replication_settings server_file_replication(const struct broker_config *c);
