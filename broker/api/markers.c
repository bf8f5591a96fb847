/* WriteTxnMarkers (27), from transaction coordinators and from operators who abort a hanging transaction. */
#include "api/request.h"

#include <errno.h>

#include "api/guards.h"
#include "group/coordinator.h"
#include "replica/replica_manager.h"
#include "wire/write_txn_markers.h"

struct markers {
        struct api_request *request;
        struct write_txn_markers_response response;
        struct list writes;
        _Atomic int64_t unanswered;
};

struct partition_marker {
        struct marker_write write;
        struct list node;
        struct markers *all;
        int16_t *error;
};

static void release(struct markers *all)
{
        if (atomic_fetch_sub(&all->unanswered, 1) == 1)
                api_reply(all->request, &all->response);
}

static void on_written(struct marker_write *w, int16_t error)
{
        struct partition_marker *m = container_of(w, struct partition_marker, write);

        *m->error = error;
        release(m->all);
}

static int add_topic(struct markers *all, const struct txn_marker *marker, const struct txn_topic *t,
                     struct txn_topic_result *to)
{
        struct arena *a = &all->request->arena;
        struct txn_partition_result *results = WIRE_NEW(a, txn_partition_result, (size_t)t->partitions.n);
        struct partition_marker *m = arena_alloc(a, (size_t)t->partitions.n + 1, sizeof(*m));

        if (!results || !m)
                return -ENOMEM;
        *to = (struct txn_topic_result){t->name, {results, t->partitions.n}};
        for (int32_t i = 0; i < t->partitions.n; i++) {
                results[i].partition_index = t->partitions.items[i];
                m[i] = (struct partition_marker){.write = {.marker = *marker,
                                                           .topic = t->name,
                                                           .partition = t->partitions.items[i],
                                                           .done = on_written},
                                                 .all = all,
                                                 .error = &results[i].error_code};
                list_push_back(&all->writes, &m[i].node);
                all->unanswered++;
        }
        return 0;
}

static int add_markers(struct markers *all, const struct write_txn_markers_request *req)
{
        struct arena *a = &all->request->arena;
        struct write_txn_markers_response_marker *to =
                WIRE_NEW(a, write_txn_markers_response_marker, (size_t)req->markers.n);
        int r = to ? 0 : -ENOMEM;

        all->response = (struct write_txn_markers_response){{to, req->markers.n}};
        for (int32_t i = 0; r == 0 && i < req->markers.n; i++) {
                const struct write_txn_markers_request_marker *from = &req->markers.items[i];
                const struct txn_marker marker = {from->producer_id, from->coordinator_epoch,
                                                  from->producer_epoch, from->committed};

                to[i] = (struct write_txn_markers_response_marker){
                        from->producer_id,
                        {WIRE_NEW(a, txn_topic_result, (size_t)from->topics.n), from->topics.n}};
                r = to[i].topics.items ? 0 : -ENOMEM;
                for (int32_t k = 0; r == 0 && k < from->topics.n; k++)
                        r = add_topic(all, &marker, &from->topics.items[k], &to[i].topics.items[k]);
        }
        return r;
}

static void write_one(const struct api_env *env, struct marker_write *w)
{
        enum internal_topic topic = internal_topic_find(w->topic);

        if (w->marker.producer_id < 0 || w->marker.producer_epoch < 0 || topic == INTERNAL_TRANSACTIONS)
                on_written(w, KAFKA_INVALID_REQUEST);
        else if (topic == INTERNAL_OFFSETS)
                group_coordinator_write_marker(env->groups, w);
        else
                replica_manager_write_marker(env->replicas, w);
}

void api_handle_write_txn_markers(struct api_request *r)
{
        bool allowed =
                api_may(r, ACL_ALTER, THE_CLUSTER) || api_authorize(r, ACL_CLUSTER_ACTION, THE_CLUSTER);
        struct markers *all = arena_alloc(&r->arena, 1, sizeof(*all));

        if (all) {
                *all = (struct markers){.request = r, .unanswered = 1};
                list_init(&all->writes);
        }
        if (!all || add_markers(all, r->body) < 0) {
                api_abort(r);
                return;
        }
        list_for_each (node, &all->writes) {
                struct marker_write *w = &list_entry(node, struct partition_marker, node)->write;

                if (allowed)
                        write_one(&r->api->env, w);
                else
                        on_written(w, KAFKA_CLUSTER_AUTHORIZATION_FAILED);
        }
        release(all);
}
