/* Carries out the deletion orders (zk/znode_deleted.h) that the controller left while this broker was
 * offline. Control loop. */
#pragma once

#include "server/server_internal.h"

/* After each registration, while the controller's requests are paused. It resumes them, unless the session
 * ends first. */
void missed_deletions_apply(struct server *s);
