/* What others ask the sidecar over HTTP (L7, L11): is it alive, is the broker ready, how does the drain
 * stand.
 *
 *   GET /livez    200 as long as the sidecar's loop turns; says nothing about the broker
 *   GET /readyz   200 when the broker is registered, in sync and not fenced, by its own word of this moment;
 * 503 with the reason otherwise, and when it does not answer: unknown is not ready GET /status   the drain:
 * the JSON object `status` of the control socket; ?format=text: lines for people GET /metrics  Prometheus'
 * text format
 *
 *   GET /protection  the last examination: 200 if stops are protected, otherwise 503
 *   GET /            the status page, with the routes of monitor/monitor.h
 *
 * On the loop's thread only. */
#pragma once

#include "base/loop.h"
#include "drain/drain_run.h"
#include "drain/sidecar_config.h"
#include "protection.h"

struct probes;

/* Are the files of its configuration what they should be? -errno, and a sentence in *ret_error (the
 * caller's). */
int probes_check(const struct sidecar_config *config, char **ret_error) must_check;
/* @run and @protection must outlive it. -errno, and a sentence in *ret_error (the caller's). */
int probes_new(struct loop *loop, const struct sidecar_config *config, struct drain_run *run,
               struct protection *protection, struct probes **ret, char **ret_error) must_check;
struct probes *probes_free(struct probes *p); /* answers who waits with 503 */
DEFINE_FREEP(struct probes, probes_free)
int probes_identify(struct probes *p, const struct http_identity *who) must_check; /* to the broker */
int probes_reload(struct probes *p, char **ret_error) must_check;                  /* certificate and key */
void probes_renew(struct probes *p); /* the same, if their files have changed */
