/* When a restarted broker is back, so that it releases the drain slot. Pure. Stepdown's controller and the
 * driver for Apache Kafka both decide here.
 *
 * The broker must respond, be in sync, stay in sync for the settling time, and then lead its partitions
 * again. Leaders come last, so that clients do not move to a broker that falls behind again. */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum return_wait {
        RETURN_DONE,
        RETURN_RESPONSE,
        RETURN_CATCH_UP,
        RETURN_SETTLING,
        RETURN_LEADERS,
        N_RETURN_WAITS
};

struct return_policy {
        int64_t settle_ms;
        int64_t leaders_ms; /* the longest wait for leaders, after the settling time; 0: none */
};

struct return_facts {
        bool responds, in_sync;
        int64_t in_sync_ms;   /* how long the broker has responded and been in sync without a break */
        int32_t leaders_owed; /* partitions that prefer the broker and have another leader */
};

struct return_progress {
        enum return_wait wait;
        int64_t settle_left_ms;
        int32_t leaders_owed;
};

struct return_progress return_judge(const struct return_facts *facts, const struct return_policy *policy);
/* The value of `waits_for` in the admin API; NULL for RETURN_DONE. */
const char *return_wait_name(enum return_wait wait);
/* Adds @p to the JSON object of a holder, unless it is RETURN_DONE. Returns @holder, which may be NULL. */
json_t *return_add_json(json_t *holder, const struct return_progress *p);
