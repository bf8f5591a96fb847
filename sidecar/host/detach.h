/* Cuts a process off from the terminal and the descriptors that it was started with. Main thread, while it is
 * the only one. */
#pragma once

#include <sys/ioctl.h>

#include "base/util.h"

/* For a new child: starts a session, and closes every descriptor but @kept_fd. The standard streams become
 * /dev/null. -errno. */
int detach_silently(int kept_fd) must_check;

/* Returns 0 in a new child, which continues the program in a session of its own and without any inherited
 * descriptor. The calling process stays behind: it copies the child's output, passes signals on, and exits as
 * the child does. On a terminal it replaces control characters, except for the redrawing of a line or the
 * screen. The child's input is empty unless
 * @with_input. -errno: the caller must not continue with untrusted code. */
int detach_behind_relay(bool with_input) must_check;
/* Whether the standard output or error @fd leads to a terminal, directly or through that relay, and its size.
 * Behind a relay, it is the size at the start. */
bool detach_reaches_terminal(int fd, struct winsize *ret);
