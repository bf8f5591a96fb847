/* Responds to the review of a ZooKeeper pod's eviction or deletion: it makes the requests that
 * zookeeper_turn_core.h asks for. On the loop's thread only. */
#pragma once

#include "drain/sidecar_config.h"
#include "http/http_server.h"
#include "kube/gate_core.h"

struct zookeeper_gate;

/* @config must outlive it. -EINVAL outside a pod, with a message in *ret_error (the caller's); -ENOMEM. */
int zookeeper_gate_new(struct loop *loop, const struct sidecar_config *config, struct zookeeper_gate **ret,
                       char **ret_error) must_check;
/* Rejects the reviews that are still open. */
struct zookeeper_gate *zookeeper_gate_free(struct zookeeper_gate *g);
/* Takes over @r and returns true if @review stops a pod of gate.zookeeper. */
bool zookeeper_gate_serve(struct zookeeper_gate *g, struct http_request *r, const struct gate_review *review);
