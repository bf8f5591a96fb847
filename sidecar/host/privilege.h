/* Lets a command that root has started act as another user. docs/SECURITY.md states the boundaries.
 *
 * In a process that is not root and never was, nothing here has an effect. Call the functions on the main
 * thread. A change of user that fails halfway aborts the process. */
#pragma once

#include <sys/stat.h>

#include "base/util.h"

#define ACCOUNT_GROUPS_MAX 1024

struct account {
        uid_t uid;
        gid_t gid;
        int n_groups;
        gid_t groups[ACCOUNT_GROUPS_MAX];
};

/* With the supplementary groups of the user database, if it knows @uid. */
void account_init(uid_t uid, gid_t gid, struct account *ret);

/* Makes the process run as @user for good, without root's keyring and capabilities, and leaves a working
 * directory that @user cannot reach. The first call decides, even if @user is root. Unless
 * @shares_environment, it returns in a new process that has nothing of root's but a few harmless variables;
 * see detach_behind_relay(). Call it before other threads exist. -errno: the caller must not use the user's
 * files. */
int privilege_drop(const struct account *user, bool shares_environment) must_check;
/* For a new child: becomes @user for good, without the terminal, the environment, the working directory and
 * any descriptor but @kept_fd. -errno: the child must exit. */
int privilege_drop_in_child(const struct account *user, int kept_fd) must_check;
/* Whether the other user may see @assignment: its "NAME=" matches one of the shell @patterns, or it names a
 * proxy without a password. */
bool privilege_passes_variable(const char *assignment, const char *const *patterns, size_t n_patterns);
/* Declares that the new process needs the standard input. */
void privilege_share_input(void);

enum privilege_state { PRIVILEGE_UNCHANGED, PRIVILEGE_LOST };
enum privilege_state privilege_state(void);
