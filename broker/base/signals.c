#include "base/signals.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <unistd.h>

struct signals {
        int fd;
        struct loop_fd *source;
        signals_fn fn;
        void *userdata;
};

static int on_readable(struct loop *l, int fd, uint32_t events, void *userdata)
{
        struct signals *s = userdata;
        struct signalfd_siginfo info;

        (void)l;
        (void)events;
        if (read(fd, &info, sizeof(info)) == (ssize_t)sizeof(info))
                s->fn((int)info.ssi_signo, s->userdata);
        return 0;
}

int signals_new(struct loop *l, int ignored, signals_fn fn, void *userdata, struct signals **ret)
{
        cleanup_with(signals_freep) struct signals *s = calloc(1, sizeof(*s));
        sigset_t set;
        int r;

        if (!s)
                return -ENOMEM;
        *s = (struct signals){.fd = -1, .fn = fn, .userdata = userdata};
        (void)sigemptyset(&set);
        (void)sigaddset(&set, SIGTERM);
        (void)sigaddset(&set, SIGINT);
        (void)sigaddset(&set, SIGHUP);
        if (sigprocmask(SIG_BLOCK, &set, NULL) < 0)
                return -errno;
        if (ignored)
                (void)sigdelset(&set, ignored);
        s->fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
        if (s->fd < 0)
                return -errno;
        r = loop_add_fd(l, s->fd, EPOLLIN, on_readable, s, &s->source);
        if (r == 0)
                *ret = TAKE_PTR(s);
        return r;
}

int signals_ignored_hangup(void)
{
        struct sigaction hangup;

        return sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler == SIG_IGN ? SIGHUP : 0;
}

struct signals *signals_free(struct signals *s)
{
        if (!s)
                return NULL;
        (void)loop_fd_remove(s->source);
        closep(&s->fd);
        free(s);
        return NULL;
}
