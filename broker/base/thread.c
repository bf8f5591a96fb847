#include "base/thread.h"

#include <signal.h>

int thread_start(const pthread_attr_t *attr, void *(*fn)(void *), void *arg, pthread_t *ret)
{
        sigset_t all, before;
        int r;

        /* Signals belong to the main thread's signalfd; a thread inherits the mask of its creator. */
        (void)sigfillset(&all);
        r = pthread_sigmask(SIG_SETMASK, &all, &before);
        if (r != 0)
                return -r;
        r = pthread_create(ret, attr, fn, arg);
        (void)pthread_sigmask(SIG_SETMASK, &before, NULL); /* cannot fail: the set came from the call above */
        return -r;
}

int thread_detached(void *(*fn)(void *), void *arg)
{
        pthread_attr_t attr;
        pthread_t t;
        int r;

        r = pthread_attr_init(&attr);
        if (r != 0)
                return -r;
        (void)pthread_attr_setdetachstate(&attr,
                                          PTHREAD_CREATE_DETACHED); /* fails on a wrong constant only */
        r = thread_start(&attr, fn, arg, &t);
        (void)pthread_attr_destroy(&attr);
        return r;
}
