/* Damaged replicas: their logs lack records or hold corrupt ones (log/log_damage.h). The replica manager's
 * "verifier" thread finds and repairs them; docs/internals/storage.md follows one repair. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct replica_manager;

struct replica_damage_options {
        int64_t verify_bytes_per_s; /* 0: no background verification */
        int64_t verify_interval_ms;
        /* A replica has become damaged, repaired or verified, so the controller must be told. On any thread,
         * with a partition's lock held: only to post. NULL allowed. */
        void (*changed)(void *userdata);
        void *userdata;
};

/* Starts the verification and the reports; repairs run in any case. Once, before the broker registers. */
void replica_manager_watch_damage(struct replica_manager *m, const struct replica_damage_options *o);

/* How many replicas of this broker are damaged. Takes no lock. [any thread] */
int32_t replica_manager_n_damaged(const struct replica_manager *m);
/* Whether this broker has a damaged replica of the partition. [any thread] */
bool replica_manager_is_damaged(struct replica_manager *m, const char *topic, int32_t partition);
