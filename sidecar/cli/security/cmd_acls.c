/* stepdown acls: list, add and remove ACLs. */
#include "auth/acl.h"
#include "auth/security_settings.h"
#include "cli/common/json_out.h"
#include "cli/common/table.h"
#include "cli/common/verbs.h"
#include "cli/security/security_ask.h"
#include "wire/delete_acls.h"
#include "wire/describe_acls.h"

struct options {
        struct cluster_options where;
        const char *principal, *host, *operations, *names[N_ACL_RESOURCES];
        bool cluster, prefixed, deny;
};

#define AT(member) offsetof(struct options, member)
static const struct cli_option options[] = {
        {"principal", CLI_STRING, AT(principal), "User:NAME", "whom the ACLs apply to; User:* is everyone", 0,
         0},
        {"operation", CLI_STRING, AT(operations), "NAME,…", "operations, such as Read,Write or All", 0, 0},
        {"topic", CLI_STRING, AT(names[ACL_TOPIC]), "NAME", "a topic, or * for all", 0, 0},
        {"group", CLI_STRING, AT(names[ACL_GROUP]), "NAME", "a consumer group, or * for all", 0, 0},
        {"transactional-id", CLI_STRING, AT(names[ACL_TRANSACTIONAL_ID]), "NAME",
         "a transactional ID, or * for all", 0, 0},
        {"cluster", CLI_FLAG, AT(cluster), NULL, "the cluster resource", 0, 0},
        {"prefixed", CLI_FLAG, AT(prefixed), NULL, "the names are prefixes", 0, 0},
        {"deny", CLI_FLAG, AT(deny), NULL, "deny instead of allow", 0, 0},
        {"host", CLI_STRING, AT(host), "ADDRESS", "the client's IP address (default: any)", 0, 0},
        CLUSTER_KAFKA_OPTIONS(struct options, where),
};

enum action { LIST, ADD, REMOVE };

static int add_row(json_t *table, struct acl a)
{
        if (!acl_filter_is_valid(&a))
                return -EBADMSG;
        json_array_append_new(table, json_pack("{s:o, s:s, s:s, s:s, s:o, s:s, s:o}", "principal",
                                               json_out_str(a.principal), "permission",
                                               acl_permission_names[a.permission_type], "operation",
                                               acl_operation_names[a.operation], "resource_type",
                                               acl_resource_names[a.resource_type], "name",
                                               json_out_str(a.resource_name), "pattern",
                                               acl_pattern_names[a.resource_pattern_type], "host",
                                               json_out_str(a.host)));
        return 0;
}

static int list(struct cluster *c, struct acl f, json_t *table)
{
        const struct describe_acls_request req = {f.resource_type,  f.resource_name, f.resource_pattern_type,
                                                  f.principal,      f.host,          f.operation,
                                                  f.permission_type};
        struct describe_acls_response res;
        int r = security_ask(c, KEY_DESCRIBE_ACLS, &req, &res);

        if (r == 0)
                r = security_check(c, res.error_code, res.error_message);
        for (int32_t i = 0; r == 0 && i < res.resources.n; i++) {
                const struct describe_acls_response_resource *on = &res.resources.items[i];
                const struct describe_acls_response_acl *a = on->acls.items;

                for (int32_t k = 0; r == 0 && k < on->acls.n; k++)
                        r = add_row(table, (struct acl){on->resource_type, on->resource_name,
                                                        on->pattern_type, a[k].principal, a[k].host,
                                                        a[k].operation, a[k].permission_type});
        }
        return r;
}

static int add(struct cluster *c, struct acl a, json_t *table)
{
        struct create_acls_response res;
        int r = security_ask(c, KEY_CREATE_ACLS, &(struct create_acls_request){{&a, 1}}, &res);

        if (r == 0)
                r = res.results.n == 1 ? security_check(c, res.results.items->error_code,
                                                        res.results.items->error_message)
                                       : -EBADMSG;
        return r < 0 ? r : add_row(table, a);
}

static int remove_matching(struct cluster *c, struct acl f, json_t *table)
{
        struct delete_acls_request_filter filter = {
                f.resource_type, f.resource_name, f.resource_pattern_type, f.principal,
                f.host,          f.operation,     f.permission_type};
        struct delete_acls_response res;
        int r = security_ask(c, KEY_DELETE_ACLS, &(struct delete_acls_request){{&filter, 1}}, &res);

        if (r == 0)
                r = res.filter_results.n == 1 ? security_check(c, res.filter_results.items->error_code,
                                                               res.filter_results.items->error_message)
                                              : -EBADMSG;
        for (int32_t i = 0; r == 0 && i < res.filter_results.items->matching_acls.n; i++) {
                const struct delete_acls_response_matching_acl *a =
                        &res.filter_results.items->matching_acls.items[i];

                r = security_check(c, a->error_code, a->error_message);
                if (r == 0)
                        r = add_row(table,
                                    (struct acl){a->resource_type, a->resource_name, a->pattern_type,
                                                 a->principal, a->host, a->operation, a->permission_type});
        }
        return r;
}

