#include "kube/layout_watch.h"

#define FIRST_MS  30000 /* until there is a description */
#define PERIOD_MS 300000

struct layout_watch {
        struct querier *driver;
        struct loop_timer *timer;
        struct query *call;
        struct document last;
};

void layout_watch_note(struct layout_watch *w, const struct controller_result *result)
{
        if (result->doc && result->doc->cluster.common.freshness == DOC_CURRENT)
                document_move(&w->last, result->doc);
}

const struct cluster_doc *layout_watch_get(const struct layout_watch *w)
{
        return w && w->last.json ? &w->last.cluster : NULL;
}

static void on_cluster(const struct controller_result *result, void *userdata)
{
        struct layout_watch *w = userdata;

        layout_watch_note(w, result);
        loop_timer_arm(w->timer, layout_watch_get(w) ? PERIOD_MS : FIRST_MS, 0);
}

static int on_timer(struct loop *l, void *userdata)
{
        const struct driver_request request = {.op = DRIVER_CLUSTER, .broker = -1, .background = true};
        struct layout_watch *w = userdata;

        (void)l;
        if (query_send(w->driver, &request, on_cluster, w, &w->call) < 0)
                loop_timer_arm(w->timer, FIRST_MS, 0);
        return 0;
}

int layout_watch_new(struct loop *loop, struct querier *driver, struct layout_watch **ret)
{
        cleanup_with(freep) struct layout_watch *w = calloc(1, sizeof(*w));

        if (!w || loop_add_timer(loop, on_timer, w, &w->timer) < 0)
                return -ENOMEM;
        w->driver = driver;
        loop_timer_arm(w->timer, 0, 0);
        *ret = TAKE_PTR(w);
        return 0;
}

struct layout_watch *layout_watch_free(struct layout_watch *w)
{
        if (!w)
                return NULL;
        (void)query_cancel(w->call);
        (void)loop_timer_remove(w->timer);
        document_done(&w->last);
        free(w);
        return NULL;
}
