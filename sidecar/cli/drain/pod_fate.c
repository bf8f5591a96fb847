#include "cli/drain/pod_fate.h"

#include <stdio.h>
#include <string.h>

#include "driver/query.h"
#include "kube/api_server.h"
#include "kube/pod_core.h"

#define CLUSTER_CALL_MS    2000
#define CLUSTER_BODY_BYTES (16 << 20)

struct reader {
        struct loop *loop;
        struct api_server *api;
        json_t *objects; /* owns those that the facts point to */
        struct fate_object *target;
};

static void reader_done(struct reader *r)
{
        (void)api_server_free(r->api);
        (void)loop_free(r->loop);
        json_decref(r->objects);
}

static void on_object(const struct api_reply *reply, void *userdata)
{
        struct reader *r = userdata;

        r->target->status = reply->status;
        if (reply->object && json_array_append(r->objects, reply->object) == 0)
                r->target->json = reply->object;
        loop_stop(r->loop);
}

/* False without a response. */
static bool read_object(struct reader *r, const char *path, struct fate_object *ret)
{
        r->target = ret;
        return api_server_call(r->api, "GET", path, NULL, on_object, r, NULL) == 0 &&
               loop_run(r->loop) == 0 && ret->status != 0;
}

static void read_objects(struct reader *r, const char *identity, struct fate_facts *f)
{
        char namespace[254], pod[254], path[600];

        if (sscanf(identity, "%253[a-z0-9-]/%253[a-z0-9.-]", namespace, pod) != 2)
                return;
        f->ordinal = pod_ordinal(pod);
        if (f->ordinal < 0)
                return;
        (void)snprintf(path, sizeof(path), "/apis/apps/v1/namespaces/%s/statefulsets/%.*s", namespace,
                       (int)(strrchr(pod, '-') - pod), pod);
        if (!read_object(r, path, &f->set))
                return;
        (void)snprintf(path, sizeof(path), "/api/v1/namespaces/%s", namespace);
        if (!read_object(r, path, &f->namespace))
                return;
        (void)snprintf(path, sizeof(path), "/api/v1/namespaces/%s/pods/%s", namespace, pod);
        (void)read_object(r, path, &f->pod); /* the judge sees a failure */
}

static const struct cluster_doc *read_cluster(const struct sidecar_config *config, struct document *ret)
{
        const struct driver_request request = {.op = DRIVER_CLUSTER, .broker = -1};
        struct driver_config where = sidecar_config_driver(config);

        where.call_timeout_ms = CLUSTER_CALL_MS;
        where.limits.body_bytes = CLUSTER_BODY_BYTES;
        if (query_run(&where, &request, (struct query_policy){0}, query_keep_document, ret) < 0 || !ret->json)
                return NULL;
        return &ret->cluster;
}

enum pod_fate pod_fate_read(const struct sidecar_config *config)
{
        cleanup_with(reader_done) struct reader reader = {.objects = json_array()};
        cleanup_with(document_done) struct document cluster = {0};
        cleanup_with(freep) char *error = NULL;
        struct fate_facts facts = {0};

        if (!config->kubernetes_pod[0])
                return FATE_UNASKED;
        if (loop_new("fate", &reader.loop) == 0 &&
            api_server_new(reader.loop, config, &reader.api, &error) == 0)
                read_objects(&reader, config->kubernetes_pod, &facts);
        if (fate_set_ends(&facts))
                facts.cluster = read_cluster(config, &cluster);
        return fate_judge(&facts);
}
