/* Runs a function as another user, in a child process without root's terminal, descriptors and environment.
 * Call it while the process has one thread. */
#pragma once

#include "base/reason.h"
#include "host/privilege.h"

/* @fn fills the @size bytes of @result, which come back as untrusted bytes: the caller must terminate and
 * validate every member. A caller that is not root keeps its user. */
int unprivileged_call(const struct account *user, void (*fn)(void *result, const void *userdata),
                      const void *userdata, void *result, size_t size, struct reason *why) must_check;

#define TERMINATE(text) ((text)[sizeof(text) - 1] = '\0')
