#include "crash_watch.h"

#include <errno.h>
#include <string.h>

#include "base/metrics.h"
#include "base/slog.h"
#include "crash/liveness_socket.h"
#include "crash/session_end.h"
#include "driver/endpoints.h"

#define CONNECT_MS 250

METRIC_COUNTER(crashes, "stepdown_broker_crashes_total",
               "Crashes and kills of the local broker that the sidecar has seen");
METRIC_GAUGE(watching, "stepdown_broker_watched",
             "1 while the sidecar would end its broker's ZooKeeper session after a crash");

struct crash_watch {
        struct drain_run *run;
        struct k8s_events *events;
        struct loop_timer *timer;
        struct loop_fd *source;
        int fd;
        int32_t broker; /* -1: not known yet */
        struct query *id_query;
        struct ticket ticket;
        struct session_end *end;
        bool has_warned;
        struct endpoints endpoints;
};

DEFINE_FREEP(struct crash_watch, crash_watch_free)

static void disconnect(struct crash_watch *w)
{
        w->source = loop_fd_remove(w->source);
        closep(&w->fd);
        w->fd = -1;
        w->ticket = (struct ticket){0};
}

static void on_crash(struct crash_watch *w)
{
        static const char message[] =
                "the broker crashed or was killed; ending its ZooKeeper session, so that its "
                "partitions fail over";

        session_end_start(w->end, &w->ticket);
        metric_add(&crashes, 1);
        slog_warning("broker-crashed", message, SL_INT("broker", w->broker),
                     SL_INT("session", w->ticket.session));
        if (w->events)
                k8s_events_post(w->events, "BrokerCrashed", "Warning", message);
}

static int on_news(struct loop *l, int fd, uint32_t events, void *userdata)
{
        struct crash_watch *w = userdata;
        enum liveness_socket_news news = liveness_socket_read(fd, &w->ticket);

        (void)l;
        (void)events;
        if (news == LIVENESS_SOCKET_CRASHED)
                on_crash(w);
        if (news != LIVENESS_SOCKET_OPEN) {
                disconnect(w);
                loop_timer_arm(w->timer, CONNECT_MS, CONNECT_MS);
        }
        metric_set(&watching, w->ticket.session != 0);
        return 0;
}

/* Tries the port of every endpoint, because a list that was copied to all hosts has another broker first. */
static int connect_to_broker(const struct crash_watch *w)
{
        int fd = -ECONNREFUSED;

        for (int i = 0; fd == -ECONNREFUSED && i < w->endpoints.n; i++) {
                char host[256];
                uint16_t port;

                if (parse_host_port(strstr(endpoints_get(&w->endpoints, i), "://") + 3, host, &port) == 0)
                        fd = liveness_socket_connect(w->broker, port);
        }
        return fd;
}

static void on_identified(const struct controller_result *r, void *userdata)
{
        struct crash_watch *w = userdata;

        if (r->broker)
                w->broker = r->broker->broker;
}

static int on_timer(struct loop *l, void *userdata)
{
        struct crash_watch *w = userdata;

        /* Without broker.id, the broker is the one at the first endpoint. The next tick repeats a failed
         * query. */
        if (w->broker < 0) {
                if (!w->id_query)
                        (void)!drain_run_send(w->run, DRIVER_OWN_STATUS, on_identified, w, &w->id_query);
                return 0;
        }
        w->fd = connect_to_broker(w);
        if (w->fd == -EPERM && !w->has_warned) {
                slog_warning("broker-not-watched", "the broker runs as another user, so the sidecar cannot "
                                                   "speed up the failover after a "
                                                   "crash; run both as the same user");
                w->has_warned = true;
        }
        if (w->fd >= 0 && loop_add_fd(l, w->fd, EPOLLIN, on_news, w, &w->source) == 0)
                loop_timer_disarm(w->timer);
        else
                disconnect(w);
        return 0;
}

int crash_watch_new(struct loop *loop, const char *admin_endpoints, struct drain_run *run,
                    struct k8s_events *events, struct crash_watch **ret)
{
        cleanup_with(crash_watch_freep) struct crash_watch *w = calloc(1, sizeof(*w));
        int r;

        if (!w)
                return -ENOMEM;
        w->fd = -1;
        w->run = run;
        w->broker = drain_run_status(run)->broker;
        w->events = events;
        r = endpoints_parse(&w->endpoints, admin_endpoints);
        if (r == 0)
                r = session_end_new(loop, &w->end);
        if (r == 0)
                r = loop_add_timer(loop, on_timer, w, &w->timer);
        if (r < 0)
                return r;
        loop_timer_arm(w->timer, 0, CONNECT_MS);
        metrics_register(&crashes);
        metrics_register(&watching);
        *ret = TAKE_PTR(w);
        return 0;
}

struct crash_watch *crash_watch_free(struct crash_watch *w)
{
        if (!w)
                return NULL;
        disconnect(w);
        (void)query_cancel(w->id_query);
        (void)session_end_free(w->end);
        (void)loop_timer_remove(w->timer);
        free(w);
        return NULL;
}
