/* ListConfigResources (74): the topics and the live brokers. Other resource types have no configuration here.
 */
#include "api/request.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "replica/metadata_cache.h"
#include "wire/describe_configs.h"
#include "wire/list_config_resources.h"
#include "wire/metadata.h"

#define BROKER_ID_SIZE 12

static bool is_wanted(const struct list_config_resources_request *req, int8_t type)
{
        return req->resource_types.n == 0 ||
               memchr(req->resource_types.items, type, (size_t)req->resource_types.n);
}

/* Kafka also has broker loggers, client metrics and groups, of which Stepdown lists none. */
static bool has_unknown_type(const struct list_config_resources_request *req)
{
        static const int8_t known[] = {CONFIG_ENTITY_TOPIC, CONFIG_ENTITY_BROKER, 8, 16, 32};

        for (int32_t i = 0; i < req->resource_types.n; i++)
                if (!memchr(known, req->resource_types.items[i], sizeof(known)))
                        return true;
        return false;
}

static int list_resources(struct api_request *r, struct list_config_resources_response *res)
{
        struct list_config_resources_response_resource *all;
        struct metadata_response m;
        char *ids;
        int32_t n = 0;

        if (has_unknown_type(r->body)) {
                res->error_code = KAFKA_UNSUPPORTED_VERSION;
                return 0;
        }
        if (metadata_cache_is_filling(r->api->env.metadata, clock_mono_ms()))
                return -EAGAIN; /* the missing topics would pass for deleted */
        if (metadata_cache_fill_response(r->api->env.metadata, &(struct metadata_request){.topics.n = -1}, 12,
                                         &r->arena, &m) < 0)
                return -ENOMEM;
        all = WIRE_NEW(&r->arena, list_config_resources_response_resource,
                       (size_t)m.brokers.n + (size_t)m.topics.n);
        ids = arena_alloc(&r->arena, (size_t)m.brokers.n + 1, BROKER_ID_SIZE);
        if (!all || !ids)
                return -ENOMEM;
        for (int32_t i = is_wanted(r->body, CONFIG_ENTITY_BROKER) ? m.brokers.n : 0; i-- > 0;
             ids += BROKER_ID_SIZE) {
                (void)snprintf(ids, BROKER_ID_SIZE, "%" PRId32, m.brokers.items[i].node_id);
                all[n++] =
                        (struct list_config_resources_response_resource){wire_str(ids), CONFIG_ENTITY_BROKER};
        }
        for (int32_t i = is_wanted(r->body, CONFIG_ENTITY_TOPIC) ? m.topics.n : 0; i-- > 0;)
                all[n++] = (struct list_config_resources_response_resource){m.topics.items[i].name,
                                                                            CONFIG_ENTITY_TOPIC};
        res->resources.items = all;
        res->resources.n = n;
        return 0;
}

void api_handle_list_config_resources(struct api_request *r)
{
        struct list_config_resources_response res = {0};

        api_reply(r, list_resources(r, &res) < 0 ? NULL : &res);
}
