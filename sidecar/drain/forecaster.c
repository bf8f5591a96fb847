/* A sample reads the cluster; then, if the slot is free, the waiting broker's check; and then the catch-up of
 * the awaited broker. */
#include "drain/forecaster.h"

#include <errno.h>

#include "base/clock.h"

#define SAMPLE_MS 2000
#define FIRST_MS  500   /* a wait that ends sooner needs no forecast */
#define WANTED_MS 15000 /* longer than the pause between two attempts at an eviction */
#define RECENT_MS 15000

struct forecaster {
        const struct sidecar_config *config;
        void (*on_sample)(void *userdata);
        void *userdata;
        struct loop_timer *timer;
        enum forecast_subject subject;
        int32_t broker;
        int64_t wanted_until_ms;

        struct querier *driver; /* NULL while no caller asks */
        struct query *call;
        struct document cluster; /* of the sample in progress */
        struct forecast next, last;
        int32_t next_for, last_for; /* the broker whose check they rest on; -1: they hold for any stop */
        int64_t last_ms;
};

static void finish(struct forecaster *f)
{
        f->last = f->next;
        f->last_for = f->next_for;
        f->last_ms = clock_mono_ms();
        document_done(&f->cluster);
        loop_timer_arm(f->timer, SAMPLE_MS, 0);
        if (f->on_sample)
                f->on_sample(f->userdata);
}

static bool is_current(const struct document *d, void *userdata)
{
        (void)userdata;
        return d->cluster.common.freshness == DOC_CURRENT;
}

static void send_request(struct forecaster *f, enum driver_op op, const char *endpoint, int32_t broker,
                         query_fn fn)
{
        const struct driver_request request = {
                .op = op, .endpoint = endpoint, .broker = broker, .monitoring = true, .background = true};
        const struct query_policy policy = {.accept = op == DRIVER_CLUSTER ? is_current : NULL};

        if (query_walk(f->driver, &request, policy, fn, f, &f->call) < 0)
                finish(f);
}

static void on_catch_up(const struct controller_result *reply, void *userdata)
{
        struct forecaster *f = userdata;

        /* Behind a tunnel or a proxy, another broker may respond. */
        if (reply->doc && reply->doc->catch_up.broker == f->next.broker)
                f->next.catch_up = reply->doc->catch_up.progress;
        finish(f);
}

static void measure(struct forecaster *f)
{
        const struct cluster_doc *c = &f->cluster.cluster;
        char endpoint[ENDPOINT_SIZE] = "";
        bool reachable = !driver_has(f->config->broker_kind, DRIVER_LISTS_ENDPOINTS);

        for (size_t i = 0; !reachable && i < c->brokers.n; i++)
                reachable = c->brokers.items[i].id == f->next.broker && c->brokers.items[i].admin &&
                            endpoint_normalise(c->brokers.items[i].admin, endpoint, sizeof(endpoint)) == 0;
        if (reachable && f->next.phase == FORECAST_CATCHING_UP)
                send_request(f, DRIVER_CATCH_UP, endpoint, f->next.broker, on_catch_up);
        else
                finish(f);
}

static void on_check(const struct controller_result *reply, void *userdata)
{
        struct forecaster *f = userdata;

        if (reply->doc)
                f->next = forecast_of_risks(&f->cluster.cluster, &reply->doc->check);
        measure(f);
}

static void on_cluster(const struct controller_result *reply, void *userdata)
{
        struct forecaster *f = userdata;
        const struct cluster_doc *c = &f->cluster.cluster;

        document_move(&f->cluster, reply->doc);
        if (!reply->doc) {
                finish(f);
                return;
        }
        /* The local broker may be the one that is down at the next sample. */
        for (size_t i = 0; i < c->brokers.n; i++)
                if (c->brokers.items[i].admin)
                        (void)endpoints_add(&f->driver->endpoints, c->brokers.items[i].admin);
        f->next = f->subject == FORECAST_FOR_BROKER ? forecast_of_broker(c, f->broker)
                                                    : forecast_of_holder(c, f->broker);
        if (f->next.phase != FORECAST_NONE) {
                measure(f);
                return;
        }
        f->next_for = f->broker;
        send_request(f, DRIVER_CHECK, NULL, f->broker, on_check);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct forecaster *f = userdata;
        const struct driver_config config = sidecar_config_driver(f->config);

        f->next = (struct forecast){.phase = FORECAST_NONE};
        f->next_for = -1;
        if (clock_mono_ms() >= f->wanted_until_ms)
                f->driver = querier_free(f->driver);
        else if (!f->driver && querier_new(l, &config, &f->driver) < 0)
                finish(f);
        else
                send_request(f, DRIVER_CLUSTER, NULL, f->broker, on_cluster);
        return 0;
}

struct forecast forecaster_ask(struct forecaster *f, enum forecast_subject subject, int32_t broker)
{
        struct forecast now = f->last;
        int64_t now_ms = clock_mono_ms();
        bool applies = now_ms - f->last_ms < RECENT_MS && (f->last_for < 0 || f->last_for == broker) &&
                       (f->last.broker == broker) == (subject == FORECAST_FOR_BROKER);

        if (broker < 0 || !driver_has(f->config->broker_kind, DRIVER_FORECASTS))
                return (struct forecast){.phase = FORECAST_NONE};
        f->subject = subject;
        f->broker = broker;
        f->wanted_until_ms = now_ms + WANTED_MS;
        if (!f->call && !loop_timer_armed(f->timer))
                loop_timer_arm(f->timer, f->on_sample ? 0 : FIRST_MS, 0);
        now.catch_up = catch_up_aged(now.catch_up, now_ms - f->last_ms);
        return applies ? now : (struct forecast){.phase = FORECAST_NONE};
}

int forecaster_new(struct loop *loop, const struct sidecar_config *config, void (*on_sample)(void *userdata),
                   void *userdata, struct forecaster **ret)
{
        cleanup_with(freep) struct forecaster *f = malloc(sizeof(*f));

        if (!f)
                return -ENOMEM;
        *f = (struct forecaster){.config = config, .on_sample = on_sample, .userdata = userdata};
        if (loop_add_timer(loop, on_timer, f, &f->timer) < 0)
                return -ENOMEM;
        *ret = TAKE_PTR(f);
        return 0;
}

struct forecaster *forecaster_free(struct forecaster *f)
{
        if (!f)
                return NULL;
        f->driver = querier_free(f->driver);
        (void)loop_timer_remove(f->timer);
        document_done(&f->cluster);
        free(f);
        return NULL;
}
