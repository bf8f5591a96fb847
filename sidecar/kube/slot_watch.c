#include "kube/slot_watch.h"

#include <inttypes.h>
#include <string.h>

#include "drain/upkeep.h"
#include "driver/query.h"
#include "kube/pod_core.h"

#define HELD_MS 1000 /* shorter than a restart, so that the node is seen while it is down */
#define IDLE_MS 5000 /* another replica may have granted the slot, and died */

struct slot_watch {
        const struct sidecar_config *config;
        struct querier *driver;
        struct api_server *api;
        slot_watch_fn fn;
        void *userdata;
        struct loop_timer *timer;
        struct query *call;
        struct api_call *api_call;
        struct slot_info holder;
        struct pod_ref pod; /* of the holder */
        bool busy;          /* the next poll follows after HELD_MS */
        struct reason logged;
};

int slot_report_exit(struct querier *d, int32_t node, const char *drain_id, query_fn fn, void *userdata,
                     struct query **ret)
{
        const struct stop_request ask = stop_request_of_drain(drain_id);

        return query_send(d,
                          &(struct driver_request){
                                  .op = DRIVER_RESTARTED, .broker = node, .ask = &ask, .of_drain = true},
                          fn, userdata, ret);
}

static void rest(struct slot_watch *w)
{
        loop_timer_arm(w->timer, w->busy ? HELD_MS : IDLE_MS, 0);
}

static void on_reported(const struct controller_result *reply, void *userdata)
{
        (void)reply; /* after a failure, the next poll finds the same holder */
        rest(userdata);
}

static void on_pods(const struct api_reply *reply, void *userdata)
{
        struct slot_watch *w = userdata;

        if (!pods_replace(reply->object, &w->pod) ||
            slot_report_exit(w->driver, w->holder.broker, w->holder.drain_id, on_reported, w, &w->call) < 0)
                rest(w);
}

/* A replacement may have a new name, and then only its label identifies it. */
static void on_named(const struct api_reply *reply, void *userdata)
{
        struct slot_watch *w = userdata;
        const char *label = w->config->gate_id_label;
        cleanup_with(freep) char *selector = NULL;

        if (!reply->object || json_array_size(json_object_get(reply->object, "items")) > 0 || !label[0]) {
                on_pods(reply, w);
                return;
        }
        if (asprintf(&selector, "%s,%s=%" PRId32, w->config->gate_selector, label, w->holder.broker) < 0)
                selector = NULL;
        if (!selector || api_server_select_pods(w->api, selector, NULL, NULL, on_pods, w, &w->api_call) < 0)
                rest(w);
}

static void on_upkeep(const struct controller_result *reply, void *userdata)
{
        struct slot_watch *w = userdata;

        /* Brokers that only lack the slot's topic have responded. */
        w->fn(reply->error == 0 || reply->error == -EREMOTEIO, w->userdata);
        upkeep_log(reply, &w->logged);
        if (!reply->doc) {
                rest(w);
                return;
        }
        w->holder = reply->doc->progress.holder;
        w->busy = w->holder.held || reply->doc->progress.pending;
        if (strcmp(w->holder.state, "draining") != 0 || !pod_of_drain(w->holder.drain_id, &w->pod) ||
            api_server_list_pods(w->api, w->pod.name, NULL, on_named, w, &w->api_call) < 0)
                rest(w);
}

static int on_timer(struct loop *l, void *userdata)
{
        const struct driver_request upkeep = {.op = DRIVER_UPKEEP, .broker = -1};
        struct slot_watch *w = userdata;

        (void)l;
        /* A gate that only warns writes nothing to Kafka. */
        if (w->config->gate_mode == GATE_MODE_WARN ||
            query_send(w->driver, &upkeep, on_upkeep, w, &w->call) < 0)
                rest(w);
        return 0;
}

void slot_watch_wake(struct slot_watch *w)
{
        bool idle = !w->busy && !w->call && !w->api_call;

        w->busy = true;
        if (idle)
                rest(w);
}

int slot_watch_new(struct loop *loop, const struct sidecar_config *config, struct querier *driver,
                   struct api_server *api, slot_watch_fn fn, void *userdata, struct slot_watch **ret)
{
        cleanup_with(freep) struct slot_watch *w = malloc(sizeof(*w));

        if (!w)
                return -ENOMEM;
        *w = (struct slot_watch){
                .config = config, .driver = driver, .api = api, .fn = fn, .userdata = userdata};
        if (loop_add_timer(loop, on_timer, w, &w->timer) < 0)
                return -ENOMEM;
        loop_timer_arm(w->timer, 0, 0);
        *ret = TAKE_PTR(w);
        return 0;
}

struct slot_watch *slot_watch_free(struct slot_watch *w)
{
        if (!w)
                return NULL;
        (void)query_cancel(w->call);
        (void)api_call_cancel(w->api_call);
        (void)loop_timer_remove(w->timer);
        free(w);
        return NULL;
}
