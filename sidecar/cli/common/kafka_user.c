#include "cli/common/kafka_user.h"

#include <glob.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <string.h>

#include "base/fs.h"
#include "base/json_get.h"
#include "base/parse.h"
#include "cli/common/deputy.h"
#include "cli/common/hook_process.h"
#include "drain/sidecar_config.h"
#include "host/model.h"
#include "host/unit.h"
#include "host/unit_core.h"

#define SYSTEM_UID_MAX 999
#define NO_GROUP       65534
#define DROP_IN_BYTES  65536
#define SIDECARS       UNIT_DIR "stepdown-sidecar*.service.d/user.conf"

static bool may_be_hook, stays_root;

/* From the drop-in, not over D-Bus, which may have stopped before the hook runs. */
static int read_sidecar_user(const char *drop_in, struct account *ret)
{
        json_auto_t *users = json_array(), *groups = json_array(), *more = json_array(), *unit = NULL;
        cleanup_with(buf_donep) struct buf content = {0};
        const char *text = fs_read_file(drop_in, DROP_IN_BYTES, &content) < 0 ? NULL : buf_cstr(&content);

        if (!text || unit_file_values(text, "User", users) < 0 ||
            unit_file_values(text, "Group", groups) < 0 ||
            unit_file_values(text, "SupplementaryGroups", more) < 0)
                return -EIO;
        unit = json_pack("{s:O, s:O*, s:O}", "User", json_array_get(users, json_array_size(users) - 1),
                         "Group", json_array_get(groups, json_array_size(groups) - 1), "SupplementaryGroups",
                         more);
        return unit ? unit_find_account(unit, ret) : -ESRCH;
}

static int add_account(struct buf *accounts, const struct account *a)
{
        return buf_append(accounts, a, sizeof(*a));
}

/* The users of the protected units and of the running nodes, as an array of struct account. */
static int list_kafkas_users(struct buf *ret)
{
        cleanup_with(globfree) glob_t sidecars = {0};
        json_auto_t *processes = host_processes();
        struct account a;
        int r = processes ? 0 : -ENOMEM;

        (void)glob(SIDECARS, 0, NULL, &sidecars);
        for (size_t i = 0; r == 0 && i < sidecars.gl_pathc; i++)
                if (read_sidecar_user(sidecars.gl_pathv[i], &a) == 0)
                        r = add_account(ret, &a);
        for (size_t i = 0; r == 0 && i < json_array_size(processes); i++) {
                const json_t *p = json_array_get(processes, i);

                if (!host_is_kafka(p))
                        continue;
                account_init((uid_t)json_get_int(p, "uid", 0), (gid_t)json_get_int(p, "gid", 0), &a);
                r = add_account(ret, &a);
        }
        return r;
}

/* Whether @uid is the person who has become root, through sudo or after a login. Such a person's file is the
 * operator's own choice, and may name files that only root can read. */
static bool is_operator(uid_t uid)
{
        cleanup_with(buf_donep) struct buf login = {0};
        int64_t id;

        if (uid <= SYSTEM_UID_MAX)
                return false;
        if (parse_int64(getenv("SUDO_UID") ?: "", 0, UINT32_MAX, &id) == 0 && id == uid)
                return true;
        return fs_read_file("/proc/self/loginuid", 32, &login) == 0 &&
               parse_int64(buf_cstr(&login) ?: "", 0, UINT32_MAX, &id) == 0 && id == uid;
}

static bool is_administrator(const struct path_writer *w)
{
        const struct passwd *namesake;
        const struct group *g;

        if (w->kind != WRITER_GROUP)
                return w->kind == WRITER_USER && is_operator(w->id);
        g = getgrgid(w->id);
        if (w->id == 0 || (g && (strcmp(g->gr_name, "sudo") == 0 || strcmp(g->gr_name, "wheel") == 0)))
                return true;
        /* With the usual umask 002, a person's files are writable by a group that has no other member. */
        namesake = g && !g->gr_mem[0] ? getpwnam(g->gr_name) : NULL;
        return namesake && namesake->pw_gid == w->id && is_operator(namesake->pw_uid);
}

static void explain(const char *path, const struct path_writer *w, struct reason *why)
{
        char who[32] = "every user";

        if (w->kind != WRITER_EVERYONE)
                (void)snprintf(who, sizeof(who), "%s %u", w->kind == WRITER_USER ? "user" : "group", w->id);
        if (strcmp(path, w->where) == 0)
                reason_format(why, "%s can change %s", who, w->where);
        else
                reason_format(why, "%s can change %.300s through %s", who, path, w->where);
}

enum trust kafka_user_judge(const char *path, struct account *ret, struct reason *why)
{
        cleanup_with(buf_donep) struct buf kafka = {0};
        struct trust_facts f = {0};
        struct account stranger;
        struct trust_verdict v;
        int r = path && path[0] ? path_find_writers(path, &f.writers) : 0;

