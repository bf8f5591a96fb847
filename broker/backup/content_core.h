/* Changes a backup's znodes at the cost of the change, and keeps what is derived from all of them. Pure.
 *
 * *Changes* are an object that maps each path whose value differs to the new one, or to false if it is gone.
 */
#pragma once

#include "backup/backup_core.h"

/* Describes the `znodes` of one backup. Zeroed: it has not been built. */
struct content_index {
        int64_t digest; /* backup_digest() */
        size_t n_unreadable;
        json_t *reassigning; /* its keys are the paths of the topics that are being reassigned */
        struct buf members;  /* for backup_format() */
};

/* Here and below, the only error is -ENOMEM. @ix is then zeroed. */
int content_index_build(struct content_index *ix, json_t *znodes) must_check;
void content_index_done(struct content_index *ix);

/* Notes in @changes that @path has @value, or none if that is NULL, unless @znodes agree. */
int content_note(json_t *changes, const json_t *znodes, const char *path, json_t *value) must_check;
/* Notes every difference. */
int content_compare(json_t *changes, json_t *before, json_t *after) must_check;
/* The value of @path after @changes; NULL: none. */
const json_t *content_value(const json_t *znodes, const json_t *changes, const char *path);
int64_t content_digest_after(const struct content_index *ix, const json_t *znodes, json_t *changes);
/* After an error, @znodes may have only some of the changes. */
int content_apply(struct content_index *ix, json_t *znodes, json_t *changes) must_check;
