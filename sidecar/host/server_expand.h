/* Kafka's configuration providers, applied to the settings that identify a node. Any thread. It reads the
 * files that the settings name, so the caller must have no more rights than Kafka's user. */
#pragma once

#include "host/server_core.h"

/* A copy of @settings with the references replaced in the keys that server_node_derive() and server_node_id()
 * read, and in the inter-broker SASL mechanism. Secrets keep their references. @environment is Kafka's, or
 * NULL if it is unknown. Paths are relative to the "cwd" of @command.
 *
 * A value that cannot be resolved is an error only if the node cannot be derived without
 * it. -EINVAL with a reason. */
int server_settings_expand(const json_t *settings, const json_t *environment, const json_t *command,
                           json_t **ret, struct reason *why) must_check;
