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
 * if @user is root. Unless @shares_environment, only a few harmless variables remain. Call it before other
 * threads exist. -errno: nothing was changed. */
int privilege_drop(const struct account *user, bool shares_environment) must_check;
/* Declares that the process has root's own work to do after privilege_drop(). A program that it starts
 * outside AS_OPERATOR has no way back to root. */
void privilege_keep(void);
/* Revokes privilege_keep(), for good. */
void privilege_renounce(void);
/* The file @path, which may be NULL, can make a library load code. Renounces unless it is root's, in /etc. */
void privilege_before_loading_code(const char *path);

enum privilege_state { PRIVILEGE_UNCHANGED, PRIVILEGE_KEPT, PRIVILEGE_LOST };
enum privilege_state privilege_state(void);

/* After privilege_keep(), the calling thread is root again until the end of the enclosing block. */
#define AS_OPERATOR cleanup_with(privilege_lower) __attribute__((unused)) bool raised_ = privilege_raise()
bool privilege_raise(void);
void privilege_lower(const bool *raised);
/* The environment that the process was started with. */
char **privilege_operator_environment(void);

/* Whether @fn is true for @path, or for any directory or link on the way to it. */
bool path_any_component(const char *path, bool (*fn)(const struct stat *st, void *userdata), void *userdata);
