/* Writes the stop record of `stepdown drain` with the right user's rights. Main thread.
 *
 * Root's deputy writes it only if root has chosen the path, and Kafka's user cannot leave a link there. Any
 * other record is written with the rights that the command has. */
#pragma once

#include "drain/drain_status.h"

#define STOP_RECORD_DEFAULT "/var/lib/stepdown-broker/last-stop.json"

/* Both point to a path or to NULL. A deputy sees the values from before the change of user. */
struct stop_record_paths {
        const char *const *option;
        char *const *configured;
};

/* Before the configuration is read. @paths must outlive the other calls; NULL: root has no record to write.
 */
void stop_record_prepare(struct stop_record_paths *paths);
/* Makes root become the user who controls the directory of @path. Call it after the login, whose user has
 * precedence: the doctor tests that one. */
void stop_record_enter(const char *path);

/* As in drain/drain_record.h. */
int stop_record_begin(const char *path) must_check;
int stop_record_write(const char *path, const struct stop_status *s) must_check;
int stop_record_none(const char *path, const char *why) must_check;
int stop_record_exit(const char *path) must_check;
/* Tests whether a record can be written, and leaves the last one in place. -errno. */
int stop_record_try(const char *path) must_check;
