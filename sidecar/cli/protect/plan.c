#include "cli/protect/plan.h"

#include <grp.h>
#include <inttypes.h>
#include <pwd.h>
#include <string.h>
#include <sys/mman.h>

#include "base/fs.h"
#include "base/json_get.h"
#include "base/text.h"
#include "cli/common/admin_ask.h"
#include "cli/common/kafka_user.h"
#include "cli/protect/trial_core.h"
#include "cli/protect/unprivileged.h"
#include "host/client_core.h"
#include "host/stop_commands_core.h"
#include "host/unit_files.h"

#define CONFIG_BYTES     ((size_t)1 << 20)
#define MEMORY_PATH_SIZE 32
#define TRY_TIMEOUT_MS   15000
#define BOOTSTRAP        "bootstrap.servers"
#define GENERATOR        "systemd/system-generators/stepdown-generator"
#define CLIENT           "client.properties"

/* A file for code that reads by path. Returns its descriptor, or -errno. */
static int memory_file(const struct buf *text, char path[MEMORY_PATH_SIZE])
{
        cleanup_with(closep) int fd = memfd_create("stepdown-protect", MFD_CLOEXEC);
        int r = fd < 0 ? -errno : fs_write_full(fd, text->data, text->len);

        (void)snprintf(path, MEMORY_PATH_SIZE, "/proc/self/fd/%d", fd);
        return r < 0 ? r : TAKE_FD(fd);
}

/* Errors name the file in memory; the operator knows it as @name. */
static int config_error(const char *name, const char *memory_path, const char *error, struct reason *why)
{
        const char *rest = error ? error : "out of memory";

        if (strncmp(rest, memory_path, strlen(memory_path)) == 0)
                return reason_set(why, "%s%s", name, rest + strlen(memory_path));
        return reason_set(why, "%s: %s", name, rest);
}

/* The keys that @text sets, with their values. */
static int read_settings(const struct buf *text, const char *name, json_t **ret, struct reason *why)
{
        cleanup_with(sidecar_config_donep) struct sidecar_config config = {0};
        cleanup_with(freep) bool *given = calloc(sidecar_config_n_rows, sizeof(*given));
        cleanup_with(freep) char *error = NULL;
        char path[MEMORY_PATH_SIZE], value[4096];
        cleanup_with(closep) int fd = memory_file(text, path);
        struct config_outcome outcome = {.given = given};

        if (fd < 0 || !given ||
            config_read(sidecar_config_rows, sidecar_config_n_rows, &(struct config_sources){.path = path},
                        &config, &outcome, &error) < 0)
                return config_error(name, path, error, why);
        *ret = json_object();
        for (size_t i = 0; i < sidecar_config_n_rows; i++) {
                (void)config_row_text(&sidecar_config_rows[i], &config, value, sizeof(value));
                if (given[i] && json_object_set_new(*ret, sidecar_config_rows[i].key, json_string(value)) < 0)
                        return reason_set(why, "out of memory");
        }
        return 0;
}

/* Otherwise that user could redirect what root reads or writes there. */
static int check_is_roots(const char *path, struct reason *why)
{
        struct account user;
        struct reason cause;

        if (kafka_user_judge(path, &user, &cause) == TRUST_ROOT)
                return 0;
        return reason_set(why, "%.600s; let only root write to it and to the directories above it",
                          cause.text);
}

/* A missing file is empty. */
static int read_config(const char *path, struct buf *out, struct reason *why)
{
        int r = check_is_roots(path, why);

        if (r < 0)
                return r;
        r = fs_read_file(path, CONFIG_BYTES, out);
        if (r < 0 && r != -ENOENT)
                return reason_set(why, "cannot read %s: %s", path, strerrordesc_np(-r));
        if (!buf_cstr(out) || strlen(buf_cstr(out)) != out->len)
                return reason_set(why, "%s is not a text file; save it as UTF-8", path);
        return 0;
}

/* An operator's line takes precedence over the block's, so a key that is in both is no error here. */
static int read_default(json_t **ret, struct reason *why)
{
        cleanup_with(config_block_done) struct config_block block = {0};
        cleanup_with(buf_donep) struct buf text = {0};
        json_auto_t *settings = NULL;

        if (read_config(SIDECAR_CONFIG_DEFAULT, &text, why) < 0)
                return -EINVAL;
        /* A damaged block matters only to the unit that owns the file, and plan_begin() reports it. */
        if (config_block_split(buf_cstr(&text), &block) < 0)
                return read_settings(&text, SIDECAR_CONFIG_DEFAULT, ret, why);
        if (read_settings(&block.outside, SIDECAR_CONFIG_DEFAULT, &settings, why) < 0)
                return -EINVAL;
        if (json_object_update_missing(settings, block.given) < 0 ||
            json_object_update_missing(settings, block.derived) < 0)
                return reason_set(why, "out of memory");
        *ret = TAKE_PTR(settings);
        return 0;
}

