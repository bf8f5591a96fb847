#include "host/model_core.h"

#include <fnmatch.h>
#include <string.h>

#include "base/json_get.h"
#include "host/server_core.h"
#include "host/unit_core.h"

#define ANCESTORS_MAX 32

/* They stop or restart their children on their own commands, which systemd never sees. */
static const char *const supervisors[] = {
        "supervisord", "runsv*", "s6-*",    "supervise*", "svscan*", "monit", "cron",   "crond",   "atd",
        "sshd*",       "PM2*",   "circusd", "nomad",      "pebble",  "tmux*", "SCREEN", "systemd", NULL};
/* They exit with their child. */
static const char *const wrappers[] = {"*sh", "su", "sudo", "runuser", "flock", "tini*", "dumb-init", NULL};

static bool matches(const char *name, const char *const *patterns)
{
        for (; *patterns; patterns++)
                if (fnmatch(*patterns, name, 0) == 0)
                        return true;
        return false;
}

/* Whether a word of a command has @part in it. */
static bool mentions(const json_t *words, const char *part)
{
        for (size_t i = 0; i < json_array_size(words); i++)
                if (strcasestr(json_string_value(json_array_get(words, i)), part))
                        return true;
        return false;
}

static const char *program_name(const json_t *arguments)
{
        const char *name = basename(json_string_value(json_array_get(arguments, 0)));

        for (size_t i = 1; strstr(name, "python") && i < json_array_size(arguments); i++) {
                const char *word = json_string_value(json_array_get(arguments, i));

                if (word[0] != '-')
                        return basename(word);
        }
        return name;
}

json_t *host_process_parse(const json_t *arguments)
{
        json_auto_t *process = NULL;
        const char *name, *kind = NULL;
        bool is_java;

        if (json_array_size(arguments) == 0)
                return NULL;
        name = program_name(arguments);
        /* su, sudo and shell wrappers repeat the JVM's arguments, and may run as another user. */
        is_java = strcmp(name, "java") == 0;
        process = is_java ? server_command_parse(arguments, false) : NULL;
        if (process)
                kind = "kafka";
        else if (is_java && (mentions(arguments, ".quorum.QuorumPeerMain") ||
                             mentions(arguments, ".server.ZooKeeperServerMain")))
                kind = "zookeeper";
        else if (is_java || strcmp(name, "kafka.Kafka") == 0) /* the native image */
                kind = "jvm";
        process = process ?: json_object();
        if (json_object_update_new(
                    process, json_pack("{s:o, s:s*}", "name", json_string_nocheck(name), "kind", kind)) < 0)
                return NULL;
        return TAKE_PTR(process);
}

bool host_is_kafka(const json_t *process)
{
        return json_has_text(process, "kind", "kafka") && !json_get_flag(process, "contained");
}

static bool is_in(const json_t *process, const json_t *unit)
{
        return json_has_text(process, "unit", json_get_text(unit, "Id"));
}

static const json_t *find_pid(const json_t *processes, int64_t pid)
{
        for (size_t i = 0; i < json_array_size(processes); i++)
                if (json_get_int(json_array_get(processes, i), "pid", -1) == pid)
                        return json_array_get(processes, i);
        return NULL;
}

static const json_t *parent_of(const json_t *processes, const json_t *process)
{
        int64_t pid = json_get_int(process, "parent", 0);

        return pid > 1 ? find_pid(processes, pid) : NULL;
}

/* @pid is the process itself, or started it. */
static bool descends_from(const json_t *processes, const json_t *process, int64_t pid)
{
        for (int i = 0; process && i < ANCESTORS_MAX; i++, process = parent_of(processes, process))
                if (json_get_int(process, "pid", -1) == pid)
                        return true;
        return false;
}

json_t *host_kafka_of(const json_t *processes, const json_t *unit)
{
        int64_t main_pid = json_get_int(unit, "MainPID", 0);
        json_t *stray = NULL;
        size_t n_strays = 0;

        for (size_t i = 0; i < json_array_size(processes); i++) {
                json_t *process = json_array_get(processes, i);

                if (!host_is_kafka(process))
                        continue;
                if (is_in(process, unit) || descends_from(processes, process, main_pid))
                        return process;
                if (!json_get_text(process, "unit")[0] && !json_get_flag(process, "unit_is_unknown")) {
                        stray = process;
                        n_strays++;
                }
        }
        /* `su -` in an init script moves Kafka to a login session. Such a unit is active without a process.
         */
        return n_strays == 1 && unit_is_active(unit) && main_pid == 0 ? stray : NULL;
}

bool host_is_fully_visible(const json_t *processes)
{
        for (size_t i = 0; i < json_array_size(processes); i++) {
                const json_t *process = json_array_get(processes, i);

                if (json_get_flag(process, "is_unreadable"))
                        return false;
                if (json_object_get(process, "kind") && json_get_flag(process, "unit_is_unknown"))
                        return false;
        }
        /* ProtectProc= and hidepid hide the processes of other users. */
        return find_pid(processes, 1) != NULL;
}

/* --- alive or dead --- */

/* Whether a process outside the unit may still be its node. */
static bool may_be_detached_node(const json_t *process)
{
        if (json_get_flag(process, "hooked"))
                return false;
        if (json_has_text(process, "kind", "kafka"))
                return true;
        /* `java -jar` and argument files hide the main class. */
        return json_has_text(process, "kind", "jvm") &&
               (json_get_flag(process, "contained") || !json_get_text(process, "unit")[0]);
}

enum liveness host_liveness(const json_t *processes, const char *name, int64_t *ret_pid)
{
        bool in_doubt = !host_is_fully_visible(processes);

