/* Authorization of responses that list resources. What was requested by name is denied; the rest is omitted.
 */
#include "api/guards.h"

#include "group/call.h"
#include "wire/consumer_group_describe.h"
#include "wire/describe_groups.h"
#include "wire/list_groups.h"
#include "wire/metadata.h"
#include "wire/offset_fetch.h"

#define GROUP_OPERATIONS (ACL_BIT(ACL_READ) | ACL_BIT(ACL_DELETE) | ACL_BIT(ACL_DESCRIBE))

void filter_metadata(struct api_request *r, const struct metadata_request *req, struct metadata_response *res)
{
        bool by_id = false;
        int32_t kept = 0;

        for (int32_t i = 0; i < req->topics.n; i++)
                by_id |= !uuid_is_zero(&req->topics.items[i].topic_id);
        for (int32_t i = 0; i < res->topics.n; i++) {
                const struct metadata_response_topic t = res->topics.items[i];
                struct metadata_response_topic *out = &res->topics.items[kept];

                if (req->topics.n <= 0 && !api_may(r, ACL_DESCRIBE, ACL_TOPIC, t.name))
                        continue;
                kept++;
                *out = t;
                if (req->topics.n <= 0 || t.error_code == KAFKA_UNKNOWN_TOPIC_ID ||
                    api_authorize(r, ACL_DESCRIBE, ACL_TOPIC, t.name))
                        continue;
                wire_init_struct(&metadata_response_topic_wire, out);
                out->error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED;
                out->name = by_id ? wire_str(r->header.api_version >= 12 ? NULL : "") : t.name;
                if (by_id)
                        out->topic_id = t.topic_id;
        }
        res->topics.n = kept;
}

static void filter_offsets(struct api_request *r, bool named, struct offset_fetch_response_topic *topics,
                           int32_t *n)
{
        int32_t kept = 0;

        for (int32_t i = 0; i < *n; i++) {
                /* An unknown ID has no name, and reveals nothing. */
                bool allowed = (topics[i].name.len == 0 && !uuid_is_zero(&topics[i].topic_id)) ||
                               (named ? api_authorize : api_may)(r, ACL_DESCRIBE, ACL_TOPIC, topics[i].name);
                struct offset_fetch_response_partition *p = topics[i].partitions.items;

                for (int32_t k = 0; !allowed && k < topics[i].partitions.n; k++)
                        if (p[k].error_code != KAFKA_GROUP_AUTHORIZATION_FAILED)
                                p[k] = (struct offset_fetch_response_partition){
                                        p[k].partition_index, -1, -1, wire_str(""),
                                        KAFKA_TOPIC_AUTHORIZATION_FAILED};
                if (allowed || named)
                        topics[kept++] = topics[i];
        }
        *n = kept;
}

static void filter_offset_fetch(struct api_request *r, const struct offset_fetch_request *req,
                                struct offset_fetch_response *res)
{
        filter_offsets(r, req->topics.n >= 0, res->topics.items, &res->topics.n);
        for (int32_t i = 0; i < res->groups.n; i++)
                filter_offsets(r, req->groups.items[i].topics.n >= 0, res->groups.items[i].topics.items,
                               &res->groups.items[i].topics.n);
}

static void filter_list(struct api_request *r, struct list_groups_response *res)
{
        int32_t kept = 0;

        for (int32_t i = 0; i < res->groups.n; i++)
                if (api_may(r, ACL_DESCRIBE, ACL_GROUP, res->groups.items[i].group_id))
                        res->groups.items[kept++] = res->groups.items[i];
        res->groups.n = kept;
}

static void filter_classic(struct api_request *r, const struct describe_groups_request *req,
                           struct describe_groups_response *res)
{
        for (int32_t i = 0; req->include_authorized_operations && i < res->groups.n; i++)
                res->groups.items[i].authorized_operations =
                        GROUP_OPERATIONS & api_allowed(r, ACL_GROUP, res->groups.items[i].group_id);
}

static bool authorize_assignment(struct api_request *r, const struct described_assignment *a)
{
        for (int32_t i = 0; i < a->topic_partitions.n; i++)
                if (!api_authorize(r, ACL_DESCRIBE, ACL_TOPIC, a->topic_partitions.items[i].topic_name))
                        return false;
        return true;
}

static void filter_consumer(struct api_request *r, const struct consumer_group_describe_request *req,
                            struct consumer_group_describe_response *res)
{
        for (int32_t i = 0; i < res->groups.n; i++) {
                struct consumer_group_describe_response_group *g = &res->groups.items[i];

                if (req->include_authorized_operations)
                        g->authorized_operations = GROUP_OPERATIONS & api_allowed(r, ACL_GROUP, g->group_id);
                for (int32_t k = 0; k < g->members.n; k++)
                        if (!authorize_assignment(r, &g->members.items[k].assignment) ||
                            !authorize_assignment(r, &g->members.items[k].target_assignment)) {
                                g->error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED;
                                g->members.n = 0;
                        }
        }
}

void filter_groups(struct api_request *r, struct group_call *c)
{
        if (c->key == KEY_OFFSET_FETCH)
                filter_offset_fetch(r, c->request, c->response);
        else if (c->key == KEY_LIST_GROUPS && !api_may(r, ACL_DESCRIBE, THE_CLUSTER))
                filter_list(r, c->response);
        else if (c->key == KEY_DESCRIBE_GROUPS)
                filter_classic(r, c->request, c->response);
        else if (c->key == KEY_CONSUMER_GROUP_DESCRIBE)
                filter_consumer(r, c->request, c->response);
}
