/* A client.properties with which the sidecar connects as the broker does to its peers. Pure.
 *
 * It refers to secrets in server.properties instead of copying them, so that it follows their changes. */
#pragma once

#include "base/buf.h"
#include "host/server_core.h"

struct client_source {
        const struct server_node *node;
        json_t *settings;          /* of the node */
        const json_t *command;     /* from server_command_parse(), with "cwd" */
        const json_t *environment; /* of its process; NULL if it is unknown */
        const char *path;          /* of its server.properties, absolute */
};

/* Writes the file to @out, and a copy that hides secrets to @shown. Both stay empty for a plaintext listener.
 * -EINVAL with a reason; -ENOMEM. */
int client_derive(const struct client_source *from, struct buf *out, struct buf *shown, struct reason *why)
        must_check;

/* Whether those settings apply to the bootstrap list @servers, which is empty if it is derived too. */
bool client_fits_servers(const struct server_node *node, const char *servers);
