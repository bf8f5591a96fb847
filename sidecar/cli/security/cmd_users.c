/* stepdown users: SCRAM credentials, through a broker or directly in ZooKeeper. */
#include "cli/common/json_out.h"
#include "cli/common/table.h"
#include "cli/common/verbs.h"
#include "cli/security/password.h"
#include "cli/security/security_ask.h"
#include "security/users.h"
#include "zk/zk_auth.h"
#include "zk/zk_protect.h"

#define CHART_ITERATIONS 8209 /* the Helm chart's mark; see its scripts/set-users */

struct options {
        struct cluster_options where;
        const char *user, *mechanism, *password_file;
        bool protect_znodes;
        int32_t iterations;
};

static const struct cli_option options[] = {
        {"user", CLI_STRING, offsetof(struct options, user), "USER", "the user, instead of the argument", 0,
         0},
        {"mechanism", CLI_STRING, offsetof(struct options, mechanism), "NAME",
         "SCRAM-SHA-256 or SCRAM-SHA-512 (default: both)", 0, 0},
        {"password-file", CLI_STRING, offsetof(struct options, password_file), "FILE",
         "file whose first line is the password (default: standard input)", 0, 0},
        {"iterations", CLI_INT32, offsetof(struct options, iterations), "N",
         "SCRAM iterations for set (default 8192)", SCRAM_ITERATIONS_MIN, SCRAM_ITERATIONS_MAX},
        {"protect-znodes", CLI_FLAG, offsetof(struct options, protect_znodes), NULL,
         "with set, first restrict the cluster's znodes to ZooKeeper's password", 0, 0},
        CLUSTER_OPTIONS(struct options, where),
};

static int describe(struct cluster *c, const char *user, struct describe_user_scram_credentials_response *res)
{
        struct describe_user_scram_credentials_request_user one = {wire_str(user)};
        const struct describe_user_scram_credentials_request req = {{&one, user ? 1 : -1}};
        json_auto_t *users = NULL;
        const int error = c->zk ? users_load((struct records_source){.z = c->zk}, &users) : 0;
        int r = c->zk ? users_describe(users, error, &req, &c->arena, res)
                      : security_ask(c, KEY_DESCRIBE_USER_SCRAM_CREDENTIALS, &req, res);

        if (r == 0)
                r = security_check(c, res->error_code, res->error_message);
        for (int32_t i = 0; r == 0 && i < res->results.n; i++)
                r = security_check(c, res->results.items[i].error_code, res->results.items[i].error_message);
        return r == 0 && user && res->results.n != 1 ? -EBADMSG : r;
}

static int list(struct cluster *c, const char *user)
{
        struct describe_user_scram_credentials_response res = {0};
        json_auto_t *table = json_array();
        int r = describe(c, user, &res);

        if (r < 0)
                return r;
        for (int32_t i = 0; i < res.results.n; i++)
                for (int32_t k = 0; k < res.results.items[i].credential_infos.n; k++) {
                        const struct describe_user_scram_credentials_response_credential_info *info =
                                &res.results.items[i].credential_infos.items[k];

                        json_array_append_new(table,
                                              json_pack("{s:o, s:s?, s:i}", "user",
                                                        json_out_str(res.results.items[i].user), "mechanism",
                                                        (uint8_t)info->mechanism <= SASL_SCRAM_SHA_512
                                                                ? sasl_mechanism_names[info->mechanism]
                                                                : NULL,
                                                        "iterations", info->iterations));
                }
        if (c->o->json)
                json_out_print(json_pack("{s:O}", "users", table));
        else
                TABLE_PRINT(table, "user", "mechanism", "iterations");
        return 0;
}

static int alter(struct cluster *c, const struct alter_user_scram_credentials_request *req)
{
        struct alter_user_scram_credentials_response res = {0};
        int r = c->zk ? users_alter(c->zk, (struct between_writes){0}, NULL, req, &c->arena, &res)
                      : security_ask(c, KEY_ALTER_USER_SCRAM_CREDENTIALS, req, &res);

        if (r == 0)
                r = res.results.n == 1 ? security_check(c, res.results.items->error_code,
                                                        res.results.items->error_message)
                                       : -EBADMSG;
        return r;
}

/* One request per mechanism: Kafka accepts only one change per user. */
static int set(struct cluster *c, const char *user, enum sasl_mechanism m, struct password password)
{
        struct alter_user_scram_credentials_request_upsertion u;

        return password_upsertion(user, m, password, &c->arena, &u)
                       ?: alter(c, &(struct alter_user_scram_credentials_request){.upsertions = {&u, 1}});
}

/* The first users precede the first broker, which would otherwise create it. */
static int create_chroot(struct cluster *c)
{
        int r = c->zk ? zk_admin_create_chroot(c->zk) : 0;

        if (r > 0)
                (void)fprintf(stderr,
                              "stepdown users: created the chroot of %s, which no broker has used yet\n",
                              c->o->zookeeper);
        return MIN(r, 0);
}

