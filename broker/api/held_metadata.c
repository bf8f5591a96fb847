#include "api/held_metadata.h"

#include "api/drain_wait.h"
#include "api/session.h"
#include "replica/metadata_failover.h"
#include "wire/metadata.h"

static struct metadata_response_broker *find_broker(const struct metadata_response *res, int32_t id)
{
        for (int32_t i = 0; i < res->brokers.n; i++)
                if (res->brokers.items[i].node_id == id)
                        return &res->brokers.items[i];
        return NULL;
}

/* As the client's listener shows it now, in the request's arena. */
static struct metadata_response_broker *describe_broker(struct api_request *r, int32_t id)
{
        const struct metadata_request no_topics = {0};
        struct metadata_response res;

        /* In version 0, an empty list would mean all topics. */
        if (metadata_cache_fill_response(r->api->env.metadata, &no_topics, 1, &r->arena, &res) < 0)
                return NULL;
        api_translate_metadata(r, &res);
        return find_broker(&res, id);
}

bool held_metadata_begin(struct api_request *r)
{
        int32_t id = metadata_cache_named_suspect(r->api->env.metadata, r->body, r->header.api_version);

        if (id < 0)
                return false;
        if (!r->suspect && r->session->use.library == LIBRARY_RDKAFKA)
                r->suspect = describe_broker(r, id);
        return drain_wait_hold(r->api->failover_wait, r);
}

void held_metadata_keep_suspect(struct api_request *r, struct metadata_response *res)
{
        struct metadata_response_broker *brokers;

        if (!r->suspect || find_broker(res, r->suspect->node_id))
                return;
        brokers = arena_alloc(&r->arena, (size_t)res->brokers.n + 1, sizeof(*brokers));
        if (!brokers)
                return;
        for (int32_t i = 0; i < res->brokers.n; i++)
                brokers[i] = res->brokers.items[i];
        brokers[res->brokers.n++] = *r->suspect;
        res->brokers.items = brokers;
}
