/* CreateAcls, DescribeAcls and DeleteAcls. */
#include "security/acl_znodes.h"

#include <errno.h>
#include <string.h>

#include "security/records.h"
#include "wire/error.h"
#include "zk/znode.h"

#define FILTER_OF(f)                                                                                         \
        ((struct acl){(f)->resource_type_filter, (f)->resource_name_filter, (f)->pattern_type_filter,        \
                      (f)->principal_filter, (f)->host_filter, (f)->operation, (f)->permission_type})

/* One ACL to add or to remove, and where its result goes. */
struct change {
        struct acl acl;
        int16_t *error_code;
        struct wire_str *error_message;
};

static int by_resource(const void *x, const void *y)
{
        const struct acl *a = x, *b = y;

        return a->resource_type - b->resource_type ?: a->resource_pattern_type - b->resource_pattern_type
               ?: a->resource_name.len - b->resource_name.len
               ?: memcmp(a->resource_name.data, b->resource_name.data, (size_t)a->resource_name.len);
}

/* Writes each resource pattern of the `struct change`s in @list once. */
static int apply(const struct acl_source *from, struct buf *list, bool present, struct arena *a)
{
        struct change *changes = (struct change *)list->data;
        size_t n = list->len / sizeof(*changes);
        struct acl *acls = arena_alloc(a, n + 1, sizeof(*acls));

        if (!acls)
                return -ENOMEM;
        if (n > 0)
                qsort(changes, n, sizeof(*changes), by_resource);
        for (size_t i = 0; i < n; i++)
                acls[i] = changes[i].acl;
        for (size_t first = 0, end = 0; first < n;) {
                struct acl_change patterns[RECORDS_AT_ONCE];
                int results[RECORDS_AT_ONCE];
                const int error = from->error ?: record_may_write(from->keep_up);
                size_t count = 0;

                for (; count < RECORDS_AT_ONCE && end < n; count++) {
                        patterns[count] = (struct acl_change){acls + end, 0, present};
                        for (; end < n && by_resource(patterns[count].acls, acls + end) == 0; end++)
                                patterns[count].n++;
                        results[count] = error;
                }
                if (error == 0)
                        acls_change(from->z, patterns, count, results);
                for (size_t k = 0; k < count; k++)
                        for (size_t i = 0; i < patterns[k].n; i++, first++)
                                *changes[first].error_code =
                                        record_error(results[k], changes[first].error_message);
        }
        return 0;
}

static bool is_utf8(const struct acl *a)
{
        return znode_text_valid(a->principal.data, (size_t)a->principal.len) &&
               znode_text_valid(a->resource_name.data, (size_t)a->resource_name.len);
}

int acls_create(const struct acl_source *from, const struct create_acls_request *req, struct arena *a,
                struct create_acls_response *res)
{
        cleanup_with(buf_donep) struct buf changes = {0};

        res->results.items = WIRE_NEW(a, create_acls_response_result, (size_t)req->creations.n);
        if (!res->results.items)
                return -ENOMEM;
        for (int32_t i = 0; i < req->creations.n; i++) {
                struct create_acls_response_result *out = &res->results.items[res->results.n++];
                const struct change c = {req->creations.items[i], &out->error_code, &out->error_message};

                out->error_code = KAFKA_INVALID_REQUEST;
                out->error_message = wire_str(acl_problem(&c.acl));
                if (out->error_message.data)
                        continue;
                if (!is_utf8(&c.acl))
                        out->error_code = record_error(-EILSEQ, &out->error_message);
                else if (buf_append(&changes, &c, sizeof(c)) < 0)
                        return -ENOMEM;
        }
        return apply(from, &changes, true, a);
}

static bool copy_text(struct arena *a, struct wire_str *s)
{
        s->data = arena_strndup(a, s->data, (size_t)s->len);
        return s->data;
}

/* The texts are copied to @a, because the set may change before the response is sent. */
static int16_t select_acls(const struct acl_source *from, const struct acl *filter, struct arena *a,
                           struct buf *out, struct wire_str *ret_message)
{
        int r;

        if (!acl_filter_is_valid(filter)) {
                *ret_message = wire_str(
                        "the filter has an unknown resource type, pattern type, operation or permission");
                return KAFKA_INVALID_REQUEST;
        }
        r = from->error ?: acl_set_select(from->set, filter, out);
        for (size_t i = 0; r == 0 && i < out->len / sizeof(struct acl); i++) {
                struct acl *x = (struct acl *)out->data + i;

                if (!copy_text(a, &x->resource_name) || !copy_text(a, &x->principal) ||
                    !copy_text(a, &x->host))
                        r = -ENOMEM;
        }
        if (r < 0)
                out->len = 0;
        return record_error(r, ret_message);
}

int acls_describe(const struct acl_source *from, const struct describe_acls_request *req, struct arena *arena,
                  struct describe_acls_response *res)
{
        cleanup_with(buf_donep) struct buf found = {0};
        struct describe_acls_response_resource *last = NULL;
        struct describe_acls_response_acl *entries;
        size_t n;

        res->error_code = select_acls(from, &FILTER_OF(req), arena, &found, &res->error_message);
        n = found.len / sizeof(struct acl);
        entries = WIRE_NEW(arena, describe_acls_response_acl, n);
        res->resources.items = WIRE_NEW(arena, describe_acls_response_resource, n);
        if (!entries || !res->resources.items)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                const struct acl *a = (struct acl *)found.data + i;

                if (!last || by_resource(a - 1, a) != 0) {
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

static int list_deletions(const struct acl *acls, size_t n, struct arena *arena,
                          struct delete_acls_response_filter_result *out, struct buf *changes)
{
        out->matching_acls.items = WIRE_NEW(arena, delete_acls_response_matching_acl, n);
        if (!out->matching_acls.items)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                struct delete_acls_response_matching_acl *m =
                        &out->matching_acls.items[out->matching_acls.n++];
                const struct acl *a = &acls[i];
                const struct change c = {*a, &m->error_code, &m->error_message};

                *m = (struct delete_acls_response_matching_acl){KAFKA_NONE,
                                                                WIRE_NULL_STR,
                                                                a->resource_type,
                                                                a->resource_name,
                                                                a->resource_pattern_type,
                                                                a->principal,
                                                                a->host,
                                                                a->operation,
                                                                a->permission_type};
                if (buf_append(changes, &c, sizeof(c)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int acls_delete(const struct acl_source *from, const struct delete_acls_request *req, struct arena *a,
                struct delete_acls_response *res)
{
        cleanup_with(buf_donep) struct buf changes = {0};
        int r = 0;

        res->filter_results.items = WIRE_NEW(a, delete_acls_response_filter_result, (size_t)req->filters.n);
        if (!res->filter_results.items)
                return -ENOMEM;
        for (int32_t i = 0; r == 0 && i < req->filters.n; i++) {
                struct delete_acls_response_filter_result *out =
                        &res->filter_results.items[res->filter_results.n++];
                cleanup_with(buf_donep) struct buf found = {0};

                out->error_code =
                        select_acls(from, &FILTER_OF(&req->filters.items[i]), a, &found, &out->error_message);
                r = list_deletions((struct acl *)found.data, found.len / sizeof(struct acl), a, out,
                                   &changes);
        }
        return r ?: apply(from, &changes, false, a);
}
