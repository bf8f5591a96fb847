#include "cli/protect/kafka_host.h"

#include <netdb.h>
#include <string.h>

#include "base/json_get.h"
#include "cli/common/kafka_user.h"
#include "cli/protect/unprivileged.h"
#include "host/client_core.h"
#include "host/model.h"
#include "host/server_expand.h"

/* --- as the node's user --- */

/* As Java's getCanonicalHostName(). */
static void canonical_hostname(char out[256])
{
        const struct addrinfo hints = {.ai_flags = AI_CANONNAME};
        struct addrinfo *found;

        if (gethostname(out, 256) < 0)
                (void)snprintf(out, 256, "localhost");
        if (getaddrinfo(out, NULL, &hints, &found) != 0)
                return;
        if (found->ai_canonname)
                (void)snprintf(out, 256, "%s", found->ai_canonname);
        freeaddrinfo(found);
}

static void report_client(const struct client_source *source, struct kafka_report *ret)
{
        cleanup_with(buf_donep) struct buf text = {0}, shown = {0};
        struct reason cause = {"out of memory"};

        if (!source->path || client_derive(source, &text, &shown, &cause) < 0) {
                ret->no_client = cause;
        } else if (MAX(text.len, shown.len) >= CLIENT_TEXT_SIZE) {
                reason_format(&ret->no_client, "they exceed 256 KiB; use --command-config");
        } else if (text.len > 0) {
                memcpy(ret->client, text.data, text.len);
                memcpy(ret->shown, shown.data, shown.len);
        }
}

static void report_node(void *result, const void *userdata)
{
        const json_t *command = userdata, *environment = json_object_get(command, "environment");
        cleanup_with(freep) char *path = server_command_path(command, json_get_text(command, "properties"));
        struct reason cause = {"out of memory"};
        json_auto_t *written = NULL, *settings = NULL;
        struct kafka_report *ret = result;
        struct server_node node;
        char hostname[256];

        if (kafka_process_settings(command, &written, &ret->failure) < 0)
                return;
        canonical_hostname(hostname);
        if (server_settings_expand(written, environment, command, &settings, &cause) < 0 ||
            server_node_derive(settings, hostname, &node, &cause) < 0) {
                reason_format(&ret->failure, "cannot use %s: %.400s", json_get_text(command, "properties"),
                              cause.text);
                return;
        }
        ret->id = node.id;
        ret->is_broker = node.is_broker;
        ret->is_kraft = server_setting(settings, "process.roles", "")[0] != '\0';
        memcpy(ret->address, node.address, sizeof(ret->address));
        kafka_process_cluster(command, settings, ret->cluster);
        report_client(&(struct client_source){&node, settings, command, environment, path}, ret);
}

/* --- as root --- */

bool is_address_list(const char *text)
{
        return !text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:%[],")];
}

/* Fills @i, whose user is set, and describes the node in @command. */
static int load_instance(json_t *command, struct kafka_instance *i, struct reason *why)
{
        cleanup_with(freep) struct kafka_report *node = calloc(1, sizeof(*node));
        json_auto_t *source = json_copy(command);

        if (!node || !source)
                return reason_set(why, "out of memory");
        /* Its own user cannot read the environment of a process that has capabilities. */
        if (json_get_int(command, "uid", -1) == i->user.uid)
                (void)json_object_set_new(source, "environment", kafka_process_environment(command));
        if (unprivileged_call(&i->user, report_node, source, node, sizeof(*node), why) < 0)
                return -EINVAL;
        TERMINATE(node->failure.text);
        TERMINATE(node->address);
        TERMINATE(node->client);
        TERMINATE(node->shown);
        TERMINATE(node->no_client.text);
        if (node->failure.text[0])
                return reason_set(why, "%s", node->failure.text);
        if (!is_address_list(node->address))
                return reason_set(why, "%s advertises '%s', which is not a host and port",
                                  json_get_text(command, "properties"), node->address);
        kafka_cluster_id_clean(node->cluster);
        if (json_object_update_new(command, json_pack("{s:b, s:b, s:s}", "is_broker", node->is_broker,
                                                      "is_kraft", node->is_kraft, "cluster", node->cluster)) <
            0)
                return reason_set(why, "out of memory");
        i->command = json_incref(command);
        i->node = TAKE_PTR(node);
        return 0;
}

/* @command: a process, or the result of command_of_unit(). */
static int find_user(const json_t *unit, const json_t *command, struct account *ret, struct reason *why)
{
        int64_t uid = json_get_int(command, "uid", -1);
        struct reason cause;

        if (json_get_int(unit, "DynamicUser", 0) || unit_find_account(unit, ret) < 0)
                return reason_set(why,
                                  "%s has no permanent user, which the sidecar must share; set User= to an "
                                  "existing one",
                                  json_get_text(unit, "Id"));
        /* Root has written User=, so no process can contradict it. */
        if (ret->uid != 0)
                return 0;
        /* A script that runs as root may start Kafka as another user. Before it has, the file shows which. */
        if (uid > 0)
                account_init((uid_t)uid, (gid_t)json_get_int(command, "gid", 0), ret);
        else if (uid < 0 && kafka_user_judge(json_get_text(command, "properties"), ret, &cause) == TRUST_NONE)
                return reason_set(why, "cannot tell which user runs Kafka: %.600s; start the unit first",
                                  cause.text);
        return 0;
}