bool plan_default_unit(char out[PROTECT_NAME_SIZE])
{
        json_auto_t *settings = NULL;
        struct reason ignored;

        if (read_default(&settings, &ignored) < 0)
                return false;
        (void)snprintf(out, PROTECT_NAME_SIZE, "%s", json_get_text(settings, "broker.unit"));
        return out[0] != '\0';
}

/* The first unit of a host gets the default sidecar, so that `stepdown drain` needs no options there. */
static int choose_names(const char *unit, struct protect_names *ret, struct reason *why)
{
        json_auto_t *settings = NULL;
        bool is_stepdowns;

        if (protect_names_init(unit, true, ret) < 0)
                return reason_set(why, "'%s' is not a service name of at most 64 letters, digits and _.@-",
                                  unit);
        if (access(ret->config, F_OK) == 0)
                return 0;
        if (read_default(&settings, why) < 0)
                return -EINVAL;
        is_stepdowns =
                !json_object_get(settings, "broker.kind") && access("/etc/stepdown/broker.yaml", F_OK) == 0;
        return protect_names_init(unit, is_stepdowns || !protect_owns_default(settings, unit), ret);
}

int plan_begin(const char *unit, struct plan *ret, struct reason *why)
{
        cleanup_with(buf_donep) struct buf text = {0};
        const struct protect_names *n = &ret->names;
        const struct buf *outside = &ret->block.outside;

        if (choose_names(unit, &ret->names, why) < 0 || read_config(n->config, &text, why) < 0)
                return -EINVAL;
        if (config_block_split(buf_cstr(&text), &ret->block) < 0)
                return reason_set(why,
                                  "the block of `stepdown protect` in %s is damaged; delete it, from its "
                                  "BEGIN line to its END line",
                                  n->config);
        ret->files[FILE_CLIENT] = (struct plan_file){.path = n->client, .mode = 0640};
        ret->files[FILE_CONFIG] = (struct plan_file){.path = n->config, .mode = 0644};
        ret->files[FILE_SIDECAR_DROP_IN] = (struct plan_file){.path = n->sidecar_drop_in, .mode = 0644};
        ret->files[FILE_GENERATOR] = (struct plan_file){.path = n->generator, .mode = 0755};
        ret->files[FILE_NEEDRESTART] = (struct plan_file){.path = n->needrestart, .mode = 0644};
        ret->files[FILE_UNIT_DROP_IN] = (struct plan_file){.path = n->unit_drop_in, .mode = 0644};
        if (check_is_roots(PROTECT_RECORDS, why) < 0)
                return -EINVAL;
        if (buf_append(&ret->files[FILE_CONFIG].text, outside->data, outside->len) < 0)
                return reason_set(why, "out of memory");
        return read_settings(outside, n->config, &ret->operators, why);
}

void plan_done(struct plan *p)
{
        for (int i = 0; i < N_PLAN_FILES; i++) {
                buf_done(&p->files[i].text);
                buf_done(&p->files[i].shown);
        }
        config_block_done(&p->block);
        json_decref(TAKE_PTR(p->operators));
}

/* --- protection --- */

static bool is_chosen(const struct plan *p, const char *key)
{
        return json_object_get(p->operators, key) || json_object_get(p->block.given, key);
}

static const char *chosen(const struct plan *p, const char *key)
{
        return json_get_text(json_object_get(p->operators, key) ? p->operators : p->block.given, key);
}

static int derive(struct plan *p, const char *key, const char *value)
{
        return json_object_set_new(p->block.derived, key, json_string(value));
}

static int take_given(struct plan *p, json_t *given, struct reason *why)
{
        const char *kind = json_get_text(p->operators, "broker.kind"), *key;
        json_t *value;

        if (kind[0] && strcmp(kind, "kafka") != 0)
                return reason_set(why,
                                  "%s sets broker.kind: %s, but this command is for Apache Kafka; check that "
                                  "sidecar with: stepdown doctor",
                                  p->names.config, kind);
        json_object_foreach(given, key, value)
        {
                if (json_object_get(p->operators, key))
                        return reason_set(why, "%s already sets %s; change it there", p->names.config, key);
        }
        return json_object_update(p->block.given, given) < 0 ? reason_set(why, "out of memory") : 0;
}

