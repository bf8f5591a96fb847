/* stepdown groups reset-offsets. Errors as in group_client.h. */
#pragma once

#include "cli/groups/group_client.h"
#include "cli/groups/offset_file_core.h"

struct reset_options {
        struct cli_list topics; /* "NAME" or "NAME:0,1" */
        bool all_topics, to_earliest, to_latest, to_current, execute, dry_run, export;
        const char *to_offset, *shift_by, *to_datetime, *from_file;
        int64_t by_duration_ms; /* -1: not given */
};

struct reset_target {
        enum { RESET_TO_OFFSET, RESET_SHIFT, RESET_TO_TIME, RESET_TO_CURRENT, RESET_TO_ROWS } kind;
        int64_t value;
        struct buf text, rows; /* of the file; see offset_file_core.h */
};

bool reset_options_given(const struct reset_options *o);
/* Returns NULL, or what is wrong with the options. */
const char *reset_parse(const struct reset_options *o, struct reset_target *ret);
/* Reads o->from_file, if it is set. -EINVAL and @why. */
int reset_read_file(const struct reset_options *o, const char *group, struct reset_target *target,
                    struct reason *why) must_check;
void reset_target_done(struct reset_target *t);
/* Prints the plan, after committing it if o->execute is set. Offsets are clamped to the log's range. */
int reset_run(struct cluster *c, const char *group, const struct reset_options *o, struct reset_target target)
        must_check;
