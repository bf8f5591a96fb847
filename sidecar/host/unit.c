#include "host/unit.h"

#include <grp.h>
#include <pwd.h>
#include <signal.h>
#include <string.h>
#include <systemd/sd-bus.h>
#include <systemd/sd-daemon.h>

#include "base/clock.h"
#include "base/json_get.h"
#include "base/parse.h"
#include "base/systemd_jobs.h"
#include "host/unit_core.h"
#include "host/unit_files.h"

#define TIMEOUT_US 5000000

static json_t *read_basic(sd_bus_message *m, char type)
{
        union {
                const char *text;
                uint64_t wide;
                int32_t narrow;
                uint8_t byte;
        } v;

        if (!strchr("stybiu", type) || sd_bus_message_read_basic(m, type, &v) <= 0)
                return NULL;
        if (type == 's')
                return json_string(v.text);
        if (type == 't')
                return json_integer((json_int_t)MIN(v.wide, (uint64_t)INT64_MAX));
        return json_integer(type == 'y' ? v.byte : v.narrow);
}

/* Arrays and structures both become arrays. NULL at the end of the enclosing one, or after a failure. */
static json_t *read_nested(sd_bus_message *m)
{
        const char *contents;
        json_t *list, *item;
        char type;

        if (sd_bus_message_peek_type(m, &type, &contents) <= 0)
                return NULL;
        if (!contents)
                return read_basic(m, type);
        if (sd_bus_message_enter_container(m, type, contents) <= 0)
                return NULL;
        for (list = json_array(); (item = read_nested(m));)
                (void)json_array_append_new(list, item);
        (void)sd_bus_message_exit_container(m);
        return list;
}

/* Adds each command's last run to @runs, which may be NULL. */
static json_t *read_commands(sd_bus_message *m, json_t *runs)
{
        json_t *list = json_array();

        (void)sd_bus_message_enter_container(m, 'a', "(sasbttttuii)");
        while (sd_bus_message_enter_container(m, 'r', "sasbttttuii") > 0) {
                uint64_t started_us = 0;
                int32_t code = 0, status = 0;

                (void)sd_bus_message_skip(m, "s");
                (void)json_array_append_new(list, read_nested(m));
                (void)sd_bus_message_read(m, "bttttuii", NULL, NULL, &started_us, NULL, NULL, NULL, &code,
                                          &status);
                (void)json_array_append_new(runs,
                                            json_pack("{s:I, s:b}", "started_us", (json_int_t)started_us,
                                                      "succeeded", code == CLD_EXITED && status == 0));
                (void)sd_bus_message_exit_container(m);
        }
        (void)sd_bus_message_exit_container(m);
        return list;
}

static json_t *read_id(sd_bus_message *m)
{
        char text[SD_ID128_STRING_MAX];
        const void *bytes;
        sd_id128_t id;
        size_t n;

        if (sd_bus_message_read_array(m, 'y', &bytes, &n) < 0 || n != sizeof(id))
                return NULL;
        memcpy(&id, bytes, n);
        return json_string(sd_id128_to_string(id, text));
}

/* NULL for a type that nothing here needs. A failed read shows when the caller leaves the container. */
static json_t *read_value(sd_bus_message *m, const char *type, json_t *runs)
{
        /* Those with structures are the types of the sandbox's settings. */
        static const char *const plain[] = {"s",     "t",    "b",     "i",     "u",       "as",
                                            "(bas)", "(bs)", "a(sb)", "a(ss)", "a(ssbt)", "a(iayu)"};

        for (size_t i = 0; i < ARRAY_SIZE(plain); i++)
                if (strcmp(type, plain[i]) == 0)
                        return read_nested(m);
        if (strcmp(type, "ay") == 0)
                return read_id(m);
        if (strcmp(type, "a(sasbttttuii)") == 0)
                return read_commands(m, runs);
        (void)sd_bus_message_skip(m, type);
        return NULL;
}

static int read_property(sd_bus_message *m, json_t *unit)
{
        const char *name, *type;
        json_t *value, *runs = NULL;
        int r = sd_bus_message_read(m, "s", &name);

        if (r >= 0)
                r = sd_bus_message_peek_type(m, NULL, &type);
        if (r >= 0)
                r = sd_bus_message_enter_container(m, 'v', type);
        if (r < 0)
                return r;
        if (strcmp(name, "ExecStop") == 0 &&
            json_object_set_new(unit, "ExecStopRuns", runs = json_array()) < 0)
                return -ENOMEM;
        value = read_value(m, type, runs);
        if (value && json_object_set_new(unit, name, value) < 0)
                return -ENOMEM;
        r = sd_bus_message_exit_container(m);
        return r < 0 ? r : sd_bus_message_exit_container(m);
}

static int read_properties(const char *name, json_t *unit)
{
        cleanup_with(systemd_closep) sd_bus *bus = NULL;
        cleanup_with(sd_bus_message_unrefp) sd_bus_message *m = NULL;
        cleanup_with(freep) char *path = NULL;
        int r = sd_bus_path_encode("/org/freedesktop/systemd1/unit", name, &path);
        const struct systemd_method get_all = {path, "org.freedesktop.DBus.Properties", "GetAll", {""}};

        if (r >= 0)
                r = sd_bus_open_system(&bus);
        if (r >= 0)
                r = systemd_call(bus, &get_all, clock_mono_us() + TIMEOUT_US, &m);
        if (r >= 0)
                r = sd_bus_message_enter_container(m, 'a', "{sv}");
        while (r >= 0 && (r = sd_bus_message_enter_container(m, 'e', "sv")) > 0)
                r = read_property(m, unit);
        return r;
}

