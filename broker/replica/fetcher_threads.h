/* The threads that fetch and append what this broker follows (num.replica.fetchers). Each has its own
 * connections to every leader. A partition belongs to one thread for good, whichever broker leads it, so its
 * fetch state needs no lock. */
#pragma once

#include "replica/fetcher.h"

#define FETCHER_THREADS_MAX 64

struct fetcher_threads;

/* The first of the @n threads is @first, which the caller starts and stops. The others start here. -errno. */
int fetcher_threads_new(struct replica_manager *m, struct loop *first, int n, struct fetcher_threads **ret)
        must_check;
/* [any thread] */
struct fetchers *fetchers_of(const struct fetcher_threads *t, const struct partition *p);
/* Closes all connections. Nothing is appended after it returns. @first must be running. */
void fetcher_threads_stop(struct fetcher_threads *t);
/* @first has ended, or never ran. Accepts NULL. */
struct fetcher_threads *fetcher_threads_free(struct fetcher_threads *t);
DEFINE_FREEP(struct fetcher_threads, fetcher_threads_free)
