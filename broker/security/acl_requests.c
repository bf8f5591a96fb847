/* CreateAcls, DescribeAcls and DeleteAcls. */
#include "security/acl_znodes.h"

#include <errno.h>

#include "security/records.h"
#include "wire/error.h"

#define FILTER_OF(f)                                                                                         \
        ((struct acl){(f)->resource_type_filter, (f)->resource_name_filter, (f)->pattern_type_filter,        \
                      (f)->principal_filter, (f)->host_filter, (f)->operation, (f)->permission_type})

int acls_create(struct zk_admin *z, const struct create_acls_request *req, struct arena *a,
                struct create_acls_response *res)
{
        res->results.items = WIRE_NEW(a, create_acls_response_result, (size_t)req->creations.n);
        if (!res->results.items)
                return -ENOMEM;
        for (int32_t i = 0; i < req->creations.n; i++) {
                struct create_acls_response_result *out = &res->results.items[res->results.n++];

                out->error_code = KAFKA_INVALID_REQUEST;
                out->error_message = wire_str(acl_problem(&req->creations.items[i]));
                if (!out->error_message.data)
                        out->error_code = record_error(acls_change(z, &req->creations.items[i], true),
                                                       &out->error_message);
        }
        return 0;
}

/* @loaded: the result of acls_load(). */
static int16_t select_acls(const struct acl_set *set, int loaded, const struct acl *filter, struct buf *out,
                           struct wire_str *ret_message)
{
        if (acl_filter_is_valid(filter))
                return record_error(loaded < 0 ? loaded : acl_set_select(set, filter, out), ret_message);
        *ret_message =
                wire_str("the filter has an unknown resource type, pattern type, operation or permission");
        return KAFKA_INVALID_REQUEST;
}

int acls_describe(struct zk_admin *z, const struct describe_acls_request *req, struct acl_set *set,
                  struct describe_acls_response *res)
{
        cleanup_with(buf_donep) struct buf found = {0};
        struct describe_acls_response_resource *last = NULL;
        struct describe_acls_response_acl *entries;
        size_t n;

        res->error_code =
                select_acls(set, acls_load(z, NULL, set), &FILTER_OF(req), &found, &res->error_message);
        n = found.len / sizeof(struct acl);
        entries = WIRE_NEW(&set->arena, describe_acls_response_acl, n);
        res->resources.items = WIRE_NEW(&set->arena, describe_acls_response_resource, n);
        if (!entries || !res->resources.items)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                const struct acl *a = (struct acl *)found.data + i;

                if (!last || last->resource_name.data !=
                                     a->resource_name.data) { /* a list shares one copy of its name */
                        last = &res->resources.items[res->resources.n++];
                        *last = (struct describe_acls_response_resource){a->resource_type,
                                                                         a->resource_name,
                                                                         a->resource_pattern_type,
                                                                         {entries + i, 0}};
                }
                last->acls.items[last->acls.n++] = (struct describe_acls_response_acl){
                        a->principal, a->host, a->operation, a->permission_type};
        }
        return 0;
}

static int delete_all(struct zk_admin *z, const struct acl *acls, size_t n, struct arena *arena,
                      struct delete_acls_response_filter_result *out)
{
        out->matching_acls.items = WIRE_NEW(arena, delete_acls_response_matching_acl, n);
        if (!out->matching_acls.items)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                const struct acl *a = &acls[i];
                struct wire_str message;
                int16_t error = record_error(acls_change(z, a, false), &message);

                out->matching_acls.items[out->matching_acls.n++] = (struct delete_acls_response_matching_acl){
                        error,        message, a->resource_type, a->resource_name,  a->resource_pattern_type,
                        a->principal, a->host, a->operation,     a->permission_type};
        }
        return 0;
}

int acls_delete(struct zk_admin *z, const struct delete_acls_request *req, struct acl_set *set,
                struct delete_acls_response *res)
{
        int loaded = acls_load(z, NULL, set), r = 0;

        res->filter_results.items =
                WIRE_NEW(&set->arena, delete_acls_response_filter_result, (size_t)req->filters.n);
        if (!res->filter_results.items)
                return -ENOMEM;
        for (int32_t i = 0; r == 0 && i < req->filters.n; i++) {
                struct delete_acls_response_filter_result *out =
                        &res->filter_results.items[res->filter_results.n++];
                cleanup_with(buf_donep) struct buf found = {0};

                out->error_code = select_acls(set, loaded, &FILTER_OF(&req->filters.items[i]), &found,
                                              &out->error_message);
                r = delete_all(z, (struct acl *)found.data, found.len / sizeof(struct acl), &set->arena, out);
        }
        return r;
}