static int plan_client(struct plan *p, const struct kafka_instance *from, const struct account *reader,
                       struct reason *why)
{
        const char *source = json_get_text(from->command, "properties");
        const struct kafka_report *report = from->node;
        struct plan_file *f = &p->files[FILE_CLIENT];
        struct server_node node = {0};

        memcpy(node.address, report->address, sizeof(node.address));
        if (is_chosen(p, CLIENT) || !client_fits_servers(&node, chosen(p, BOOTSTRAP)))
                return 0;
        if (report->no_client.text[0])
                return reason_set(why, "cannot derive client settings from %s: %.400s", source,
                                  report->no_client.text);
        if (!report->client[0])
                return 0;
        /* One user would learn the other's secrets, and read the files that the other names. */
        if (from->user.uid != reader->uid)
                return reason_set(why,
                                  "the broker with %s runs as another user, so %s cannot share its login; "
                                  "add --command-config FILE",
                                  source, p->names.unit);
        f->gid = reader->gid;
        /* Other services may share Kafka's group, and must not read a secret that had to be copied. */
        if (strcmp(report->client, report->shown) != 0) {
                f->uid = reader->uid;
                f->mode = 0400;
        }
        if (buf_append_str(&f->text, report->client) < 0 || buf_append_str(&f->shown, report->shown) < 0)
                return reason_set(why, "out of memory");
        return 0;
}

static int write_config(struct plan *p, const char *previous)
{
        cleanup_with(buf_donep) struct buf list = {0};
        struct buf *text = &p->files[FILE_CONFIG].text;

        if (p->first[0] && (config_block_bootstrap(p->first, previous, NULL, &list) < 0 ||
                            derive(p, BOOTSTRAP, buf_cstr(&list)) < 0))
                return -ENOMEM;
        text->len = 0;
        return config_block_join(&p->block, p->operators, text);
}

static int plan_config(struct plan *p, const struct kafka_report *node)
{
        json_auto_t *earlier = p->block.derived;
        char id[16];
        int r;

        p->block.derived = json_object();
        (void)snprintf(id, sizeof(id), "%" PRId32, node->id);
        r = derive(p, "broker.kind", "kafka") | derive(p, "broker.unit", p->names.unit);
        if (node->id >= 0)
                r |= derive(p, "broker.id", id);
        if (p->files[FILE_CLIENT].text.len > 0)
                r |= derive(p, CLIENT, p->names.client);
        r |= derive(p, "result.file", p->names.record);
        if (p->names.instance)
                r |= derive(p, "control.socket", p->names.socket) |
                     derive(p, "state.dir", p->names.state_dir);
        return r < 0 ? -ENOMEM : write_config(p, json_get_text(earlier, BOOTSTRAP));
}

/* A hook whose configuration is invalid lets every stop through. */
static int check_config(const struct plan *p, const struct kafka_report *node, struct reason *why)
{
        cleanup_with(sidecar_config_donep) struct sidecar_config config = {0};
        cleanup_with(freep) char *error = NULL;
        char path[MEMORY_PATH_SIZE];
        cleanup_with(closep) int fd = memory_file(&p->files[FILE_CONFIG].text, path);

        if (fd < 0 || sidecar_config_load(path, NULL, &config, &error) < 0)
                return config_error(p->names.config, path, error, why);
        if (node->id >= 0 && config.broker_id != node->id)
                return reason_set(why,
                                  "%s sets broker.id to %" PRId32 ", but %s runs node %" PRId32
                                  "; delete that line",
                                  p->names.config, config.broker_id, p->names.unit, node->id);
        return 0;
}

/* systemd does not search other prefixes. It searches /usr/lib only where /lib is a link to it. */
static bool systemd_finds_generator(void)
{
        return access("/lib/" GENERATOR, X_OK) == 0 || access("/usr/local/lib/" GENERATOR, X_OK) == 0;
}

/* The packaged rule finds every protected unit, but the tarball and a private prefix do not install it. */
static bool needrestart_lacks_rule(void)
{
        return access(PROTECT_NEEDRESTART, F_OK) == 0 &&
               access(PROTECT_NEEDRESTART "stepdown.conf", F_OK) < 0;
}

