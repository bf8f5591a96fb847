/* Shared by the handlers of the transaction APIs. */
#pragma once

#include "api/request.h"
#include "replica/txn_guard.h"
#include "txn/coordinator.h"

/* A request of @n_ops blank operations, with @r as its userdata. NULL: out of memory; @r has ended. */
struct txn_request *api_txn_request_new(struct api_request *r, enum txn_op_kind kind, int32_t n_ops,
                                        void (*done)(struct txn_request *q));

/* Whether the body of a Produce request names a transactional ID. */
bool api_produce_is_transactional(const struct wire_request_header *h, const uint8_t *body, size_t len);
/* Takes the guards of a transactional Produce, and passes them to @fn on this or the coordinator's thread. */
void api_guard_produce(struct api_request *r,
                       void (*fn)(struct api_request *r, const struct txn_guard *guards));
