/* Background threads. Any thread. */
#pragma once

#include <pthread.h>

#include "base/util.h"

/* pthread_create() for a thread that receives no signals. @attr may be NULL. -errno. */
int thread_start(const pthread_attr_t *attr, void *(*fn)(void *), void *arg, pthread_t *ret) must_check;
/* Starts a thread that is never joined and receives no signals. -errno. */
int thread_detached(void *(*fn)(void *), void *arg) must_check;
