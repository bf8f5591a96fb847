/* Background threads. Any thread. */
#pragma once

#include "base/util.h"

/* Starts a thread that is never joined and receives no signals. -errno. */
int thread_detached(void *(*fn)(void *), void *arg) must_check;