        if (r == 0 && f.writers.n > 0)
                r = list_kafkas_users(&kafka);
        if (r < 0) {
                reason_format(why, "cannot read %.300s: %s", path, strerrordesc_np(-r));
                return TRUST_NONE;
        }
        if (f.writers.n == 0)
                return TRUST_ROOT;
        f.kafka = (const void *)kafka.data;
        f.n_kafka = kafka.len / sizeof(*f.kafka);
        for (int i = 0; i < f.writers.n; i++) {
                const struct path_writer *w = &f.writers.items[i];
                const struct passwd *entry;

                f.is_administrator[i] = is_administrator(w);
                if (f.stranger || f.is_administrator[i] || w->kind != WRITER_USER)
                        continue;
                entry = getpwuid(w->id);
                account_init(w->id, entry ? entry->pw_gid : NO_GROUP, &stranger);
                f.stranger = &stranger;
        }
        v = trust_judge(&f);
        if (v.trust == TRUST_USER)
                *ret = *v.user;
        if (v.trust != TRUST_ROOT)
                explain(path, v.writer, why);
        return v.trust;
}

bool kafka_user_controls(const char *path, struct account *ret)
{
        struct reason ignored;

        return kafka_user_judge(path, ret, &ignored) == TRUST_USER;
}

static int change_user(const struct account *user)
{
        bool stays_in_process = may_be_hook && hook_process_is_systemds();
        int r;

        /* The first choice holds, even if it is root. */
        stays_root |= user->uid == 0;
        if (stays_root)
                return 0;
        r = deputy_start();
        if (r == 0 && stays_in_process)
                r = hook_process_prepare(user->uid);
        if (r == 0)
                r = privilege_drop(user, stays_in_process);
        if (r == 0)
                deputy_leave_lock();
        return r;
}

void kafka_user_expect_hook(void)
{
        may_be_hook = true;
}

static bool names_standard_input(const char *path)
{
        return strcmp(path, "/dev/stdin") == 0 || strcmp(path, "/dev/fd/0") == 0 ||
               strcmp(path, "/proc/self/fd/0") == 0;
}

static int enter(const struct account *user, const char *path, struct reason *why)
{
        int r;

        /* The new process has another input, and would continue without the settings. */
        if (user->uid != 0 && names_standard_input(path))
                return reason_set(why,
                                  "the command must run as user %u, who can influence %s, and that user does "
                                  "not receive root's input; name the file instead",
                                  (unsigned)user->uid, path);
        r = change_user(user);
        if (r < 0)
                return reason_set(
                        why, "cannot become user %u, who can influence %s: %s; run the command as that user",
                        (unsigned)user->uid, path, strerrordesc_np(-r));
        return 0;
}

int kafka_user_enter(const char *path, struct reason *why)
{
        struct account user;
        struct reason cause;
        enum trust trust = geteuid() == 0 ? kafka_user_judge(path, &user, &cause) : TRUST_ROOT;

        if (trust == TRUST_NONE && access(path, F_OK) < 0)
                return reason_set(why, "%s", cause.text);
        if (trust == TRUST_NONE)
                return reason_set(why,
                                  "root does not use a file that several users control: %.550s; remove that "
                                  "right, or run the command as another user",
                                  cause.text);
        return trust == TRUST_USER ? enter(&user, path, why) : 0;
}

/* Whether the sidecar with @drop_in, which runs as @user, logs in with the file @login. */
static bool sidecar_uses(const char *drop_in, const struct account *user, const char *login)
{
        cleanup_with(sidecar_config_donep) struct sidecar_config config = {0};
        const char *instance = strchr(drop_in, '@');
        char path[PATH_MAX] = SIDECAR_CONFIG_DEFAULT;
        struct account other;
        struct reason ignored;
        struct stat a, b;

        if (instance)
                (void)snprintf(path, sizeof(path), "/etc/stepdown/sidecar-%.*s.yaml",
                               (int)(strlen(instance) - strlen("@.service.d/user.conf")), instance + 1);
        if (kafka_user_judge(path, &other, &ignored) != TRUST_ROOT ||
            (sidecar_config_load(path, NULL, &config, NULL) < 0 && !config.filled))
                return false;
        if (strcmp(config.client_properties, login) == 0)
                return true;
        /* A link to the file of a sidecar that runs as root must not confer root's rights. */
        if (user->uid == 0 || stat(config.client_properties, &a) < 0 || stat(login, &b) < 0)
                return false;
        return a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

int kafka_user_enter_for_login(const char *path, struct reason *why)
{
        cleanup_with(globfree) glob_t sidecars = {0};
        struct account user;

        path = path && path[0] ? path : getenv("STEPDOWN_COMMAND_CONFIG");
        if (geteuid() != 0 || !path || !path[0])
                return 0;
        (void)glob(SIDECARS, 0, NULL, &sidecars);
        for (size_t i = 0; i < sidecars.gl_pathc; i++)
                if (read_sidecar_user(sidecars.gl_pathv[i], &user) == 0 &&
                    sidecar_uses(sidecars.gl_pathv[i], &user, path))
                        return enter(&user, path, why);
        return kafka_user_enter(path, why);
}
