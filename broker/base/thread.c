#include "base/thread.h"

#include <pthread.h>
#include <signal.h>

int thread_detached(void *(*fn)(void *), void *arg)
{
        sigset_t all, old;
        pthread_attr_t attr;
        pthread_t t;
        int r;

        r = pthread_attr_init(&attr);
        if (r != 0)
                return -r;
        (void)pthread_attr_setdetachstate(&attr,
                                          PTHREAD_CREATE_DETACHED); /* fails on a wrong constant only */
        (void)sigfillset(&all);
        (void)pthread_sigmask(SIG_BLOCK, &all, &old); /* signals belong to the program's own threads */
        r = pthread_create(&t, &attr, fn, arg);
        (void)pthread_sigmask(SIG_SETMASK, &old, NULL);
        (void)pthread_attr_destroy(&attr);
        return -r;
}
