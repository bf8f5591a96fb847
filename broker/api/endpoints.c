/* Responses are built with the inter-broker listener's addresses. Clients of another listener get its own. */
#include "api/request.h"

#include "replica/metadata_cache.h"
#include "wire/metadata.h"
#include "wire/node_endpoint.h"

bool api_translate_endpoint(struct api_request *r, int32_t broker_id, struct wire_str *host, int32_t *port)
{
        return !r->listener->secondary || metadata_cache_endpoint(r->api->env.metadata, broker_id,
                                                                  r->listener->name, &r->arena, host, port);
}

void api_translate_hints(struct api_request *r, struct node_endpoint *nodes, int32_t *n)
{
        int32_t kept = 0;

        for (int32_t i = 0; i < *n; i++)
                if (api_translate_endpoint(r, nodes[i].node_id, &nodes[i].host, &nodes[i].port))
                        nodes[kept++] = nodes[i];
        *n = kept;
}

static void hide_broker(struct metadata_response *res, int32_t id, int16_t error)
{
        if (res->controller_id == id)
                res->controller_id = -1;
        for (int32_t i = 0; i < res->topics.n; i++)
                for (int32_t k = 0; k < res->topics.items[i].partitions.n; k++) {
                        struct metadata_response_partition *p = &res->topics.items[i].partitions.items[k];

                        if (p->leader_id == id) {
                                p->leader_id = -1;
                                p->error_code = error;
                        }
                }
}

void api_translate_metadata(struct api_request *r, struct metadata_response *res)
{
        int32_t kept = 0;

        for (int32_t i = 0; i < res->brokers.n; i++) {
                struct metadata_response_broker b = res->brokers.items[i];

                if (api_translate_endpoint(r, b.node_id, &b.host, &b.port))
                        res->brokers.items[kept++] = b;
                else
                        hide_broker(res, b.node_id,
                                    r->header.api_version >= 6 ? KAFKA_LISTENER_NOT_FOUND
                                                               : KAFKA_LEADER_NOT_AVAILABLE);
        }
        res->brokers.n = kept;
}