static struct acl acl_of(const struct options *o, enum action action, int type, int operation)
{
        struct acl a = {(int8_t)type,      wire_str(o->names[type]), ACL_LITERAL, wire_str(o->principal),
                        wire_str(o->host), (int8_t)operation,        ACL_ALLOW};

        if (action == LIST || type == ACL_ANY)
                a.resource_pattern_type = ACL_MATCH;
        if (action == LIST)
                a.permission_type = ACL_ANY;
        if (action == ADD && !o->host)
                a.host = wire_str("*");
        if (o->prefixed && type != ACL_CLUSTER)
                a.resource_pattern_type = ACL_PREFIXED;
        if (o->deny)
                a.permission_type = ACL_DENY;
        return a;
}

static bool names_resource(const struct options *o)
{
        return o->cluster || o->names[ACL_TOPIC] || o->names[ACL_GROUP] || o->names[ACL_TRANSACTIONAL_ID];
}

static int apply(struct cluster *c, const struct options *o, enum action action, int operations)
{
        static int (*const actions[])(struct cluster *, struct acl, json_t *) = {list, add, remove_matching};
        json_auto_t *table = json_array();
        int r = 0;

        for (int type = ACL_ANY; type < N_ACL_RESOURCES; type++)
                for (int op = ACL_ANY; r == 0 && op < N_ACL_OPERATIONS; op++)
                        if ((operations & ACL_BIT(op)) &&
                            (o->names[type] || (type == ACL_ANY && !names_resource(o))))
                                r = actions[action](c, acl_of(o, action, type, op), table);
        if (r == 0 && action == REMOVE && json_array_size(table) == 0) {
                (void)snprintf(c->error, sizeof(c->error),
                               "no ACL matches; check --prefixed and --deny against stepdown acls list");
                return -ENOENT;
        }
        if (r == 0 && c->o->json)
                json_out_print(json_pack("{s:O}", "acls", table));
        else if (r == 0 || json_array_size(table) > 0)
                TABLE_PRINT(table, "principal", "permission", "operation", "resource_type", "name", "pattern",
                            "host");
        return r;
}

/* 0: malformed. */
static int parse_operations(const char *text)
{
        int bits = text ? 0 : ACL_BIT(ACL_ANY);

        for (struct wire_str name; text && list_next_item(&text, ',', &name);) {
                int op = find_name(acl_operation_names, name);

                if (op <= ACL_ANY)
                        return 0;
                bits |= ACL_BIT(op);
        }
        return bits;
}

static int run(const struct cli_verb *verb, int argc, char **argv)
{
        cleanup_with(cluster_closep) struct cluster c = {0};
        struct options o = {.where = CLUSTER_DEFAULTS};
        int n_args, action, r;

        if (!cli_begin(verb, argc, argv, &o, &n_args, &r))
                return r;
        o.names[ACL_CLUSTER] = o.cluster ? ACL_CLUSTER_NAME : NULL;
        action = n_args == 1
                         ? find_name((const char *const[]){"list", "add", "remove", NULL}, wire_str(argv[1]))
                         : -1;
        if (action < LIST || action > REMOVE)
                return cli_usage(verb, "specify list, add or remove");
        if (parse_operations(o.operations) == 0)
                return cli_usage(verb, "--operation takes " ACL_OPERATIONS_HELP);
        if (o.principal ? !strchr(o.principal, ':') : action != LIST)
                return cli_usage(verb, "specify --principal User:NAME");
        if (action == ADD && (!o.operations || !names_resource(&o)))
                return cli_usage(
                        verb, "add needs --operation, and --topic, --group, --transactional-id or --cluster");
        r = cluster_open(&c, verb->name, &o.where);
        if (r != CLI_OK)
                return r;
        r = apply(&c, &o, (enum action)action, parse_operations(o.operations));
        return r < 0 ? cluster_fail(&c, r) : CLI_OK;
}

const struct cli_verb cli_verb_acls = {
        .name = "acls",
        .synopsis = "list|add|remove [OPTIONS]",
        .summary = "manage access control lists",
        .details = "Prints the ACLs that it lists, adds or removes. For list and remove the options are "
                   "filters.",
        .examples = "stepdown acls add --principal User:alice --operation Read --topic orders",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = cli_common_exits,
        .run = run,
        .actions = "list|add|remove",
};
