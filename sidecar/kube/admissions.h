/* Performs the actions of admission_core.h for each review, and reports the outcome to
 * the API server and the log; the stand-alone gate also to the metrics and the pod's Events. On the loop's
 * thread only. */
#pragma once

#include "drain/sidecar_config.h"
#include "http/http_server.h"
#include "kube/gate_core.h"

struct admissions;

/* @config must outlive it. -errno, perhaps with a message in *ret_error (the caller's). */
int admissions_new(struct loop *loop, const struct sidecar_config *config, struct admissions **ret,
                   char **ret_error) must_check;
/* Rejects the waiting requests, so free it before their server. */
struct admissions *admissions_free(struct admissions *s);
DEFINE_FREEP(struct admissions, admissions_free)

/* Sets the credentials for the admin API. -ENOMEM. */
int admissions_identify(struct admissions *s, const struct http_identity *who) must_check;
/* Responds to @r within ten seconds. */
void admissions_serve(struct admissions *s, struct http_request *r, const struct gate_review *review);
/* The process is about to exit. An interrupted request would count as a failure of the webhook, so from now
 * on the gate rejects every request that needs Kafka, and its client retries at another replica. */
void admissions_stop(struct admissions *s);
