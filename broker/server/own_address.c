#include "server/own_address.h"

#include <errno.h>
#include <string.h>

#include "base/parse.h"
#include "base/slog.h"
#include "client/listener_probe.h"

#define PROBE_MS 5000
/* A new pod's name may take some seconds to resolve. */
#define TOLERATED_FAILURES 1

struct own_address {
        const struct named_listener *listener;
        uint16_t port;
        struct loop_timer *timer;
        struct listener_probe *probe;
        int failures;
};

static void warn(const struct own_address *a, int error)
{
        char address[HOST_PORT_SIZE];

        format_host_port(a->listener->advertised.host, a->port, address);
        slog_warning("advertised-address-unreachable",
                     "the broker cannot reach its own advertised address, which the controller and the other "
                     "brokers need; correct advertised.listeners, or give clients a listener of their own",
                     SL_STR("listener", a->listener->name), SL_STR("address", address), SL_ERR(error));
}

static int on_timer(struct loop *loop, void *userdata)
{
        struct own_address *a = userdata;
        const struct named_listener *n = a->listener;

        (void)loop;
        if (a->probe) {
                int r = listener_probe_result(a->probe);

                if (r == -EINPROGRESS)
                        return 0;
                a->probe = listener_probe_free(a->probe);
                if (r < 0 && ++a->failures > TOLERATED_FAILURES)
                        warn(a, r);
                if (r == 0 || a->failures > TOLERATED_FAILURES) {
                        loop_timer_disarm(a->timer);
                        return 0;
                }
        }
        /* Without memory or a thread, the next period tries again. */
        (void)!listener_probe_start(n->advertised.host, a->port, PROTOCOL_HAS_TLS(n->protocol), &a->probe);
        return 0;
}

int own_address_new(struct loop *loop, const struct named_listener *n, uint16_t advertised_port,
                    struct own_address **ret)
{
        cleanup_with(freep) struct own_address *a = NULL;

        if (strcmp(n->advertised.host, n->bound.host) == 0 && n->advertised.port == n->bound.port) {
                *ret = NULL;
                return 0;
        }
        a = calloc(1, sizeof(*a));
        if (!a || loop_add_timer(loop, on_timer, a, &a->timer) < 0)
                return -ENOMEM;
        a->listener = n;
        a->port = advertised_port;
        loop_timer_arm(a->timer, PROBE_MS, PROBE_MS);
        *ret = TAKE_PTR(a);
        return 0;
}

struct own_address *own_address_free(struct own_address *a)
{
        if (a) {
                (void)loop_timer_remove(a->timer);
                (void)listener_probe_free(a->probe);
        }
        free(a);
        return NULL;
}
