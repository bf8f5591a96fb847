/* A rolling restart on disk: what was asked for, how far each broker has come, and the commands that run
 * (L9). Written before anything is done, so that whoever takes it up after a kill repeats at most what may be
 * repeated. */
#pragma once

#include <jansson.h>

#include "base/uuid.h"
#include "cli/common/cli.h"
#include "cli/roll/roll_command.h"
#include "cli/roll/roll_core.h"

struct roll_note { /* of one broker, for people; times in milliseconds, ROLL_UNKNOWN: not known */
        char host[256];
        char pod[64];        /* uid of the pod that has to go; "" */
        char verdict[64];    /* of its stop, as its host recorded it; "" */
        bool is_unprotected; /* its stop; not kept on disk */
        bool has_record;     /* the host's record of its stop has been read; likewise */
        int32_t moved;       /* leaderships */
        int64_t drain_ms, away_ms, behind_ms;
        int64_t stall_ms; /* the longest wait of a write of the probe; 0: not measured */
        struct command_process running;
};

struct roll_record {
        char id[UUID_TEXT_SIZE];
        int64_t started_real_ms, ended_real_ms;
        struct roll roll;
        struct roll_note notes[ROLL_BROKERS_MAX]; /* of roll.brokers */
        /* Of the StatefulSet: the only one for which this process removes a pod. Not kept on disk. */
        char revision[254];
        json_t *options; /* as roll_record_keep_options() made them */
        /* NULL without a probe. "bootstrap"; "created": the topic to delete; "baseline_us" by broker ID;
         * "groups": the lag of each watched group before the roll; "last": the broker that restarted last;
         * "why" it has stopped the roll. */
        json_t *probe;
};

json_t *roll_record_to_json(const struct roll_record *r) must_check; /* NULL on out of memory */
/* NULL on out of memory; free() it. */
char *roll_record_format(const struct roll_record *r) must_check;
/* -EBADMSG: it is no such record. *ret must be given to roll_record_done() after success. */
int roll_record_parse(const char *text, size_t len, struct roll_record *ret) must_check;
void roll_record_done(struct roll_record *r);
struct roll_note *roll_record_note(struct roll_record *r, int32_t id); /* NULL */

/* The members of @from that @verb's options fill, but for those named in @not_kept (ends with NULL); those
 * that have their zero value are left out. NULL on out of memory. */
json_t *roll_options_keep(const struct cli_verb *verb, const void *from, const char *const *not_kept)
        must_check;
/* The other way round. Strings point into @kept. */
void roll_options_restore(const struct cli_verb *verb, const json_t *kept, void *to);
