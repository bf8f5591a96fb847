/* Root uses a file with its own rights only if no other user can change it. Main thread.
 *
 * Otherwise it becomes that user, who usually is Kafka's, or rejects the file. cli/common/trust_core.h
 * decides. */
#pragma once

#include "base/reason.h"
#include "cli/common/trust_core.h"

/* @path may be NULL or empty. *@ret is set for TRUST_USER, and @why unless the result is TRUST_ROOT. */
enum trust kafka_user_judge(const char *path, struct account *ret, struct reason *why);
/* Whether that result is TRUST_USER. False does not mean that the path is root's. */
bool kafka_user_controls(const char *path, struct account *ret);
/* Declares that systemd may run this subcommand as a hook; see cli/common/hook_process.h. */
void kafka_user_expect_hook(void);
/* If this process is root, acts on that result. -EINVAL: the file must not be used. */
int kafka_user_enter(const char *path, struct reason *why) must_check;
/* The same for a client.properties. A sidecar's counts even if root owns it, because it names Kafka's files.
 * NULL or empty: $STEPDOWN_COMMAND_CONFIG. */
int kafka_user_enter_for_login(const char *path, struct reason *why) must_check;
