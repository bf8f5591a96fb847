#include "cli/common/target.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/json_get.h"
#include "base/text.h"
#include "cli/common/cli.h"
#include "cli/common/kafka_user.h"
#include "client/command_config.h"
#include "io/json_lines.h"

#define CONFIG_BYTES    ((size_t)1 << 20)
#define LOOKUP_MS       5000
#define CLUSTER_ID_SIZE 128
#define BODY_BYTES      ((size_t)16 << 20)

static const char *variable(const char *name)
{
        const char *value = getenv(name);

        return value && value[0] ? value : NULL;
}

static int report(const char *verb, const char *error, int r)
{
        return cli_fail(r, verb, "%s", error ?: strerrordesc_np(-r));
}

int target_log_in(const char *verb, const char *path)
{
        struct reason why = {"out of memory"};

        if (kafka_user_enter_for_login(path, &why) == 0 &&
            command_config_load(path && path[0] ? path : NULL, &why) == 0)
                return 0;
        if (privilege_state() == PRIVILEGE_UNCHANGED)
                return report(verb, why.text, -EINVAL);
        return cli_fail(-EINVAL, verb, "%s (as user %u, who can influence the settings)", why.text,
                        (unsigned)geteuid());
}

/* A configuration names a token's file and an address to send it to. */
static int enter_for_file(const char *verb, const struct admin_target *flags, enum target_use use)
{
        struct reason why;

        return kafka_user_enter(target_file(flags, use), &why) < 0 ? report(verb, why.text, -EINVAL) : 0;
}

/* Some commands load their target repeatedly, and after the login they are Kafka's user, who may be unable to
 * read a --config of root's. Returns the file to read instead of @path. */
static const char *keep_readable(const char *path)
{
        static char *original, copy[32];
        cleanup_with(buf_donep) struct buf content = {0};
        cleanup_with(closep) int fd = -1;
        struct stat st;

        if (geteuid() != 0)
                return original && strcmp(original, path) == 0 ? copy : path;
        if (original || stat(path, &st) < 0 || !S_ISREG(st.st_mode) ||
            fs_read_file(path, CONFIG_BYTES, &content) < 0)
                return path;
        fd = memfd_create("config", MFD_CLOEXEC);
        if (fd < 0 || fs_write_full(fd, content.data, content.len) < 0)
                return path;
        (void)snprintf(copy, sizeof(copy), "/proc/self/fd/%d", TAKE_FD(fd));
        original = strdup(path);
        return path;
}

/* --- comparing clusters --- */

static void look_up(struct driver_config where, query_fn fn, void *userdata)
{
        const struct driver_request request = {.op = DRIVER_CLUSTER, .broker = -1};

        where.state_dir = NULL;
        where.call_timeout_ms = LOOKUP_MS;
        where.limits.body_bytes = BODY_BYTES;
        (void)!query_run(&where, &request, (struct query_policy){0}, fn, userdata); /* @fn then has nothing */
}

/* A cluster that requires credentials names itself in its rejection. */
static void keep_cluster_id(const struct controller_result *r, void *id)
{
        text_copy(id, CLUSTER_ID_SIZE,
                  r->doc ? r->doc->cluster.cluster_id ?: "" : json_get_text(r->json, "cluster_id"));
}

/* Leaves @id as it is if that is unknown. */
static void identify(struct driver_config where, char id[CLUSTER_ID_SIZE])
{
        /* The token may be another cluster's. */
        where.identity.token = where.identity.token_file = NULL;
        look_up(where, keep_cluster_id, id);
}

/* Requests go to the first address, so the others prove nothing. */
static bool starts_within(const char *list, const char *known)
{
        struct endpoints first = {0}, all = {0};
        int n;

        if (endpoints_parse(&first, list) < 0 || endpoints_parse(&all, known) < 0)
                return false;
        n = all.n;
        return endpoints_add(&all, first.base[0]) >= 0 && all.n == n;
}

static const char *addresses_of(const struct driver_config *c)
{
        return c->kind == BROKER_KAFKA ? c->bootstrap : c->endpoints;
}

