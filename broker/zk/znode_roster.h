/* /stepdown/roster: the controller's roster, for its successor and for tools that place replicas themselves.
 * Pure; the rules of znode.h hold.
 *
 *   {"version":1,"controller_epoch":7,"min_insync_replicas":2,
 *    "brokers":[{"broker":1,"rack":"a","presence":"offline","age_ms":1500,"spare":false}]}
 *
 * "age_ms" is as of the write, so that no broker's clock is compared with another's. @written_ms is the time
 * of the write by the caller's clock. */
#pragma once

#include "base/buf.h"
#include "base/roster_core.h"

#define ZNODE_ROSTER "/stepdown/roster"

struct znode_roster {
        int32_t controller_epoch;
        int32_t min_isr;      /* the controller's default for topics, or REPLICATION_UNSET */
        struct roster roster; /* release a decoded one with roster_done() */
};

int znode_roster_encode(const struct znode_roster *z, int64_t written_ms, struct buf *out) must_check;
int znode_roster_decode(const char *s, size_t len, int64_t written_ms, struct znode_roster *ret) must_check;

struct znode_config;
/* The min.insync.replicas that placement must meet for a topic with @config. */
int32_t znode_roster_min_isr(const struct znode_config *config, int32_t fallback);
/* default.replication.factor: @own, or if that is REPLICATION_UNSET, any value in ZNODE_REMEMBERED. */
int32_t znode_roster_factor(const struct znode_config *remembered, int32_t own);
