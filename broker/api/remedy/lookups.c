/* The remedies for Metadata and FindCoordinator. */
#include "api/remedy/failover_wait.h"
#include "api/remedy/remedy.h"
#include "api/session.h"
#include "base/clock.h"
#include "replica/metadata_failover.h"

static bool leads_any(const struct metadata_response *res, int32_t broker_id)
{
        for (int32_t i = 0; i < res->topics.n; i++)
                for (int32_t k = 0; k < res->topics.items[i].partitions.n; k++)
                        if (res->topics.items[i].partitions.items[k].leader_id == broker_id)
                                return true;
        return false;
}

static bool has_partitions(const struct metadata_response *res)
{
        for (int32_t i = 0; i < res->topics.n; i++)
                if (res->topics.items[i].partitions.n > 0)
                        return true;
        return false;
}

/* Tools find the brokers by asking for all topics, for none, or for one that does not exist, and must see
 * every broker. Consumers send such requests too, for example to find their coordinator. */
static bool is_from_application(const struct api_request *r, const struct metadata_response *res)
{
        const struct metadata_request *req = r->body;

        return (req->topics.n > 0 && has_partitions(res)) || atomic_load(&r->session->has_validated);
}

static void omit_drained(struct api_request *r, struct metadata_response *res)
{
        int64_t now_ms = clock_mono_ms();
        bool controller_omitted = false;
        int32_t kept = 0;

        for (int32_t i = 0; i < res->brokers.n; i++) {
                int32_t id = res->brokers.items[i].node_id;
                struct metadata_broker b;

                if (!metadata_cache_broker(r->api->env.metadata, id, &b) || b.drained_ms == 0 ||
                    now_ms >= b.drained_ms + r->api->env.forwarding_ms || leads_any(res, id))
                        res->brokers.items[kept++] = res->brokers.items[i];
                else if (id == res->controller_id)
                        controller_omitted = true;
        }
        if (kept == 0)
                return;
        res->brokers.n = kept;
        /* kafkajs fails an admin call if the controller is not listed. Any broker forwards such calls. */
        if (controller_omitted)
                res->controller_id = res->brokers.items[0].node_id;
}

static bool names_suspect(const struct api_request *r, const struct find_coordinator_response *res)
{
        for (int32_t i = 0; i < res->coordinators.n; i++)
                if (metadata_cache_is_suspect(r->api->env.metadata, res->coordinators.items[i].node_id))
                        return true;
        return r->header.api_version < 4 && metadata_cache_is_suspect(r->api->env.metadata, res->node_id);
}

static bool hold_in_failover(struct api_request *r)
{
        return remedy_applies(r, REMEDY_HOLD_IN_FAILOVER) && failover_wait_hold(r->api->failover_wait, r);
}

bool remedy_hold_coordinator(struct api_request *r, const struct find_coordinator_response *res)
{
        return names_suspect(r, res) && hold_in_failover(r);
}

bool remedy_hold_metadata(struct api_request *r)
{
        return metadata_cache_names_suspect(r->api->env.metadata, r->body, r->header.api_version) &&
               hold_in_failover(r);
}

void remedy_amend_metadata(struct api_request *r, struct metadata_response *res)
{
        if (remedy_applies(r, REMEDY_OMIT_DRAINED) && is_from_application(r, res))
                omit_drained(r, res);
        if (remedy_applies(r, REMEDY_LIST_CRASHED) && is_from_application(r, res))
                metadata_cache_list_suspect(r->api->env.metadata,
                                            r->listener->secondary ? r->listener->name : "", &r->arena, res);
        strays_amend_metadata(r, res);
}