static enum cluster_match compare(struct driver_config wanted, struct driver_config local)
{
        char local_id[CLUSTER_ID_SIZE] = "", wanted_id[CLUSTER_ID_SIZE] = "";

        if (starts_within(addresses_of(&wanted), addresses_of(&local)))
                return CLUSTER_SAME;
        /* Redpanda's driver reports no unique cluster ID. */
        if (wanted.kind == BROKER_REDPANDA || local.kind == BROKER_REDPANDA)
                return wanted.kind == local.kind ? CLUSTER_UNPROVEN : CLUSTER_OTHER;
        identify(local, local_id);
        if (local_id[0])
                identify(wanted, wanted_id);
        if (!wanted_id[0])
                return CLUSTER_UNPROVEN;
        return strcmp(local_id, wanted_id) == 0 ? CLUSTER_SAME : CLUSTER_OTHER;
}

int target_match_sidecar(const struct sidecar_config *config, const char *socket)
{
        struct driver_config served = sidecar_config_driver(config);
        json_auto_t *response = NULL;
        int r = json_exchange(socket, "{\"op\":\"cluster\"}\n", LOOKUP_MS, &response);

        if (r < 0)
                return r;
        served.endpoints = served.bootstrap = json_get_text(response, "addresses");
        for (served.kind = BROKER_STEPDOWN; served.kind <= BROKER_KAFKA; served.kind++)
                if (json_has_text(response, "kind", driver_of(served.kind)->name))
                        return (int)compare(sidecar_config_driver(config), served);
        return CLUSTER_UNPROVEN;
}

/* --- precedence --- */

const char *target_file(const struct admin_target *flags, enum target_use use)
{
        bool optional = use == TARGET_QUERY || flags->bootstrap;

        if (flags->config)
                return flags->config;
        return access(SIDECAR_CONFIG_DEFAULT, optional ? R_OK : F_OK) == 0 ? SIDECAR_CONFIG_DEFAULT : NULL;
}

/* Whether a file is so invalid that it may be Apache Kafka's without saying so. The defaults would then lead
 * to another listener, and its silence would hide the mistake. */
static bool hides_kind(int error, const struct sidecar_config *file)
{
        if (error != -EINVAL)
                return false;
        return !file->filled || (file->broker_kind != BROKER_KAFKA &&
                                 strcmp(file->bootstrap_servers, SIDECAR_BOOTSTRAP_DEFAULT) != 0);
}

static void choose_address(const struct admin_target *flags, enum target_use use,
                           const struct sidecar_config *file, struct target *t)
{
        bool file_has_address =
                file->broker_kind == BROKER_KAFKA ||
                (file->filled && strcmp(file->admin_endpoints, SIDECAR_ENDPOINT_DEFAULT) != 0);

        t->endpoints = flags->endpoints;
        t->bootstrap = flags->bootstrap;
        if (t->endpoints || t->bootstrap)
                return;
        /* A hook inherits its broker's environment, which may name any cluster. */
        if (use == TARGET_HOOK && (file_has_address || target_file(flags, use)))
                return;
        /* Apache Kafka has no admin listener. */
        if (!flags->command_config && !(flags->config && file->broker_kind == BROKER_KAFKA))
                t->endpoints = variable("STEPDOWN_ENDPOINTS");
        /* $STEPDOWN_BOOTSTRAP is often set for topic commands, so it yields to a file that the user names. */
        if (flags->config && file_has_address)
                return;
        /* Redpanda cannot be drained through the Kafka protocol. */
        if (!t->endpoints && use != TARGET_HOOK && file->broker_kind != BROKER_REDPANDA)
                t->bootstrap = variable("STEPDOWN_BOOTSTRAP");
}

static enum broker_kind kind_of(const struct target *t, const struct sidecar_config *file)
{
        if (t->bootstrap)
                return BROKER_KAFKA;
        if (t->endpoints && file->broker_kind == BROKER_KAFKA)
                return BROKER_STEPDOWN;
        return (enum broker_kind)file->broker_kind;
}