/* @only: a mechanism, or -1 for all. */
static int set_user(struct cluster *c, const char *user, int only, struct password password)
{
        int r = create_chroot(c);

        for (int m = SASL_SCRAM_SHA_256; r == 0 && m <= SASL_SCRAM_SHA_512; m++)
                if (only < 0 || only == m)
                        r = set(c, user, (enum sasl_mechanism)m, password);
        return r;
}

static int delete_user(struct cluster *c, const char *user, int only)
{
        struct alter_user_scram_credentials_request_deletion d = {wire_str(user), (int8_t)only};
        const struct alter_user_scram_credentials_request req = {.deletions = {&d, 1}};
        struct describe_user_scram_credentials_response res = {0};
        int r;

        if (only >= 0)
                return alter(c, &req);
        r = describe(c, user, &res);
        /* Each mechanism needs a request. That of this command's own login comes last, because the brokers
         * close the connections of a deleted credential. */
        for (int is_last = 0; is_last <= 1; is_last++)
                for (int32_t i = 0; r == 0 && res.results.n > 0 && i < res.results.items->credential_infos.n;
                     i++) {
                        d.mechanism = res.results.items->credential_infos.items[i].mechanism;
                        if (kafka_admin_logs_in_with(d.mechanism) == is_last)
                                r = alter(c, &req);
                }
        return r;
}

/* False if that is unknown: the change that follows reports any error. */
static bool belongs_to_chart(struct cluster *c, const char *user)
{
        struct describe_user_scram_credentials_response res = {0};
        bool is_marked = false;
        const int r = describe(c, user, &res);

        for (int32_t i = 0; r == 0 && i < res.results.items->credential_infos.n; i++)
                is_marked |= res.results.items->credential_infos.items[i].iterations == CHART_ITERATIONS;
        c->error[0] = '\0';
        return is_marked;
}

static int change(struct cluster *c, const char *user, bool deletes, int only, struct password password)
{
        const bool will_be_undone = password.iterations != CHART_ITERATIONS && belongs_to_chart(c, user);
        int r = deletes ? delete_user(c, user, only) : set_user(c, user, only, password);

        if (r == 0 && will_be_undone)
                (void)fputs(
                        "stepdown users: warning: the Helm chart manages this user, so the next pod that "
                        "starts undoes this change. Change the Secret instead; see \"Change a Secret\" in "
                        "docs/operating/kubernetes-maintenance.md.\n",
                        stderr);
        if (r == 0 && c->o->json)
                json_out_print(
                        json_pack("{s:o, s:b}", "user", json_out_str(wire_str(user)), "deleted", deletes));
        else if (r == 0)
                puts(deletes ? "Deleted the credentials." : "Stored the credentials.");
        return r;
}

static int run(const struct cli_verb *verb, int argc, char **argv)
{
        cleanup_with(cluster_closep) struct cluster c = {0};
        struct options o = {.where = CLUSTER_DEFAULTS, .iterations = PASSWORD_ITERATIONS};
        cleanup_with(arena_donep) struct arena secrets = {0};
        struct reason why;
        const char *password = NULL;
        int n_args, mechanism, r;

        if (!cli_begin(verb, argc, argv, &o, &n_args, &r))
                return r;
        if (n_args != 1 || !list_has(o.user ? verb->actions : "list", '|', argv[1]))
                return cli_usage(verb, "specify list, set USER or delete USER");
        mechanism = find_name(sasl_mechanism_names, wire_str(o.mechanism));
        if (o.mechanism && mechanism != SASL_SCRAM_SHA_256 && mechanism != SASL_SCRAM_SHA_512)
                return cli_usage(verb, "--mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512");
        /* Before the login, for which root may give up its rights and its terminal. */
        if (strcmp(argv[1], "set") == 0 && !(password = password_read(o.password_file, &secrets, &why)))
                return cli_fail(CLI_USAGE, verb->name, "%s", why.text);
        r = cluster_open(&c, verb->name, &o.where);
        if (r != CLI_OK)
                return r;
        /* Without a password, the new ACL would open every znode. */
        if (o.protect_znodes && !(password && c.zk && *zk_auth_digest()))
                return cli_usage(
                        verb, "--protect-znodes needs set, --zookeeper and $STEPDOWN_ZOOKEEPER_DIGEST_FILE");
        if (password && c.zk && cluster_may_open_secrets())
                return cli_usage(verb, CLUSTER_OPEN_SECRETS);
        if (o.protect_znodes && (r = create_chroot(&c) ?: zk_protect_all(c.zk)) < 0)
                return cluster_fail(&c, r);
        if (strcmp(argv[1], "list") == 0)
                r = list(&c, o.user);
        else
                r = change(&c, o.user, strcmp(argv[1], "delete") == 0, mechanism,
                           (struct password){password, o.iterations});
        return r < 0 ? cluster_fail(&c, r) : CLI_OK;
}

const struct cli_verb cli_verb_users = {
        .name = "users",
        .synopsis = "list|set|delete [USER] [OPTIONS]",
        .summary = "manage SCRAM users",
        .details = "Use --zookeeper to create the first users, before any broker runs.",
        .examples = "stepdown users set alice --password-file alice.txt",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = cli_common_exits,
        .run = run,
        .actions = "list|set|delete",
};