        for (size_t i = 0; i < json_array_size(processes); i++) {
                const json_t *process = json_array_get(processes, i);
                bool is_inside = json_has_text(process, "unit", name);

                if (is_inside && json_has_text(process, "kind", "kafka")) {
                        *ret_pid = json_get_int(process, "pid", 0);
                        return LIVENESS_ALIVE;
                }
                in_doubt |= is_inside || may_be_detached_node(process);
        }
        return in_doubt ? LIVENESS_UNKNOWN : LIVENESS_DEAD;
}

/* --- the manager --- */

/* A child has its parent's arguments between fork() and exec(). */
static size_t count_nodes(const json_t *processes, const json_t *unit, bool inside)
{
        size_t n = 0;

        for (size_t i = 0; i < json_array_size(processes); i++) {
                const json_t *process = json_array_get(processes, i);

                if (host_is_kafka(process) && !host_is_kafka(parent_of(processes, process)))
                        n += is_in(process, unit) == inside;
        }
        return n;
}

static const json_t *find_other_manager(const json_t *processes, const json_t *unit, const json_t *kafka)
{
        int64_t main_pid = json_get_int(unit, "MainPID", 0);
        const json_t *leader = find_pid(processes, main_pid), *p = kafka;
        bool is_for_kafka = strcasestr(json_get_text(unit, "Id"), "kafka") ||
                            mentions(json_array_get(json_object_get(unit, "ExecStart"), 0), "kafka");

        for (int i = 0; p && i < ANCESTORS_MAX; i++, p = parent_of(processes, p))
                if (matches(json_get_text(p, "name"), supervisors))
                        return p;
        if (!leader || leader == kafka)
                return NULL;
        /* A JVM that has detached itself from cron or monit is still in their unit. */
        if (matches(json_get_text(leader, "name"), supervisors))
                return leader;
        if (matches(json_get_text(leader, "name"), wrappers) && descends_from(processes, kafka, main_pid))
                return NULL;
        /* An unknown program counts as Kafka's launcher only in a unit that was written for Kafka. */
        return is_for_kafka ? NULL : leader;
}

int host_check_manager(const json_t *processes, const json_t *unit, struct reason *why, struct reason *fix)
{
        const json_t *kafka = host_kafka_of(processes, unit);
        const json_t *manager = kafka ? find_other_manager(processes, unit, kafka) : NULL;
        const char *name = json_get_text(unit, "Id");

        reason_format(fix,
                      "start each node from a system service of its own, such as kafka.service; or run "
                      "`stepdown drain --wait --before-stop --bootstrap-server HOST:PORT` before each stop");
        if (fnmatch("user@*", name, 0) == 0)
                return reason_set(
                        why, "Kafka runs in a user's unit, and `systemctl --user` would not run a hook of %s",
                        name);
        if (manager)
                return reason_set(why, "%.64s manages Kafka, and can stop it without stopping %s",
                                  json_get_text(manager, "name"), name);
        if (count_nodes(processes, unit, true) > 1)
                return reason_set(why, "%s runs several Kafka nodes, but its hook would check only one",
                                  name);
        return 0;
}

/* --- what else stops --- */

bool host_kafka_escapes(const json_t *processes, const json_t *unit)
{
        const json_t *kafka = host_kafka_of(processes, unit);
        bool escapes = false;

        /* At shutdown systemd stops a login session concurrently with the unit whose hook is waiting. */
        if (kafka)
                return !is_in(kafka, unit) && !json_get_flag(kafka, "unit_is_unknown");
        for (size_t i = 0; unit_is_active(unit) && i < json_array_size(processes); i++) {
                const json_t *process = json_array_get(processes, i);
                const char *owner = json_get_text(process, "unit");

                if (!json_has_text(process, "kind", "kafka") || json_get_flag(process, "unit_is_unknown"))
                        continue;
                /* Docker's scopes outlive the daemon, which stops after the units that are ordered behind it.
                 */
                if (is_in(process, unit) || unit_lists(unit, "After", owner[0] ? owner : "docker.service"))
                        return false;
                escapes |= may_be_detached_node(process);
        }
        return escapes;
}

bool host_stop_hits_others(const json_t *processes, const json_t *unit)
{
        const json_t *commands = json_object_get(unit, "ExecStop");

        if (count_nodes(processes, unit, true) + count_nodes(processes, unit, false) < 2)
                return false;
        for (size_t i = 0; i < json_array_size(commands); i++) {
                const json_t *words = json_array_get(commands, i);
                bool selects = mentions(words, "--node-id") || mentions(words, "--process-role");

                if (mentions(words, "kafka-server-stop") && !selects)
                        return true;
        }
        return false;
}

const json_t *host_next_zookeeper(const json_t *processes, const json_t *unit, size_t *at)
{
        while (*at < json_array_size(processes)) {
                const json_t *process = json_array_get(processes, (*at)++);

                if (json_has_text(process, "kind", "zookeeper") && !is_in(process, unit))
                        return process;
        }
        return NULL;
}

bool host_may_share_cluster(const json_t *a, const json_t *b)
{
        const char *ours = json_get_text(a, "cluster"), *theirs = json_get_text(b, "cluster");

        return !ours[0] || !theirs[0] || strcmp(ours, theirs) == 0;
}

bool host_needs_controller(const json_t *own, const json_t *other)
{
        return json_get_flag(own, "is_broker") && json_is_false(json_object_get(other, "is_broker")) &&
               host_may_share_cluster(own, other);
}

/* Two hosts that each held one cluster's slot would wait for each other. The cluster IDs give every host the
 * same order, whatever its units are called. */
bool host_cluster_stops_later(const json_t *own, const json_t *other)
{
        return !host_may_share_cluster(own, other) &&
               strcmp(json_get_text(own, "cluster"), json_get_text(other, "cluster")) < 0;
}