static int plan_drop_ins(struct plan *p, const struct kafka_host *h, struct reason *why)
{
        json_auto_t *on_disk = unit_files_find(p->names.unit);
        const struct drop_in_source source = {
                .names = &p->names,
                .unit = h->unit,
                .on_disk = on_disk,
                .processes = h->processes,
                .node = h->own.command,
                .bindir = STEPDOWN_BINDIR,
                .libexecdir = STEPDOWN_LIBEXECDIR,
        };
        const struct passwd *user = getpwuid(h->own.user.uid);
        const struct group *group = getgrgid(h->own.user.gid);

        if (!user || !group)
                return reason_set(why, "Kafka's user %u or group %u has no name; add it to the user database",
                                  (unsigned)h->own.user.uid, (unsigned)h->own.user.gid);
        if (!systemd_finds_generator() &&
            drop_in_generator(STEPDOWN_LIBEXECDIR, &p->files[FILE_GENERATOR].text) < 0)
                return reason_set(why, "out of memory");
        if (needrestart_lacks_rule() && drop_in_needrestart(&p->names, &p->files[FILE_NEEDRESTART].text) < 0)
                return reason_set(why, "out of memory");
        if (drop_in_for_unit(&source, &p->files[FILE_UNIT_DROP_IN].text) < 0 ||
            drop_in_for_sidecar(user->pw_name, group->gr_name, &source,
                                &p->files[FILE_SIDECAR_DROP_IN].text) < 0)
                return reason_set(why, "out of memory");
        return 0;
}

int plan_protect(struct plan *p, const struct kafka_host *h, json_t *given, struct reason *why)
{
        /* A controller serves no clients, so its sidecar connects as the broker on its host does. */
        const struct kafka_instance *client = h->other.node ? &h->other : &h->own;

        if (take_given(p, given, why) < 0 || stop_commands_check(h->unit, why) < 0 ||
            trial_check_rights(h->unit, why) < 0)
                return -EINVAL;
        if (!is_chosen(p, BOOTSTRAP) && !client->node->is_broker)
                return reason_set(why,
                                  "%s runs only a controller, whose configuration names no broker; add "
                                  "--bootstrap-server HOST:PORT,…",
                                  p->names.unit);
        if (!is_chosen(p, BOOTSTRAP))
                memcpy(p->first, client->node->address, sizeof(p->first));
        if (plan_client(p, client, &h->own.user, why) < 0)
                return -EINVAL;
        if (plan_config(p, h->own.node) < 0)
                return reason_set(why, "out of memory");
        return check_config(p, h->own.node, why) < 0 ? -EINVAL : plan_drop_ins(p, h, why);
}

/* --- the trial --- */

struct trial {
        int status;
        char servers[8 * HOST_PORT_SIZE], errors[4096];
};

static int connect_as_planned(const struct plan *p, struct buf *servers)
{
        char config[MEMORY_PATH_SIZE], client[MEMORY_PATH_SIZE];
        cleanup_with(closep) int config_fd = memory_file(&p->files[FILE_CONFIG].text, config);
        cleanup_with(closep) int client_fd = memory_file(&p->files[FILE_CLIENT].text, client);
        const struct admin_options o = {
                .target = {.config = config, .command_config = is_chosen(p, CLIENT) ? NULL : client},
                .timeout_ms = TRY_TIMEOUT_MS};
        cleanup_with(document_done) struct document cluster = {0};
        int status = config_fd < 0 || client_fd < 0
                             ? CLI_FAILED
                             : admin_ask_document("protect", &o,
                                                  (struct driver_request){.op = DRIVER_CLUSTER, .broker = -1},
                                                  &cluster);

        if (status == CLI_OK && p->first[0] &&
            config_block_bootstrap(p->first, json_get_text(p->block.derived, BOOTSTRAP), cluster.json,
                                   servers) < 0)
                return CLI_FAILED;
        return status;
}

static void run_trial(void *result, const void *userdata)
{
        cleanup_with(buf_donep) struct buf servers = {0};
        struct trial *t = result;

        stderr = fmemopen(t->errors, sizeof(t->errors), "w") ?: stderr;
        t->status = connect_as_planned(userdata, &servers);
        (void)snprintf(t->servers, sizeof(t->servers), "%s", buf_cstr(&servers) ?: "");
        (void)fflush(stderr);
}

int plan_try(struct plan *p, const struct account *user)
{
        struct trial t = {0};
        struct reason why;

        if (unprivileged_call(user, run_trial, p, &t, sizeof(t), &why) < 0)
                return cli_fail(CLI_FAILED, "protect", "%s", why.text);
        TERMINATE(t.servers);
        TERMINATE(t.errors);
        text_print_lines(stderr, "", t.errors);
        if (t.status != CLI_OK)
                return cli_exit_find(t.status) ? t.status : CLI_FAILED;
        if (!is_address_list(t.servers))
                return cli_fail(CLI_FAILED, "protect", "a broker advertises an invalid address");
        return write_config(p, t.servers) < 0 ? CLI_FAILED : CLI_OK;
}
