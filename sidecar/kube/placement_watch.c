#include "kube/placement_watch.h"

#include "base/clock.h"

#define PERIOD_MS 30000

struct placement_watch {
        const struct sidecar_config *config;
        struct api_server *api;
        struct placements *placements;
        struct loop_timer *timer;
        struct api_call *call;
};

static void on_page(const struct api_reply *reply, void *userdata)
{
        struct placement_watch *w = userdata;
        const struct id_rules rules = {w->config->gate_id_label, w->config->gate_id_names};
        const char *next =
                json_string_value(json_object_get(json_object_get(reply->object, "metadata"), "continue"));
        bool is_last = !next || !next[0];

        placements_note(w->placements, json_object_get(reply->object, "items"), &rules, clock_mono_ms());
        w->placements->is_complete |= reply->object && is_last;
        if (is_last || api_server_list_pods(w->api, NULL, next, on_page, w, &w->call) < 0)
                loop_timer_arm(w->timer, PERIOD_MS, 0);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct placement_watch *w = userdata;

        (void)l;
        placements_expire(w->placements, clock_mono_ms());
        if (api_server_list_pods(w->api, NULL, NULL, on_page, w, &w->call) < 0)
                loop_timer_arm(w->timer, PERIOD_MS, 0);
        return 0;
}

int placement_watch_new(struct loop *loop, const struct sidecar_config *config, struct api_server *api,
                        struct placements *placements, struct placement_watch **ret)
{
        cleanup_with(freep) struct placement_watch *w = malloc(sizeof(*w));

        if (!w)
                return -ENOMEM;
        *w = (struct placement_watch){.config = config, .api = api, .placements = placements};
        if (loop_add_timer(loop, on_timer, w, &w->timer) < 0)
                return -ENOMEM;
        loop_timer_arm(w->timer, 0, 0);
        *ret = TAKE_PTR(w);
        return 0;
}

struct placement_watch *placement_watch_free(struct placement_watch *w)
{
        if (!w)
                return NULL;
        (void)api_call_cancel(w->call);
        (void)loop_timer_remove(w->timer);
        free(w);
        return NULL;
}
