/* Root becomes Kafka's user before it uses a file that this user can influence. Main thread.
 *
 * Kafka's user is the user of a protected unit's sidecar, of a running Kafka, or any other system account. */
#pragma once

#include "base/privilege.h"
#include "base/reason.h"

/* Whether such a user can change what @path leads to. */
bool kafka_user_controls(const char *path, struct account *ret);
/* Becomes that user, if there is one and this process is root. @path may be NULL or empty. */
int kafka_user_enter(const char *path, struct reason *why) must_check;
/* The same for a client.properties. A sidecar's counts even if root owns it, because it names Kafka's files.
 * NULL or empty: $STEPDOWN_COMMAND_CONFIG. */
int kafka_user_enter_for_login(const char *path, struct reason *why) must_check;
