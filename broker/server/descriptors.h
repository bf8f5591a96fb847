/* Applies the descriptor budget (descriptors_core.h) to this process. */
#pragma once

#include "config/config.h"
#include "server/descriptors_core.h"

/* Divides the limit of open files and warns if max.connections does not fit. Once, before any listener opens.
 * The result is valid until the process exits. */
const struct descriptor_shares *descriptors_budget(const struct broker_config *c, int network_threads,
                                                   bool tls);
/* [any thread] Closes segments to make room for @connections, or lets the logs open more again. */
void descriptors_note_connections(int connections);
