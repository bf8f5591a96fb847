#include "host/privilege.h"

#include <errno.h>
#include <fnmatch.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>

#include "host/detach.h"
#include "host/privilege_inherited.h"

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
        bool stays_root, reads_input, is_detached;
        char **environment; /* the operator's, if it has been replaced */
} self;

void account_init(uid_t uid, gid_t gid, struct account *ret)
{
        const struct passwd *entry = getpwuid(uid);

        *ret = (struct account){.uid = uid, .gid = gid, .n_groups = ACCOUNT_GROUPS_MAX};
        if (!entry || getgrouplist(entry->pw_name, gid, ret->groups, &ret->n_groups) < 0)
                ret->n_groups = 0;
}

bool privilege_passes_variable(const char *assignment, const char *const *patterns, size_t n_patterns)
{
        char name[128];

        (void)snprintf(name, sizeof(name), "%.*s=", (int)strcspn(assignment, "="), assignment);
        for (size_t i = 0; i < n_patterns; i++)
                if (fnmatch(patterns[i], name, 0) == 0)
                        return true;
        /* A token endpoint may need a proxy, but the proxy's password stays root's. */
        return fnmatch("*_proxy=", name, FNM_CASEFOLD) == 0 && !strchr(assignment, '@');
}

static bool is_harmless(const char *assignment)
{
        return privilege_passes_variable(assignment, harmless, ARRAY_SIZE(harmless));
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

/* A working directory gives access to its files even if a directory above it is closed. The process keeps it
 * only if the user can reach it by its name. */
static void leave_roots_directory(void)
{
        char path[PATH_MAX];

        if ((!getcwd(path, sizeof(path)) || chdir(path) < 0) && chdir("/") < 0)
                abort();
}

/* The variables that replace_environment() has hidden are still in memory. */
static void erase_operators_environment(void)
{
        for (char **e = self.environment; e && *e; e++)
                if (!is_harmless(*e))
                        explicit_bzero(*e, strlen(*e));
        self.environment = NULL;
}

static int continue_in_child(void)
{
        int r;

        if (self.is_detached)
                return 0;
        r = detach_behind_relay(self.reads_input);
        if (r < 0)
                return r;
        erase_operators_environment();
        self.is_detached = true;
        return 0;
}

int privilege_drop(const struct account *user, bool shares_environment)
{
        int has_keyring;

        self.stays_root |= user->uid == 0;
        if (geteuid() != 0 || self.stays_root)
                return 0;
        has_keyring = privilege_leave_keyring();
        if (has_keyring < 0)
                return has_keyring;
        if (setgroups((size_t)user->n_groups, user->groups) < 0)
                return -errno;
        if (setresgid(user->gid, user->gid, user->gid) < 0 || setresuid(user->uid, user->uid, user->uid) < 0)
                abort();
        forbid_tracing();
        if (privilege_clear_capabilities() < 0)
                abort();
        if (has_keyring)
                privilege_link_user_keyring();
        self.state = PRIVILEGE_LOST;
        leave_roots_directory();
        /* systemd accepts a hook's notifications from its PID alone. */
        if (shares_environment)
                return 0;
        replace_environment(user->uid);
        return continue_in_child();
}

void privilege_share_input(void)
{
        self.reads_input = true;
}

int privilege_drop_in_child(const struct account *user, int kept_fd)
{
        int r;

        self.is_detached = true;
        r = detach_silently(kept_fd) ?: privilege_drop(user, false);
        erase_operators_environment();
        return r;
}

enum privilege_state privilege_state(void)
{
        return self.state;
}
