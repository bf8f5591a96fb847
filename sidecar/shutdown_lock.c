/* One connection to the bus, and on it in this order: the subscription, then the lock. The other way round a
 * shutdown that begins in between would wait for somebody who does not know of it. */
#include "shutdown_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <systemd/sd-bus.h>

#include "base/systemd_jobs.h"
#include "base/clock.h"
#include "base/slog.h"

#define RETRY_MS   10000
#define BATCH      64 /* messages of one wake-up */
#define LOGIND     "org.freedesktop.login1"
#define LOGIND_OBJ "/org/freedesktop/login1"
#define MANAGER    "org.freedesktop.login1.Manager"

struct shutdown_lock {
        struct loop *loop;
        shutdown_lock_fn fn;
        void *userdata;
        sd_bus *bus;            /* NULL: tried again when the timer fires */
        struct loop_fd *source; /* of the bus */
        struct loop_timer *timer;
        int lock_fd;  /* logind takes it for released when all copies are closed */
        bool waiting; /* a shutdown waits for us */
        bool told;    /* of a failure; once is enough */
};

static void disconnect(struct shutdown_lock *l)
{
        l->source = loop_fd_remove(l->source);
        systemd_closep(&l->bus);
        closep(&l->lock_fd);
        l->lock_fd = -1;
}

static void retry_later(struct shutdown_lock *l, const char *why)
{
        if (!l->told)
                slog_warning("shutdown-not-delayed",
                             "cannot take a logind delay lock; retrying. Until then only ExecStop= drains on "
                             "shutdown",
                             SL_STR("why", why));
        l->told = true;
        disconnect(l);
        loop_timer_arm(l->timer, RETRY_MS, 0);
}

/* --- answers and signals; all of them inside sd_bus_process() --- */

static int on_limit(sd_bus_message *m, void *userdata, sd_bus_error *error)
{
        uint64_t limit_us = 0;

        (void)userdata;
        (void)error;
        if (!sd_bus_message_is_method_error(m, NULL) && sd_bus_message_read(m, "v", "t", &limit_us) > 0)
                slog_info("shutdown-delayed",
                          "a shutdown of this host will wait for the drain, at most InhibitDelayMaxSec= of "
                          "logind.conf",
                          SL_INT("limit_s", limit_us / 1000000));
        return 0;
}

static int on_lock(sd_bus_message *m, void *userdata, sd_bus_error *error)
{
        struct shutdown_lock *l = userdata;
        const sd_bus_error *refused = sd_bus_message_get_error(m);
        int fd = -1, r;

        (void)error;
        if (refused) {
                retry_later(l, refused->message ? refused->message : refused->name);
                return 0;
        }
        r = sd_bus_message_read(m, "h", &fd); /* the message keeps it */
        fd = r > 0 ? fcntl(fd, F_DUPFD_CLOEXEC, 3) : -1;
        if (fd < 0) {
                retry_later(l, "the response contains no lock");
                return 0;
        }
        closep(&l->lock_fd);
        l->lock_fd = fd;
        l->told = false;
        /* Only for the log: what comes of it does not matter. */
        (void)sd_bus_call_method_async(l->bus, NULL, LOGIND, LOGIND_OBJ, "org.freedesktop.DBus.Properties",
                                       "Get", on_limit, l, "ss", MANAGER, "InhibitDelayMaxUSec");
        return 0;
}

static int take_lock(struct shutdown_lock *l)
{
        return sd_bus_call_method_async(l->bus, NULL, LOGIND, LOGIND_OBJ, MANAGER, "Inhibit", on_lock, l,
                                        "ssss", "shutdown", "Stepdown", "Transferring partition leadership",
                                        "delay");
}

static int on_prepare(sd_bus_message *m, void *userdata, sd_bus_error *error)
{
        struct shutdown_lock *l = userdata;
        int begins = 0;

        (void)error;
        if (sd_bus_message_read(m, "b", &begins) <= 0)
                return 0;
        if (begins && l->lock_fd < 0)
                return 0; /* it does not wait for us */
        l->waiting = begins;
        l->fn(begins, l->userdata);
        if (!begins && l->lock_fd < 0 && take_lock(l) < 0)
                retry_later(l, "cannot send the D-Bus request");
        return 0;
}

/* --- the bus on our loop --- */

static int pump(struct shutdown_lock *l)
{
        uint64_t wake_us = UINT64_MAX;
        int r = 1, events;

        for (int i = 0; l->bus && i < BATCH && r > 0; i++)
                r = sd_bus_process(l->bus, NULL);
        if (!l->bus)
                return 0; /* given up by what was processed */
        events = r < 0 ? r : sd_bus_get_events(l->bus);
        if (events >= 0) /* POLLIN and POLLOUT are EPOLLIN and EPOLLOUT */
                r = loop_fd_set_events(l->source, (uint32_t)events);
        if (events < 0 || r < 0) {
                retry_later(l, strerrordesc_np(events < 0 ? -events : -r));
                return 0;
        }
        if (sd_bus_get_timeout(l->bus, &wake_us) >= 0 && wake_us != UINT64_MAX)
                loop_timer_arm(l->timer, MAX((int64_t)(wake_us / 1000) + 1 - clock_mono_ms(), INT64_C(0)), 0);
        else
                loop_timer_disarm(l->timer);
        return 0;
}

static int on_bus(struct loop *loop, int fd, uint32_t events, void *userdata)
{
        (void)loop;
        (void)fd;
        (void)events;
        return pump(userdata);
}

static int connect_bus(struct shutdown_lock *l)
{
        int r;

        r = sd_bus_open_system_with_description(&l->bus, "stepdown-sidecar");
        if (r >= 0)
                r = sd_bus_match_signal_async(l->bus, NULL, LOGIND, LOGIND_OBJ, MANAGER, "PrepareForShutdown",
                                              on_prepare, NULL, l);
        if (r >= 0)
                r = take_lock(l);
        if (r >= 0)
                r = loop_add_fd(l->loop, sd_bus_get_fd(l->bus), EPOLLIN | EPOLLOUT, on_bus, l, &l->source);
        return r;
}

static int on_timer(struct loop *loop, void *userdata)
{
        struct shutdown_lock *l = userdata;
        int r;

        (void)loop;
        if (l->bus)
                return pump(l);
        r = connect_bus(l);
        if (r < 0)
                retry_later(l, strerrordesc_np(-r));
        return 0;
}

int shutdown_lock_new(struct loop *loop, shutdown_lock_fn fn, void *userdata, struct shutdown_lock **ret)
{
        struct shutdown_lock *l = calloc(1, sizeof(*l));
        int r;

        if (!l)
                return -ENOMEM;
        *l = (struct shutdown_lock){.loop = loop, .fn = fn, .userdata = userdata, .lock_fd = -1};
        r = loop_add_timer(loop, on_timer, l, &l->timer);
        if (r < 0) {
                free(l);
                return r;
        }
        loop_timer_arm(l->timer, 0, 0);
        *ret = l;
        return 0;
}

struct shutdown_lock *shutdown_lock_free(struct shutdown_lock *l)
{
        if (!l)
                return NULL;
        disconnect(l);
        (void)loop_timer_remove(l->timer);
        free(l);
        return NULL;
}

void shutdown_lock_release(struct shutdown_lock *l)
{
        if (!l || !l->waiting)
                return;
        l->waiting = false;
        closep(&l->lock_fd);
        l->lock_fd = -1;
}
