#include "cli/protect/drop_in_core.h"

#include <errno.h>
#include <string.h>

#include "base/json_get.h"
#include "host/model_core.h"
#include "host/unit_core.h"

#define SUFFIX     ".service"
#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.@-"
#define HEADER     "# Written by `stepdown protect`; `stepdown protect --remove` deletes it.\n"
#define STEM_MAX   64 /* keeps the socket's path within sun_path */

#define FORMAT(member, ...) (void)snprintf((member), sizeof(member), __VA_ARGS__)

static size_t stem_length(const char *unit)
{
        size_t len = strlen(unit);

        return len > strlen(SUFFIX) && strcmp(unit + len - strlen(SUFFIX), SUFFIX) == 0 ? len - strlen(SUFFIX)
                                                                                        : len;
}

int protect_names_init(const char *unit, bool instance, struct protect_names *ret)
{
        size_t len = stem_length(unit);
        char stem[STEM_MAX + 1], sidecar[STEM_MAX + 32];

        if (len == 0 || len > STEM_MAX || strspn(unit, NAME_CHARS) < len || strchr(".@-", unit[0]))
                return -EINVAL;
        *ret = (struct protect_names){.instance = instance};
        FORMAT(stem, "%.*s", (int)len, unit);
        FORMAT(ret->unit, "%s" SUFFIX, stem);
        FORMAT(ret->unit_drop_in, UNIT_DIR "%s" SUFFIX ".d/" UNIT_DROP_IN, stem);
        FORMAT(ret->needrestart, PROTECT_NEEDRESTART "stepdown-%s.conf", stem);
        for (char *at = strchr(stem, '@'); at; at = strchr(at, '@'))
                *at = '-';
        FORMAT(sidecar, "stepdown-sidecar%s%s" SUFFIX, instance ? "@" : "", instance ? stem : "");
        FORMAT(ret->sidecar, "%s", sidecar);
        FORMAT(ret->sidecar_drop_in, UNIT_DIR "%s.d/user.conf", sidecar);
        FORMAT(ret->generator, "/etc/systemd/system-generators/stepdown-%s", stem);
        FORMAT(ret->config, "/etc/stepdown/sidecar%s%s.yaml", instance ? "-" : "", instance ? stem : "");
        FORMAT(ret->client, "/etc/stepdown/%s.client.properties", stem);
        FORMAT(ret->record_dir, PROTECT_RECORDS "/%s", stem);
        FORMAT(ret->record, PROTECT_RECORDS "/%s/last-stop.json", stem);
        FORMAT(ret->socket, "/run/stepdown-sidecar-%s/ctl.sock", stem);
        FORMAT(ret->state_dir, "/var/lib/stepdown-sidecar-%s", stem);
        return 0;
}

bool protect_same_unit(const char *a, const char *b)
{
        return stem_length(a) == stem_length(b) && strncmp(a, b, stem_length(a)) == 0;
}

bool protect_owns_default(const json_t *settings, const char *unit)
{
        const char *named = json_get_text(settings, "broker.unit"),
                   *kind = json_get_text(settings, "broker.kind");

        if (named[0])
                return protect_same_unit(named, unit);
        /* Without broker.unit, an admin API shows that the file is a Stepdown or Redpanda broker's. */
        return kind[0] ? strcmp(kind, "kafka") == 0 : !json_object_get(settings, "admin.endpoints");
}

static bool may_order_after(const struct drop_in_source *from, const char *name)
{
        bool is_valid = name[0] && !name[strspn(name, NAME_CHARS)];
        /* systemd would break a cycle by dropping a job, so the operator's order stays. */
        bool makes_cycle = unit_lists(from->unit, "Before", name) || strcmp(name, from->names->unit) == 0;

        return is_valid && !makes_cycle;
}

