#include "security/quota_requests.h"

#include <errno.h>

#include "security/records.h"
#include "wire/error.h"

#define ENTRIES_MAX  1000
#define ENTITY_FORMS "an entity is a user, a client-id, one of each, or an ip"

static int index_of(const char *const *names, int n, struct wire_str name)
{
        while (n > 0 && !wire_str_equal(name, names[n - 1]))
                n--;
        return n - 1;
}

/* Adds @type to the bits of @seen. false: one entity cannot have these types. */
static bool add_type(unsigned *seen, int type)
{
        if (type < 0 || *seen & 1U << type)
                return false;
        *seen |= 1U << type;
        return *seen == 1U << QUOTA_IP || !(*seen & 1U << QUOTA_IP);
}

struct filter {
        const struct describe_client_quotas_request_component *by_type[N_QUOTA_TYPES];
        bool strict;
};

static int16_t read_filter(const struct describe_client_quotas_request *req, struct filter *f,
                           struct wire_str *ret_message)
{
        unsigned seen = 0;

        for (int32_t i = 0; i < req->components.n; i++) {
                const struct describe_client_quotas_request_component *c = &req->components.items[i];
                int type = index_of(quota_type_names, N_QUOTA_TYPES, c->entity_type);

                *ret_message = wire_str(ENTITY_FORMS);
                if (!add_type(&seen, type))
                        return type < 0 && c->entity_type.len > 0 ? KAFKA_UNSUPPORTED_VERSION
                                                                  : KAFKA_INVALID_REQUEST;
                *ret_message = wire_str("match a name (0), the default (1) or any (2)");
                if (c->match_type < QUOTA_MATCH_NAME || c->match_type > QUOTA_MATCH_ANY ||
                    (c->match_type == QUOTA_MATCH_NAME && c->match.len < 0))
                        return KAFKA_INVALID_REQUEST;
                f->by_type[type] = c;
        }
        return KAFKA_NONE;
}

static bool matches(const struct filter *f, const struct quota_entity *e)
{
        for (int type = 0; type < N_QUOTA_TYPES; type++) {
                const struct describe_client_quotas_request_component *c = f->by_type[type];
                struct wire_str name = e->names[type];

                if (name.len == 0 ? c != NULL : !c && f->strict)
                        return false;
                if (c && c->match_type != QUOTA_MATCH_ANY &&
                    !wire_str_same(name, c->match_type == QUOTA_MATCH_NAME ? c->match : WIRE_NULL_STR))
                        return false;
        }
        return true;
}

static int describe(const struct quota *q, struct arena *a, struct describe_client_quotas_response_entry *out)
{
        out->entity.items = WIRE_NEW(a, quota_component, N_QUOTA_TYPES);
        out->values.items = WIRE_NEW(a, describe_client_quotas_response_value, N_QUOTA_KINDS);
        if (!out->entity.items || !out->values.items)
                return -ENOMEM;
        for (int type = 0; type < N_QUOTA_TYPES; type++)
                if (q->entity.names[type].len != 0)
                        out->entity.items[out->entity.n++] = (struct quota_component){
                                wire_str(quota_type_names[type]), q->entity.names[type]};
        for (int kind = 0; kind < N_QUOTA_KINDS; kind++)
                if (q->values[kind] >= 0)
                        out->values.items[out->values.n++] = (struct describe_client_quotas_response_value){
                                wire_str(quota_keys[kind]), q->values[kind]};
        return 0;
}

int quotas_describe(const struct quota_set *set, int error, const struct describe_client_quotas_request *req,
                    struct arena *a, struct describe_client_quotas_response *res)
{
        struct filter filter = {.strict = req->strict};

        res->error_code = read_filter(req, &filter, &res->error_message);
        if (res->error_code == KAFKA_NONE)
                res->error_code = record_error(error, &res->error_message);
        if (res->error_code != KAFKA_NONE) {
                res->entries.n = -1;
                return 0;
        }
        res->entries.items = WIRE_NEW(a, describe_client_quotas_response_entry, set->count);
        if (!res->entries.items)
                return -ENOMEM;
        for (const struct quota *q = set->first; q; q = q->next)
                if (matches(&filter, &q->entity) && !quota_is_empty(q) &&
                    describe(q, a, &res->entries.items[res->entries.n++]) < 0)
                        return -ENOMEM;
        return 0;
}

/* Returns the problem, or NULL. */
static const char *read_entity(const struct alter_client_quotas_request_entry *change, struct quota_entity *e)
{
        unsigned seen = 0;

        for (int32_t i = 0; i < change->entity.n; i++) {
                struct wire_str name = change->entity.items[i].entity_name;
                int type = index_of(quota_type_names, N_QUOTA_TYPES, change->entity.items[i].entity_type);

                if (!add_type(&seen, type))
                        return ENTITY_FORMS;
                if (name.len == 0 || name.len > QUOTA_NAME_MAX_BYTES || wire_str_equal(name, ".") ||
                    wire_str_equal(name, "..") || (name.len > 0 && memchr(name.data, '\0', (size_t)name.len)))
                        return "a name must be 1 to 512 bytes of text, other than '.' and '..'";
                e->names[type] = name;
        }
        return seen ? NULL : ENTITY_FORMS;
}

