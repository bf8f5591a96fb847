#include "cli/common/kafka_user.h"

#include <glob.h>
#include <limits.h>
#include <pwd.h>
#include <string.h>

#include "base/fs.h"
#include "base/json_get.h"
#include "drain/sidecar_config.h"
#include "host/model.h"
#include "host/unit.h"
#include "host/unit_core.h"

#define SYSTEM_UID_MAX 999
#define DROP_IN_BYTES  65536
#define SIDECARS       UNIT_DIR "stepdown-sidecar*.service.d/user.conf"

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

/* In a sticky directory such as /tmp, only its owner can replace a file. */
static bool is_shared(const struct stat *st, mode_t with)
{
        return !S_ISLNK(st->st_mode) && !S_ISCHR(st->st_mode) && !(st->st_mode & S_ISVTX) &&
               (st->st_mode & with);
}

static bool can_change(const struct account *a, const struct stat *st)
{
        bool in_group = st->st_gid == a->gid;

        for (int i = 0; i < a->n_groups; i++)
                in_group |= st->st_gid == a->groups[i];
        return a->uid != 0 && (st->st_uid == a->uid || is_shared(st, in_group ? S_IWGRP : S_IWOTH));
}

static bool find_user(const struct stat *st, void *userdata)
{
        cleanup_with(globfree) glob_t sidecars = {0};
        json_auto_t *processes = NULL;
        struct account *ret = userdata;
        const struct passwd *owner;

        if (st->st_uid == 0 && !is_shared(st, S_IWGRP | S_IWOTH))
                return false;
        (void)glob(SIDECARS, 0, NULL, &sidecars);
        for (size_t i = 0; i < sidecars.gl_pathc; i++)
                if (read_sidecar_user(sidecars.gl_pathv[i], ret) == 0 && can_change(ret, st))
                        return true;
        processes = host_processes();
        for (size_t i = 0; i < json_array_size(processes); i++) {
                const json_t *p = json_array_get(processes, i);

                if (!host_is_kafka(p))
                        continue;
                account_init((uid_t)json_get_int(p, "uid", 0), (gid_t)json_get_int(p, "gid", 0), ret);
                if (can_change(ret, st))
                        return true;
        }
        /* A person's file is the choice of the operator, who may need root's rights to read what it names. */
        if (st->st_uid == 0 || st->st_uid > SYSTEM_UID_MAX)
                return false;
        owner = getpwuid(st->st_uid);
        if (owner)
                account_init(owner->pw_uid, owner->pw_gid, ret);
        return owner != NULL;
}

bool kafka_user_controls(const char *path, struct account *ret)
{
        return path && path[0] && path_any_component(path, find_user, ret);
}

static int enter(const struct account *user, const char *path, struct reason *why)
{
        /* A unit's hook has the unit's environment, which Kafka has too. */
        bool is_hook = getenv("SERVICE_RESULT") || getenv("MAINPID");
        int r = privilege_drop(user, is_hook);

        if (r < 0)
                return reason_set(
                        why, "cannot become user %u, who can influence %s: %s; run the command as that user",
                        (unsigned)user->uid, path, strerrordesc_np(-r));
        return 0;
}

int kafka_user_enter(const char *path, struct reason *why)
{
        struct account user;

        return geteuid() == 0 && kafka_user_controls(path, &user) ? enter(&user, path, why) : 0;
}

/* Whether the sidecar with @drop_in, which runs as @user, logs in with the file @login. */
static bool sidecar_uses(const char *drop_in, const struct account *user, const char *login)
{
        cleanup_with(sidecar_config_donep) struct sidecar_config config = {0};
        const char *instance = strchr(drop_in, '@');
        char path[PATH_MAX] = SIDECAR_CONFIG_DEFAULT;
        struct account other;
        struct stat a, b;

        if (instance)
                (void)snprintf(path, sizeof(path), "/etc/stepdown/sidecar-%.*s.yaml",
                               (int)(strlen(instance) - strlen("@.service.d/user.conf")), instance + 1);
        if (kafka_user_controls(path, &other) ||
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
