/* Responds to the review of a scale-down: it queries the controller about each broker that would be removed,
 * and applies scale_core.h. On the loop's thread only. */
#pragma once

#include "drain/sidecar_config.h"
#include "http/http_server.h"
#include "kube/scale_core.h"

struct scale_gate;

/* @config must outlive it. -ENOMEM, -EINVAL. */
int scale_gate_new(struct loop *loop, const struct sidecar_config *config, struct scale_gate **ret)
        must_check;
/* Refuses the reviews that are still open. */
struct scale_gate *scale_gate_free(struct scale_gate *g);
int scale_gate_identify(struct scale_gate *g, const struct http_identity *who) must_check;
/* Takes over @r and returns true if @review removes brokers. */
bool scale_gate_serve(struct scale_gate *g, struct http_request *r, const struct gate_review *review);