static const char *operation_problem(const struct alter_client_quotas_request_op *op,
                                     const struct quota_entity *e)
{
        int kind = index_of(quota_keys, N_QUOTA_KINDS, op->key);

        /* A user's znode also holds SCRAM credentials, and removing those needs another right. */
        if (kind < 0)
                return "unknown quota; use producer_byte_rate or consumer_byte_rate";
        if (op->remove)
                return NULL;
        /* Storing it would promise a limit that does not exist. */
        if (kind > QUOTA_FETCH || e->names[QUOTA_IP].len != 0)
                return "Stepdown enforces only producer_byte_rate and consumer_byte_rate, for users and "
                       "client IDs";
        return op->value >= 1 && op->value <= 0x1p63 && op->value == (double)(uint64_t)op->value
                       ? NULL
                       : "a quota must be a positive whole number of bytes per second";
}

static const char *operations_problem(const struct alter_client_quotas_request_entry *change,
                                      const struct quota_entity *e)
{
        unsigned seen = 0;

        for (int32_t i = 0; i < change->ops.n; i++) {
                const char *problem = operation_problem(&change->ops.items[i], e);
                unsigned bit;

                if (problem)
                        return problem;
                bit = 1U << index_of(quota_keys, N_QUOTA_KINDS, change->ops.items[i].key);
                if (seen & bit)
                        return "a request may change a quota only once";
                seen |= bit;
        }
        return NULL;
}

/* Neither of two entries for one entity is applied, because clients keep one result per entity. */
static int reject_repeated(const struct alter_client_quotas_request *req,
                           struct alter_client_quotas_response *res)
{
        cleanup_with(map_freep) struct map *results = map_new();

        if (!results)
                return -ENOMEM;
        for (int32_t i = 0; i < req->entries.n; i++) {
                struct alter_client_quotas_response_entry *out = &res->entries.items[i], *first;
                cleanup_with(buf_donep) struct buf key = {};
                struct quota_entity e = {0};

                buf_init(&key, SIZE_MAX);
                if (read_entity(&req->entries.items[i], &e))
                        continue;
                for (const struct wire_str *name = e.names; name < e.names + N_QUOTA_TYPES; name++)
                        if (buf_printf(&key, "%d:%.*s", (int)name->len, (int)MAX(name->len, 0),
                                       name->data ?: "") < 0)
                                return -ENOMEM;
                first = map_get(results, key.data, key.len);
                if (first)
                        first->error_message = out->error_message =
                                wire_str("a request may name an entity only once");
                else if (map_put(results, key.data, key.len, out) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int quotas_list_results(const struct alter_client_quotas_request *req, int16_t error, struct arena *a,
                        struct alter_client_quotas_response *res)
{
        res->entries.items = WIRE_NEW(a, alter_client_quotas_response_entry, (size_t)req->entries.n);
        if (!res->entries.items)
                return -ENOMEM;
        for (int32_t i = 0; i < req->entries.n; i++)
                res->entries.items[res->entries.n++] = (struct alter_client_quotas_response_entry){
                        error,
                        WIRE_NULL_STR,
                        {req->entries.items[i].entity.items, req->entries.items[i].entity.n}};
        return 0;
}

int quotas_alter(struct zk_admin *z, struct between_writes keep_up,
                 const struct alter_client_quotas_request *req, struct arena *a,
                 struct alter_client_quotas_response *res)
{
        int r = quotas_list_results(req, KAFKA_INVALID_REQUEST, a, res);

        if (r == 0 && req->entries.n <= ENTRIES_MAX)
                r = reject_repeated(req, res);
        for (int32_t i = 0; r == 0 && i < req->entries.n; i++) {
                const struct alter_client_quotas_request_entry *change = &req->entries.items[i];
                struct alter_client_quotas_response_entry *out = &res->entries.items[i];
                struct quota_entity entity = {0};
                const char *problem = req->entries.n > ENTRIES_MAX
                                              ? "change at most 1000 entities per request"
                                              : read_entity(change, &entity);

                if (out->error_message.len > 0)
                        continue;
                problem = problem ?: operations_problem(change, &entity);
                out->error_message = wire_str(problem);
                if (!problem)
                        out->error_code =
                                record_error(req->validate_only ? 0 : record_may_write(keep_up) ?: quota_store(z, &entity, change),
                                             &out->error_message);
        }
        return r;
}
