/* What a replica reports about its log while its partition needs a new leader. The controller requests it
 * with a tagged field of LeaderAndIsr, which Apache Kafka and older Stepdown brokers skip. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Relative to the broker epoch in which the replica was last in sync. The values are sent on the wire. */
enum log_integrity {
        LOG_UNREPORTED,
        LOG_INTACT,     /* same storage, and only clean shutdowns since */
        LOG_UNVERIFIED, /* may have lost data: a crash, or a run of other software */
        LOG_DAMAGED,    /* was deleted, shortened, or replaced by an older copy */
        N_LOG_INTEGRITIES,
};

struct log_report {
        int8_t integrity;   /* enum log_integrity */
        int32_t last_epoch; /* leader epoch of the last record; -1: no records */
        int64_t end_offset;
        int64_t high_watermark;
        /* With LOG_DAMAGED: the log that was in sync may be on another volume. The broker has none, or an
         * older copy. */
        bool is_missing;
};