static int find_only_unit(const json_t *processes, const char **ret, struct reason *why)
{
        const char *name = NULL;

        for (size_t i = 0; i < json_array_size(processes); i++) {
                const char *next = json_get_text(json_array_get(processes, i), "unit");

                if (!host_is_kafka(json_array_get(processes, i)))
                        continue;
                if (next[0] && name && strcmp(name, next) != 0)
                        return reason_set(
                                why, "both %s and %s run Kafka; protect each by name: stepdown protect UNIT",
                                name, next);
                name = next[0] ? next : name;
        }
        if (!name)
                return reason_set(why, "found no systemd service that runs Apache Kafka; start it, or name "
                                       "it: stepdown protect UNIT");
        *ret = name;
        return 0;
}

/* For a unit that does not run. It has no "properties" if ExecStart= does not show the file. */
static json_t *command_of_unit(const json_t *unit)
{
        const char *directory = json_get_text(unit, "WorkingDirectory");
        json_t *command = server_command_parse(json_array_get(json_object_get(unit, "ExecStart"), 0), true);

        command = command ? command : json_pack("{s:{}}", "overrides");
        /* systemd expands variables only when it starts the command. */
        if (strchr(json_get_text(command, "properties"), '$'))
                (void)json_object_del(command, "properties");
        (void)json_object_set_new(command, "cwd", json_string(directory + strspn(directory, "!-")));
        return command;
}

static int find_own(const char *properties, struct kafka_host *h, struct reason *why)
{
        json_t *process = host_kafka_of(h->processes, h->unit);
        json_auto_t *command = process ? json_copy(process) : command_of_unit(h->unit);
        const char *name = json_get_text(h->unit, "Id"), *own = json_get_text(command, "properties");
        cleanup_with(freep) char *cwd = getcwd(NULL, 0);
        json_auto_t *here = json_pack("{s:s*}", "cwd", cwd);
        /* Not realpath(): root follows no link of Kafka's user. */
        cleanup_with(freep) char *path =
                properties ? server_command_path(here, properties) : server_command_path(command, own);
        struct reason cause, fix;

        if (host_check_manager(h->processes, h->unit, &cause, &fix) < 0)
                return reason_set(why, "cannot protect this node: %.300s; %.300s", cause.text, fix.text);
        if (!properties && !own[0])
                return reason_set(why,
                                  "%s does not run Apache Kafka now, and its ExecStart= names no "
                                  "configuration; start it, or use --properties FILE",
                                  name);
        if (!path || json_object_set_new(command, "properties", json_string_nocheck(path)) < 0)
                return reason_set(why, "out of memory");
        if (find_user(h->unit, command, &h->own.user, why) < 0)
                return -EINVAL;
        return load_instance(command, &h->own, why);
}

static void instance_done(struct kafka_instance *i)
{
        json_decref(TAKE_PTR(i->command));
        free(TAKE_PTR(i->node));
}

/* Any user can start a process that looks like Kafka, but only root can give it a service. */
static bool accept_other(const struct kafka_host *h, const json_t *process, struct account *ret)
{
        json_auto_t *unit = NULL;
        struct reason why, fix;

        if (json_get_int(process, "uid", -1) == h->own.user.uid) {
                *ret = h->own.user;
                return true;
        }
        if (!json_get_text(process, "unit")[0] || unit_load(json_get_text(process, "unit"), &unit, &why) < 0)
                return false;
        return host_check_manager(h->processes, unit, &why, &fix) == 0 &&
               find_user(unit, process, ret, &why) == 0;
}

static void find_others(struct kafka_host *h)
{
        struct reason ignored;

        for (size_t i = 0; i < json_array_size(h->processes); i++) {
                json_t *process = json_array_get(h->processes, i);
                bool is_own = json_get_int(process, "pid", 0) == json_get_int(h->own.command, "pid", -1);
                struct kafka_instance found = {0};

                if (is_own || !host_is_kafka(process) || !accept_other(h, process, &found.user) ||
                    load_instance(process, &found, &ignored) < 0)
                        continue;
                if (!h->other.node && host_needs_controller(process, h->own.command))
                        h->other = found;
                else
                        instance_done(&found);
        }
}

int kafka_host_find(const char *unit, const char *properties, struct kafka_host *ret, struct reason *why)
{
        int r;

        ret->processes = host_processes();
        r = unit ? 0 : find_only_unit(ret->processes, &unit, why);
        if (r == 0)
                r = unit_load(unit, &ret->unit, why);
        if (r == 0)
                r = find_own(properties, ret, why);
        if (r == 0)
                r = unit_complete_before(ret->unit, why);
        if (r == 0)
                find_others(ret);
        return r;
}

void kafka_host_done(struct kafka_host *h)
{
        json_decref(TAKE_PTR(h->unit));
        json_decref(TAKE_PTR(h->processes));
        instance_done(&h->own);
        instance_done(&h->other);
}
