#include "base/privilege.h"

#include <errno.h>
#include <fnmatch.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#define LINKS_MAX     40 /* as the kernel */
#define VARIABLES_MAX 256

/* A provider can send any variable to a listener, and a token command inherits them all. */
static const char *const harmless[] = {"PATH=*",
                                       "LANG=*",
                                       "LC_*",
                                       "TZ=*",
                                       "TERM=*",
                                       "SUDO_USER=*",
                                       "STEPDOWN_*",
                                       "SSL_CERT_*",
                                       "*SAN_OPTIONS=*",
                                       "KUBERNETES_SERVICE_*",
                                       "TERMINATION_GRACE_PERIOD_SECONDS=*"};

static struct {
        enum privilege_state state;
        bool keeps, stays_root;
        struct account user, root;
        char **environment; /* the operator's, if it has been replaced */
} self;

void account_init(uid_t uid, gid_t gid, struct account *ret)
{
        const struct passwd *entry = getpwuid(uid);

        *ret = (struct account){.uid = uid, .gid = gid, .n_groups = ACCOUNT_GROUPS_MAX};
        if (!entry || getgrouplist(entry->pw_name, gid, ret->groups, &ret->n_groups) < 0)
                ret->n_groups = 0;
}

static bool is_harmless(const char *assignment)
{
        char name[128];

        (void)snprintf(name, sizeof(name), "%.*s=", (int)strcspn(assignment, "="), assignment);
        for (size_t i = 0; i < ARRAY_SIZE(harmless); i++)
                if (fnmatch(harmless[i], name, 0) == 0)
                        return true;
        /* A token endpoint may need a proxy, but the proxy's password stays root's. */
        return fnmatch("*_proxy=", name, FNM_CASEFOLD) == 0 && !strchr(assignment, '@');
}

static void replace_environment(uid_t uid)
{
        static char *kept[VARIABLES_MAX + 1], home[PATH_MAX];
        const struct passwd *entry = getpwuid(uid);
        size_t n = 0;

        (void)snprintf(home, sizeof(home), "HOME=%s", entry ? entry->pw_dir : "/");
        kept[n++] = home;
        for (char **e = environ; *e && n < VARIABLES_MAX; e++)
                if (is_harmless(*e))
                        kept[n++] = *e;
        self.environment = environ;
        environ = kept;
}

/* The process's memory may hold root's secrets, so the user must not trace it, whatever fs.suid_dumpable is.
 */
static void forbid_tracing(void)
{
        if (prctl(PR_SET_DUMPABLE, 0) < 0)
                abort();
}

int privilege_drop(const struct account *user, bool shares_environment)
{
        self.stays_root |= user->uid == 0;
        if (geteuid() != 0 || self.stays_root)
                return 0;
        self.user = *user;
        self.root.gid = getegid();
        self.root.n_groups = getgroups(ACCOUNT_GROUPS_MAX, self.root.groups);
        if (self.root.n_groups < 0 || setgroups((size_t)user->n_groups, user->groups) < 0)
                return -errno;
        if (setresgid(user->gid, user->gid, user->gid) < 0 ||
            setresuid(user->uid, user->uid, self.keeps ? 0 : user->uid) < 0)
                abort();
        forbid_tracing();
        self.state = self.keeps ? PRIVILEGE_KEPT : PRIVILEGE_LOST;
        if (!shares_environment)
                replace_environment(user->uid);
        return 0;
}

void privilege_keep(void)
{
        self.keeps = true;
}

void privilege_renounce(void)
{
        self.keeps = false;
        if (self.state != PRIVILEGE_KEPT)
                return;
        if (setresuid(self.user.uid, self.user.uid, self.user.uid) < 0)
                abort();
        self.state = PRIVILEGE_LOST;
}

static bool others_can_change(const struct stat *st, void *userdata)
{
        (void)userdata;
        return st->st_uid != 0 || (!S_ISLNK(st->st_mode) && (st->st_mode & (S_IWGRP | S_IWOTH)));
}

void privilege_before_loading_code(const char *path)
{
        bool is_system_file;

        if (!path || !path[0] || self.state != PRIVILEGE_KEPT)
                return;
        /* Elsewhere even a file of root's, such as a log, can hold another user's text. A colon makes a list.
         */
        is_system_file = strncmp(path, "/etc/", 5) == 0 && !strstr(path, "..") && !strchr(path, ':');
        if (!is_system_file || strstr(path, "stepdown") || path_any_component(path, others_can_change, NULL))
                privilege_renounce();
}

enum privilege_state privilege_state(void)
{
        return self.state;
}

/* The C library would change every thread, including one that is reading the user's files. */
static void set_thread_user(const struct account *a)
{
        if (syscall(SYS_setresuid, 0, 0, 0) < 0 || syscall(SYS_setgroups, a->n_groups, a->groups) < 0 ||
            syscall(SYS_setresgid, a->gid, a->gid, a->gid) < 0 ||
            syscall(SYS_setresuid, a->uid, a->uid, 0) < 0)
                abort();
        forbid_tracing();
}

bool privilege_raise(void)
{
        if (self.state != PRIVILEGE_KEPT || geteuid() == 0)
                return false;
        set_thread_user(&self.root);
        return true;
}

void privilege_lower(const bool *raised)
{
        if (*raised)
                set_thread_user(&self.user);
}

char **privilege_operator_environment(void)
{
        return self.environment ?: environ;
}

/* Replaces the link that ends at @end of @path with its target. False if the result is too long. */
static bool follow_link(char path[PATH_MAX], size_t end, const char *link)
{
        char target[PATH_MAX] = "", joined[PATH_MAX];
        int directory_len;

        if (readlink(link, target, sizeof(target) - 1) < 0)
                return false;
        directory_len = target[0] == '/' ? 0 : (int)(strrchr(link, '/') + 1 - link);
        if (snprintf(joined, sizeof(joined), "%.*s%s%s", directory_len, link, target, path + end) >= PATH_MAX)
                return false;
        memcpy(path, joined, sizeof(joined));
        return true;
}

bool path_any_component(const char *path, bool (*fn)(const struct stat *st, void *userdata), void *userdata)
{
        char whole[PATH_MAX], prefix[PATH_MAX];
        struct stat st;
        int links = 0;

        (void)snprintf(whole, sizeof(whole), "%s%s", path[0] == '/' ? "" : "./", path);
        for (size_t end = 0; whole[end];) {
                end += 1 + strcspn(whole + end + 1, "/");
                (void)snprintf(prefix, sizeof(prefix), "%.*s", (int)end, whole);
                if (lstat(prefix, &st) < 0)
                        return false;
                if (fn(&st, userdata))
                        return true;
                if (!S_ISLNK(st.st_mode))
                        continue;
                if (++links > LINKS_MAX || !follow_link(whole, end, prefix))
                        return false;
                end = 0;
        }
        return false;
}