/* Loads @path into t->config, with the chosen address, and the TLS and login settings of @flags. */
static int load(const char *verb, const char *path, enum broker_kind kind, const struct admin_target *flags,
                bool anonymous, struct target *t)
{
        const char *const settings[][2] = {
                {"broker.kind", t->endpoints || t->bootstrap ? driver_of(kind)->name : NULL},
                {"admin.endpoints", t->endpoints},
                {"bootstrap.servers", t->endpoints ? SIDECAR_BOOTSTRAP_DEFAULT : t->bootstrap},
                {"admin.tls.ca.file", flags->ca_file ?: getenv("STEPDOWN_CA_FILE")},
                {"admin.token.file", anonymous ? "" : NULL},
                {"client.properties", flags->command_config},
        };
        char *overrides[ARRAY_SIZE(settings) + 1] = {0};
        cleanup_with(freep) char *error = NULL;
        size_t n = 0;
        int r = 0;

        for (size_t i = 0; r == 0 && i < ARRAY_SIZE(settings); i++) {
                if (settings[i][1] && asprintf(&overrides[n], "%s=%s", settings[i][0], settings[i][1]) < 0)
                        r = -ENOMEM;
                else
                        n += settings[i][1] != NULL;
        }
        target_done(t);
        if (r == 0)
                r = sidecar_config_load(path, (const char *const *)overrides, &t->config, &error);
        while (n > 0)
                free(overrides[--n]);
        return r < 0 ? report(verb, error, r) : 0;
}

static enum cluster_match match_host(const struct sidecar_config *file, const struct target *t)
{
        static int match = -1; /* a process has one target, which a polling command loads repeatedly */

        if (match < 0)
                match = (int)compare(sidecar_config_driver(&t->config), sidecar_config_driver(file));
        return (enum cluster_match)match;
}

/* The host's configuration describes its own cluster, and the user may have named another. */
static int drop_host_settings(const char *verb, const struct sidecar_config *file, struct target *t)
{
        int r = 0;

        t->match = match_host(file, t);
        if (t->match == CLUSTER_SAME)
                return 0;
        /* The local broker may merely be down, so the deadline and policies stay. The token would be lost for
         * good if the address were another cluster's. */
        if (t->match == CLUSTER_UNPROVEN && !variable(SIDECAR_ENV_PREFIX "ADMIN_TOKEN_FILE")) {
                t->config.admin_token_file[0] = '\0';
                free(TAKE_PTR(t->config.token));
        }
        if (t->match == CLUSTER_OTHER) {
                /* These CAs have just verified that cluster. */
                cleanup_with(freep) char *ca_file = TAKE_PTR(t->config.admin_ca_file);

                r = load(verb, NULL, kind_of(t, file), &(struct admin_target){.ca_file = ca_file}, false, t);
        }
        free(TAKE_PTR(t->config.state_dir));
        t->needs_broker |= file->broker_id >= 0;
        t->config.broker_id = -1;
        t->config.id_from_name = false;
        return r;
}

static int take_if_readable(char **setting, const char *path)
{
        if ((*setting)[0] || access(path, R_OK) < 0)
                return 0;
        free(*setting);
        *setting = strdup(path);
        return *setting ? 0 : -ENOMEM;
}

/* A query sends the token only after a broker has asked for it. It uses the host's credentials only with
 * proof that the broker is of the host's cluster. */
static int offer_credentials(const struct sidecar_config *file, struct target *t)
{
        const char *given = variable(SIDECAR_ENV_PREFIX "ADMIN_TOKEN_FILE");
        struct sidecar_config *c = &t->config;
        bool has_token = !given && file->filled && access(file->admin_token_file, R_OK) == 0;
        bool has_key = file->filled && !c->admin_cert_file[0] && access(file->admin_key_file, R_OK) == 0;
        int r = given ? take_if_readable(&c->admin_token_file, given) : 0;

        if (r < 0 || !(has_token || has_key) || (t->named && match_host(file, t) != CLUSTER_SAME))
                return r;
        if (has_token)
                r = take_if_readable(&c->admin_token_file, file->admin_token_file);
        if (r == 0 && has_key)
                r = take_if_readable(&c->admin_cert_file, file->admin_cert_file)
                            ?: take_if_readable(&c->admin_key_file, file->admin_key_file);
        return r;
}

