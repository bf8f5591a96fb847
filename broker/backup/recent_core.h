/* Tells a broker which znodes another broker has found changed. Pure.
 *
 * A broker may record its content in the lineage only if no part of it is older than what is recorded there.
 * So beside the lineage's digest stand the *recent* entries: an object that maps the last paths that have
 * changed, oldest first, to their checksums in the recorded content. The name of a topic that awaits deletion
 * counts as a path. A digest is the sum of such checksums, so a broker can verify that these entries are the
 * only difference to its backup. They are a hint: if they are wrong or missing, it reads everything. */
#pragma once

#include "backup/content_core.h"

#define RECENT_MAX_BYTES 16384 /* every broker reads them whenever a partition's state changes */

/* Whether @b differs from the content that @marks records only in recent entries. @digest is its
 * backup_content_digest(). */
bool recent_explains(const struct backup_marks *marks, const struct backup *b, int64_t digest);
/* Calls @fn with each recent path whose value in @b is not the recorded one. */
void recent_each_difference(const struct backup_marks *marks, const struct backup *b,
                            void (*fn)(const char *path, void *userdata), void *userdata);
/* Makes `recent` of @marks describe the znodes of @before with @changes, and @deleting. -ENOMEM. */
int recent_update(struct backup_marks *marks, const struct backup *before, json_t *changes, json_t *deleting)
        must_check;
