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

/* Makes all threads run as @user, for good unless privilege_keep() was called. The first call decides, even
 * if @user is root. Unless @shares_environment, only a few harmless variables remain. A change for good
 * leaves a working directory that @user cannot reach. Unless @shares_environment, it also
 * returns in a new process that has nothing of root's; see detach_behind_relay(). Call it before other
 * threads exist. -errno: the caller must not use the user's files. */
int privilege_drop(const struct account *user, bool shares_environment) must_check;
/* Declares that the process has root's own work to do after privilege_drop(). A program that it starts
 * outside AS_OPERATOR has no way back to root. */
void privilege_keep(void);
/* Revokes privilege_keep(), for good. */
void privilege_renounce(void);
/* For a new child: becomes @user for good, without the terminal, the environment, the working directory and
 * any descriptor but @kept_fd. -errno: the child must exit. */
int privilege_drop_in_child(const struct account *user, int kept_fd) must_check;
/* The file @path, which may be NULL, can make a library load code. Unless it is root's and in /etc, a process
 * that has changed its user renounces, and returns from this call in a new process that has nothing of
 * root's; see detach_behind_relay(). -errno: the file must not be used. */
int privilege_before_loading_code(const char *path) must_check;
/* Declares that such a new process needs the standard input. */
void privilege_share_input(void);

enum privilege_state { PRIVILEGE_UNCHANGED, PRIVILEGE_KEPT, PRIVILEGE_LOST };
enum privilege_state privilege_state(void);

/* After privilege_keep(), the calling thread is root again until the end of the enclosing block. */
#define AS_OPERATOR cleanup_with(privilege_lower) __attribute__((unused)) bool raised_ = privilege_raise()
bool privilege_raise(void);
void privilege_lower(const bool *raised);
/* The environment that the process was started with. */
char **privilege_operator_environment(void);