static int check_flags(const char *verb, const struct admin_target *flags, const struct sidecar_config *file,
                       const struct target *t)
{
        if (t->endpoints && (flags->bootstrap || (flags->config && file->broker_kind == BROKER_KAFKA)))
                return report(
                        verb,
                        "Apache Kafka has no admin listener: use --bootstrap-server instead of --endpoints",
                        -EINVAL);
        if (t->endpoints && endpoints_parse(&(struct endpoints){0}, t->endpoints) < 0)
                return report(verb, "--endpoints must be a list of http://host:port", -EINVAL);
        if (flags->command_config && file->filled && kind_of(t, file) != BROKER_KAFKA)
                return report(verb, "--command-config applies to Apache Kafka: add --bootstrap-server",
                              -EINVAL);
        return 0;
}

int target_load(const char *verb, const struct admin_target *flags, enum target_use use, struct target *ret)
{
        cleanup_with(sidecar_config_donep) struct sidecar_config file = {0};
        const char *path = target_file(flags, use), *address;
        bool anonymous, has_host_settings;
        int file_error;

        if (enter_for_file(verb, flags, use) < 0)
                return -EINVAL;
        if (flags->config && use != TARGET_HOOK)
                path = keep_readable(flags->config);
        file_error = sidecar_config_load(path, NULL, &file, NULL);
        anonymous = use == TARGET_QUERY && !flags->config && file.broker_kind != BROKER_REDPANDA;
        choose_address(flags, use, &file, ret);
        address = ret->endpoints ?: ret->bootstrap;
        ret->guessed = !address && !path;
        ret->named = use != TARGET_HOOK && (address || flags->config);
        /* A query of an admin listener needs at most its address from the file. */
        if (anonymous && kind_of(ret, &file) == BROKER_STEPDOWN &&
            (address || (file_error == -EINVAL && !hides_kind(file_error, &file))))
                path = NULL;
        if (check_flags(verb, flags, &file, ret) < 0 ||
            load(verb, path, kind_of(ret, &file), flags, anonymous, ret) < 0)
                return -EINVAL;
        if (ret->config.broker_kind == BROKER_KAFKA && target_log_in(verb, ret->config.client_properties) < 0)
                return -EINVAL;
        ret->first_is_broker = address && ret->config.broker_id < 0;
        ret->needs_broker = ret->first_is_broker && strpbrk(address, ", ");
        has_host_settings = !flags->config && file.filled && (path || ret->config.broker_id >= 0);
        /* The variable is set for topic commands too, so its broker must not replace the host's. */
        if (has_host_settings && ret->bootstrap && !flags->bootstrap)
                ret->needs_broker |= ret->first_is_broker;
        if (ret->named && has_host_settings && drop_host_settings(verb, &file, ret) < 0)
                return -EINVAL;
        return anonymous ? offer_credentials(&file, ret) : 0;
}

int target_open(const char *verb, const struct admin_target *flags, enum target_use use, struct target *ret)
{
        cleanup_with(freep) char *error = NULL;
        int r = target_load(verb, flags, use, ret);

        if (r < 0 || !ret->bootstrap)
                return r;
        r = sidecar_config_discover(&ret->config, &error);
        return r < 0 ? report(verb, error, r) : 0;
}

int target_salvage(const struct admin_target *flags, enum target_use use, struct target *t)
{
        const char *path = target_file(flags, use), *login;
        struct reason why;
        /* Root must not obey a file that another user has slipped in. */
        bool is_trusted = kafka_user_enter(path, &why) == 0;
        int r;

        target_done(t);
        *t = (struct target){0};
        r = sidecar_config_salvage(path, is_trusted, NULL, &t->config);
        if (r < 0 || t->config.broker_kind != BROKER_KAFKA)
                return r;
        login = t->config.client_properties;
        if (kafka_user_enter_for_login(login, &why) == 0)
                (void)!command_config_load(login[0] ? login : NULL, &why); /* without it, the stop waits */
        return 0;
}