static int read_files(json_t *unit)
{
        const json_t *drop_ins = json_object_get(unit, "DropInPaths");
        json_auto_t *files = json_array();
        int r = unit_files_add(files, json_get_text(unit, "FragmentPath"));

        for (size_t i = 0; r == 0 && i < json_array_size(drop_ins); i++)
                r = unit_files_add(files, json_string_value(json_array_get(drop_ins, i)));
        return r < 0 || json_object_set(unit, "Files", files) < 0 ? -ENOMEM : 0;
}

/* A target that cannot be read adds nothing, so the doctor reports the order as missing. */
static void add_outlasting_services(json_t *unit)
{
        json_t *after = json_object_get(unit, "After");

        for (size_t i = 0, n = json_array_size(after); i < n; i++) {
                const char *name = json_string_value(json_array_get(after, i));
                json_auto_t *target = json_object();

                if (strncmp(name, UNIT_OUTLAST, strlen(UNIT_OUTLAST)) == 0 &&
                    read_properties(name, target) >= 0 && unit_is_active(target))
                        (void)json_array_extend(after, json_object_get(target, "After"));
        }
}

int unit_load(const char *name, json_t **ret, struct reason *why)
{
        json_auto_t *unit = json_object();
        int r;

        if (sd_booted() <= 0) {
                reason_format(why, "systemd does not run on this host");
                return -EHOSTDOWN;
        }
        r = read_properties(name, unit);
        if (r >= 0)
                r = read_files(unit);
        if (r < 0) {
                reason_format(why, "cannot query systemd about %s over D-Bus: %s", name, strerrordesc_np(-r));
                return r == -ENOENT || r == -EHOSTDOWN ? -EIO : r;
        }
        if (json_has_text(unit, "LoadState", "masked")) {
                reason_format(why,
                              "%s is masked or empty, so its settings are unknown; run: systemctl unmask %s",
                              name, name);
                return -ENOENT;
        }
        if (strcmp(json_get_text(unit, "LoadState"), "loaded") != 0 || !json_object_get(unit, "ExecStop")) {
                reason_format(why, "systemd has no service %s (its state is '%s')", name,
                              json_get_text(unit, "LoadState"));
                return -ENOENT;
        }
        add_outlasting_services(unit);
        *ret = TAKE_PTR(unit);
        return 0;
}

int unit_complete_before(json_t *unit, struct reason *why)
{
        json_t *names = json_object_get(unit, "Before");

        for (size_t i = 0; i < json_array_size(names); i++) {
                const char *name = json_string_value(json_array_get(names, i));
                json_auto_t *follower = json_object();
                int r = read_properties(name, follower);
                const json_t *more = json_object_get(follower, "Before");

                for (size_t k = 0; r >= 0 && k < json_array_size(more); k++)
                        if (!unit_lists(unit, "Before", json_string_value(json_array_get(more, k))))
                                r = json_array_append(names, json_array_get(more, k)) < 0 ? -ENOMEM : 0;
                if (r < 0) {
                        reason_format(why, "cannot query systemd about %s over D-Bus: %s", name,
                                      strerrordesc_np(-r));
                        return r;
                }
        }
        return 0;
}

int unit_find_user(const json_t *unit, struct unit_user *ret)
{
        const char *user = json_get_text(unit, "User"), *group = json_get_text(unit, "Group");
        struct passwd passwd, *p = NULL;
        struct group entry, *g = NULL;
        char space[32768];
        int64_t id = 0;

        if (!user[0] || parse_int64(user, 0, UINT32_MAX, &id) == 0)
                (void)getpwuid_r((uid_t)id, &passwd, space, sizeof(space), &p);
        else
                (void)getpwnam_r(user, &passwd, space, sizeof(space), &p);
        if (!p)
                return -ESRCH;
        id = passwd.pw_gid;
        if (group[0] && parse_int64(group, 0, UINT32_MAX, &id) < 0) {
                if (getgrnam_r(group, &entry, space, sizeof(space), &g) != 0 || !g)
                        return -ESRCH;
                id = entry.gr_gid;
        }
        *ret = (struct unit_user){passwd.pw_uid, (gid_t)id};
        return 0;
}

int unit_find_account(const json_t *unit, struct account *ret)
{
        const json_t *more = json_object_get(unit, "SupplementaryGroups");
        struct unit_user user;

        if (unit_find_user(unit, &user) < 0)
                return -ESRCH;
        account_init(user.uid, user.gid, ret);
        for (size_t i = 0; i < json_array_size(more) && ret->n_groups < ACCOUNT_GROUPS_MAX; i++) {
                const char *name = json_string_value(json_array_get(more, i));
                const struct group *g = getgrnam(name);
                int64_t id = g ? g->gr_gid : 0;

                if (g || parse_int64(name, 0, UINT32_MAX, &id) == 0)
                        ret->groups[ret->n_groups++] = (gid_t)id;
        }
        return 0;
}
