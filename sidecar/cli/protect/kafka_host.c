#include "cli/protect/kafka_host.h"

#include <netdb.h>
#include <string.h>

#include "base/json_get.h"
#include "host/kafka_process.h"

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

static int load_instance(json_t *command, struct kafka_instance *ret, struct reason *why)
{
        json_auto_t *settings = NULL;
        struct reason cause;
        char hostname[256];
        int r = kafka_process_settings(command, &settings, why);

        if (r < 0)
                return r;
        canonical_hostname(hostname);
        if (server_node_derive(settings, hostname, &ret->node, &cause) < 0)
                return reason_set(why, "cannot use %s: %.400s", json_get_text(command, "properties"),
                                  cause.text);
        ret->command = json_incref(command);
        ret->settings = TAKE_PTR(settings);
        return 0;
}

static int find_only_unit(const json_t *processes, const char **ret, struct reason *why)
{
        const char *name = NULL;

        for (size_t i = 0; i < json_array_size(processes); i++) {
                const char *next = json_get_text(json_array_get(processes, i), "unit");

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

/* For a unit that does not run. NULL if ExecStart= does not show the file. */
static json_t *command_of_unit(const json_t *unit)
{
        const char *directory = json_get_text(unit, "WorkingDirectory");
        json_t *command = server_command_parse(json_array_get(json_object_get(unit, "ExecStart"), 0), true);

        command = command ? command : json_object();
        (void)json_object_set_new(command, "cwd", json_string(directory + strspn(directory, "!-")));
        return command;
}

static int find_own(const json_t *processes, const char *properties, struct kafka_host *h, struct reason *why)
{
        json_t *process = kafka_process_of(processes, h->unit);
        json_auto_t *command = process ? json_copy(process) : command_of_unit(h->unit);
        const char *name = json_get_text(h->unit, "Id"), *own = json_get_text(command, "properties");
        cleanup_with(freep) char *path =
                properties ? realpath(properties, NULL) : server_command_path(command, own);

        if (!properties && !own[0])
                return reason_set(why,
                                  "%s does not run Apache Kafka now, and its ExecStart= names no "
                                  "configuration; start it, or use --properties FILE",
                                  name);
        if (!path || json_object_set_new(command, "properties", json_string_nocheck(path)) < 0)
                return reason_set(why, "cannot read %s: %s",
                                  properties ? properties : "Kafka's configuration", strerror(errno));
        if (json_get_int(h->unit, "DynamicUser", 0) || unit_find_user(h->unit, &h->hook) < 0)
                return reason_set(why,
                                  "%s has no permanent user, which the sidecar must share; set User= to an "
                                  "existing one",
                                  name);
        h->kafka = process ? (struct unit_user){(uid_t)json_get_int(process, "uid", 0),
                                                (gid_t)json_get_int(process, "gid", 0)}
                           : h->hook;
        h->outside_cgroup = process && strcmp(json_get_text(process, "unit"), name) != 0;
        return load_instance(command, &h->own, why);
}

static void instance_done(struct kafka_instance *i)
{
        json_decref(TAKE_PTR(i->command));
        json_decref(TAKE_PTR(i->settings));
}

static void find_other(const json_t *processes, struct kafka_host *h)
{
        struct reason ignored;

        for (size_t i = 0; !h->other.settings && i < json_array_size(processes); i++) {
                json_t *process = json_array_get(processes, i);

                if (load_instance(process, &h->other, &ignored) == 0 &&
                    h->other.node.is_broker == h->own.node.is_broker)
                        instance_done(&h->other);
        }
}

int kafka_host_find(const char *unit, const char *properties, struct kafka_host *ret, struct reason *why)
{
        json_auto_t *processes = kafka_processes();
        int r = unit ? 0 : find_only_unit(processes, &unit, why);

        if (r == 0)
                r = unit_load(unit, &ret->unit, why);
        if (r == 0)
                r = find_own(processes, properties, ret, why);
        if (r == 0)
                find_other(processes, ret);
        return r;
}

void kafka_host_done(struct kafka_host *h)
{
        json_decref(TAKE_PTR(h->unit));
        instance_done(&h->own);
        instance_done(&h->other);
}