void target_done(struct target *t)
{
        sidecar_config_done(&t->config);
        t->config = (struct sidecar_config){0};
}

int target_check_operator(const char *verb)
{
        if (privilege_state() == PRIVILEGE_UNCHANGED)
                return 0;
        return report(verb,
                      "this command needs root's rights, but Kafka's user can influence its settings; use "
                      "--config and --command-config with files that only root can change",
                      -EPERM);
}

/* --- Kafka listeners --- */

struct listing {
        struct document *doc;
        struct reason *why;
};

static void keep_listing(const struct controller_result *r, void *userdata)
{
        const struct listing *l = userdata;

        document_move(l->doc, r->doc);
        if (r->rejected)
                reason_format(l->why, "%.400s; or use --bootstrap-server", r->message);
}

int target_brokers(const char *verb, const struct sidecar_config *config, struct buf *ret)
{
        cleanup_with(document_done) struct document d = {0};
        const struct driver_config admin = sidecar_config_driver(config);
        struct driver_config kafka = admin;
        char address[HOST_PORT_SIZE];
        struct reason why;

        if (admin.kind == BROKER_KAFKA)
                return buf_append_str(ret, admin.bootstrap);
        /* The variable may select another listener of this cluster, but not another cluster. */
        kafka.kind = BROKER_KAFKA;
        kafka.bootstrap = variable("STEPDOWN_BOOTSTRAP");
        if (kafka.bootstrap && compare(kafka, admin) != CLUSTER_OTHER)
                return buf_append_str(ret, kafka.bootstrap);
        reason_format(&why, "no controller at %.300s lists its brokers; use --bootstrap-server",
                      admin.endpoints);
        look_up(admin, keep_listing, &(struct listing){&d, &why});
        for (size_t i = 0; i < d.cluster.brokers.n; i++) {
                format_host_port(d.cluster.brokers.items[i].host, (uint16_t)d.cluster.brokers.items[i].port,
                                 address);
                if (buf_printf(ret, "%s%s", i > 0 ? "," : "", address) < 0)
                        return -ENOMEM;
        }
        return ret->len > 0 ? 0 : report(verb, why.text, -EHOSTUNREACH);
}

int target_load_brokers(const char *verb, const struct admin_target *flags, struct buf *ret)
{
        cleanup_with(target_done) struct target t = {0};
        const char *bootstrap = flags->bootstrap ?: variable("STEPDOWN_BOOTSTRAP");
        const char *login = flags->command_config ?: variable("STEPDOWN_COMMAND_CONFIG");
        int r = 0;

        if (bootstrap) {
                r = buf_append_str(ret, bootstrap);
        } else if (variable("STEPDOWN_ENDPOINTS")) {
                r = target_load(verb, &(struct admin_target){0}, TARGET_QUERY, &t)
                            ?: target_brokers(verb, &t.config, ret);
        } else if (enter_for_file(verb, flags, TARGET_QUERY) < 0) {
                return -EINVAL;
        } else {
                cleanup_with(freep) char *error = NULL;
                int file_error =
                        sidecar_config_load(target_file(flags, TARGET_QUERY),
                                            (const char *[]){"admin.token.file=", NULL}, &t.config, &error);
                bool is_kafka = t.config.broker_kind == BROKER_KAFKA;

                if (hides_kind(file_error, &t.config) || (is_kafka && file_error == -EINVAL))
                        return report(verb, error, file_error);
                if (is_kafka && file_error == 0) {
                        r = target_brokers(verb, &t.config, ret);
                        /* That listener needs the sidecar's login, unless the user has one. */
                        if (!login && access(t.config.client_properties, R_OK) == 0)
                                login = t.config.client_properties;
                }
        }
        return r ?: target_log_in(verb, login);
}
