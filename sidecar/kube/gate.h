/* The eviction gate: a validating webhook on pods/eviction, over TLS (L8).
 *
 *   POST /v1/evictions[/TOKEN]   an AdmissionReview; the answer is one
 *
 * A question about a broker's pod begins its drain, or renews it; the controller undoes the drain when nobody
 * has asked for gate.lease. So any sidecar may answer any question, and none of them has to remember it. On
 * the loop's thread only.
 *
 * With gate.selector it is the stand-alone gate of admissions.h instead, which also checks deletions:
 *
 *   POST /v1/admissions[/TOKEN] */
#pragma once

#include "base/loop.h"
#include "drain/sidecar_config.h"

struct gate;

/* Is what concerns the gate as it should be? -errno, and a sentence in *ret_error (the caller's). */
int gate_check(const struct sidecar_config *config, char **ret_error) must_check;
/* @config must outlive it. -errno, and a sentence in *ret_error (the caller's). */
int gate_new(struct loop *loop, const struct sidecar_config *config, struct gate **ret, char **ret_error)
        must_check;
struct gate *gate_free(struct gate *g);
DEFINE_FREEP(struct gate, gate_free)
int gate_identify(struct gate *g, const struct http_identity *who) must_check; /* to the controller */
int gate_reload(struct gate *g, char **ret_error) must_check;                  /* certificate and key */
void gate_stop(struct gate *g);  /* the process is about to exit */
void gate_renew(struct gate *g); /* the same, if their files have changed */
