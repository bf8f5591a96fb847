/* The shell of the drain core: performs its effects on a loop and feeds what came of them back.
 *
 * One object drains one broker, one drain after another. It knows the endpoints: those configured, those the
 * cluster names, and wherever a redirect led (L3). On its loop's thread only. */
#pragma once

#include <stdint.h>

#include "base/loop.h"
#include "drain/drain_status.h"
#include "drain/sidecar_config.h"

struct drain_run;

/* Something changed; @from: the state before. The run must not be freed inside. */
typedef void (*drain_run_fn)(struct drain_run *run, enum drain_phase from, void *userdata);

/* @config must outlive the run. -ENOMEM, -EINVAL. */
int drain_run_new(struct loop *loop, const struct sidecar_config *config, drain_run_fn on_change,
                  void *userdata, struct drain_run **ret) must_check;
struct drain_run *drain_run_free(struct drain_run *run);
DEFINE_FREEP(struct drain_run, drain_run_free)

/* For the calls from now on. -ENOMEM. */
int drain_run_identify(struct drain_run *run, const struct http_identity *who) must_check;
/* Another broker than the configured one: its own view is asked for where the cluster says it listens. */
void drain_run_set_broker(struct drain_run *run, int32_t broker);

/* Begin; when a drain is active already this joins it (D1), and may give it more time or force. -ENOMEM, -EIO
 * (no random id), -EBUSY: one is being undone, and soon no more. */
int drain_run_start(struct drain_run *run, const struct stop_request *request) must_check;
/* Of the last drain, with what other callers have added. */
const struct stop_request *drain_run_request(const struct drain_run *run);
/* The caller has been interrupted. Undoes the drain if that caller may withdraw. */
void drain_run_withdraw(struct drain_run *run);
/* The operator's decision that applies to the next stop. */
enum override_kind drain_run_override(const struct drain_run *run);
/* An undo that spares the broker's drain unless @requested_by has begun it, in this run or another. */
void drain_run_undo_own(struct drain_run *run, const char *requested_by);
void drain_run_undo(struct drain_run *run);        /* D2: give leadership back */
void drain_run_broker_gone(struct drain_run *run); /* its process has ended */
void drain_run_lost(struct drain_run *run);        /* an ended drain is kept by the controller no longer */
/* Ask the controller once, at each endpoint in turn, how the drain stands. @renew: as who drains under that
 * id, which renews the lease of the slot (NULL: as somebody else); it must live until the answer. @fn also
 * gets RESPONSE_NONE when a drain or an undo is asked for meanwhile. -EBUSY while a
 * query or a drain is active. */
int drain_run_query(struct drain_run *run, const char *renew, query_fn fn, void *userdata) must_check;
/* Sends @op for the run's broker to its first endpoint. Cancel the call before freeing the run. */
int drain_run_send(struct drain_run *run, enum driver_op op, query_fn fn, void *userdata, struct query **ret)
        must_check;
/* Learn the brokers' endpoints anew. */
void drain_run_refresh(struct drain_run *run);

/* As of now; valid until the next call on the run. */
const struct stop_status *drain_run_status(struct drain_run *run);
/* Base URL of the broker itself, as far as known. */
const char *drain_run_broker_base(const struct drain_run *run);