static int compare_names(const void *a, const void *b)
{
        return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static bool must_outlast(const json_t *own, const json_t *other)
{
        return json_has_text(other, "kind", "zookeeper") || host_needs_controller(own, other) ||
               host_cluster_stops_later(own, other);
}

/* Writes a line for the target of each node that must outlast the hook in a reboot. They are sorted, because
 * the order of the processes changes with every restart. */
static int write_targets(const struct drop_in_source *from, const char *key, struct buf *out)
{
        cleanup_with(freep) const char **names = calloc(json_array_size(from->processes) + 1, sizeof(*names));
        size_t n = 0;
        int r = 0;

        if (!names)
                return -ENOMEM;
        for (size_t i = 0; i < json_array_size(from->processes); i++) {
                const json_t *other = json_array_get(from->processes, i);

                if (must_outlast(from->node, other) && may_order_after(from, json_get_text(other, "unit")))
                        names[n++] = json_get_text(other, "unit");
        }
        qsort(names, n, sizeof(*names), compare_names);
        for (size_t i = 0; i < n; i++)
                r |= buf_printf(out, "%s" UNIT_OUTLAST "%.*s.target\n", key, (int)stem_length(names[i]),
                                names[i]);
        return r;
}

/* There is no order against the sidecar: it would deadlock a stop during which the sidecar crashes. */
static int write_order(const struct drop_in_source *from, struct buf *out)
{
        int r = buf_printf(out,
                           "Wants=network-online.target %s\nAfter=network-online.target nss-lookup.target "
                           "remote-fs.target dbus.service\n",
                           from->names->sidecar);

        /* A direct order would also keep a crashed controller from restarting while the stop waits for it. */
        r |= write_targets(from, "After=", out);
        return r;
}

static int write_stop_commands(const struct drop_in_source *from, const char *arguments, struct buf *out)
{
        json_auto_t *loaded = unit_own_values(from->unit, "ExecStop"),
                    *found = unit_own_values(from->on_disk, "ExecStop");
        char hook[4 * PROTECT_PATH_SIZE];
        int r = buf_append_str(out, "# The hook runs first, then the unit's own stop commands.\n");

        /* Without the dash, a failed hook would skip those commands and change the unit's result. */
        FORMAT(hook, "-%s/stepdown/execstop%s", from->libexecdir, arguments);
        r |= unit_write_stop_commands(from->unit, hook, out);
        /* The generator may replace this copy only if it finds the commands that systemd has found. */
        if (from->on_disk && json_equal(loaded, found))
                r |= buf_append_str(out, UNIT_FOLLOWS_EDITS "=yes\n");
        return r;
}

int drop_in_for_unit(const struct drop_in_source *from, struct buf *out)
{
        const struct protect_names *n = from->names;
        char config[PROTECT_PATH_SIZE + 16], with_record[3 * PROTECT_PATH_SIZE];
        int r;

        FORMAT(config, "%s%s", n->instance ? " --config " : "", n->instance ? n->config : "");
        /* On the command line, so that a stop is recorded even if the configuration is unreadable. */
        FORMAT(with_record, "%s --result-file %s", config, n->record);
        r = buf_append_str(out, HEADER "[Unit]\n");
        r |= write_order(from, out);
        r |= buf_append_str(out, "\n[Service]\n");
        r |= write_stop_commands(from, with_record, out);
        r |= buf_printf(
                out,
                "ExecStartPost=-%s/stepdown/poststart%s\nExecStopPost=-%s/stepdown drain --record-exit%s\n",
                from->libexecdir, config, from->bindir, with_record);
        /* TimeoutStopSec= stays the operator's: the hook extends it while it waits. */
        if (strcmp(json_get_text(from->unit, "NotifyAccess"), "all") != 0)
                r |= buf_append_str(out, "NotifyAccess=exec\n");
        if (json_has_text(from->unit, "ProtectSystem", "strict"))
                r |= buf_printf(out, "ReadWritePaths=-%s\n", n->record_dir);
        if (json_is_false(json_object_get(from->node, "is_broker")))
                r |= buf_printf(out, UNIT_IS_CONTROLLER "=yes\n" UNIT_CLUSTER "=%s\n",
                                json_get_text(from->node, "cluster"));
        return r < 0 || !buf_cstr(out) ? -ENOMEM : 0;
}

/* The sidecar reads the broker's stores, which may be in its home directory or belong to another of its
 * groups. */
int drop_in_for_sidecar(const char *user, const char *group, const struct drop_in_source *from,
                        struct buf *out)
{
        const json_t *groups = json_object_get(from->unit, "SupplementaryGroups");
        int r = buf_printf(out, HEADER "[Service]\nUser=%s\nGroup=%s\nProtectHome=read-only\n", user, group);

        r |= buf_append_str(out, "# A token command may run Java.\nMemoryDenyWriteExecute=no\n");
        /* Kafka as root reads the files of any owner. */
        if (strcmp(user, "root") == 0)
                r |= buf_append_str(out, "CapabilityBoundingSet=CAP_DAC_READ_SEARCH\n");

        for (size_t i = 0; i < json_array_size(groups); i++)
                r |= buf_printf(out, "SupplementaryGroups=%s\n",
                                json_string_value(json_array_get(groups, i)));
        /* Only an active target orders a shutdown. The sidecar starts it, because Kafka is not restarted. */
        r |= write_targets(from, "[Unit]\nWants=", out);
        return r < 0 || !buf_cstr(out) ? -ENOMEM : 0;
}

int drop_in_generator(const char *libexecdir, struct buf *out)
{
        return buf_printf(out, "#!/bin/sh\n" HEADER "exec '%s/stepdown/generator' \"$@\"\n", libexecdir);
}

int drop_in_needrestart(const struct protect_names *names, struct buf *out)
{
        return buf_printf(out,
                          HEADER "$nrconf{override_rc}{'^' . quotemeta('%.*s') . '(\\.service)?$'} = 0;\n",
                          (int)stem_length(names->unit), names->unit);
}

bool drop_in_is_protects(const json_t *unit)
{
        const char *text = unit_drop_in_text(unit);

        return text && strncmp(text, HEADER, strlen(HEADER)) == 0;
}
