/* For privilege.c: rights of root's that survive both a change of the user IDs and execve(2). They belong to
 * the calling thread. */
#pragma once

#include "base/util.h"

/* Before the change: replaces the session keyring, whose possessor can read root's keys, with an empty one.
 * Root creates it, because the other user could exhaust its own quota. Returns 1, or 0 if neither this
 * process nor its children can call keyctl(2). -errno: it still has root's keyring. */
int privilege_leave_keyring(void) must_check;
/* After the change, if that returned 1: makes the user's own keys reachable, as a login does. */
void privilege_link_user_keyring(void);
/* After the change: empties the capability sets. The kernel keeps the inheritable one, and under
 * SECBIT_NO_SETUID_FIXUP all of them. -errno. */
int privilege_clear_capabilities(void) must_check;
