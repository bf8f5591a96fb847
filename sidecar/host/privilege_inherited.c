#include "host/privilege_inherited.h"

#include <errno.h>
#include <linux/capability.h>
#include <linux/keyctl.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

/* A kernel may lack keyrings, and container runtimes filter the call. */
static bool keyctl_is_rejected(void)
{
        /* Otherwise this finds the thread's keyring, or reports that there is none. */
        return syscall(SYS_keyctl, KEYCTL_GET_KEYRING_ID, KEY_SPEC_THREAD_KEYRING, 0) < 0 && errno != ENOKEY;
}

/* SystemCallFilter=~@keyring kills the caller, and a dead hook would leave the stop unprotected. */
static bool keyctl_is_fatal(void)
{
        pid_t child = prctl(PR_GET_SECCOMP) > 0 ? fork() : -1;
        int status;

        if (child == 0) {
                (void)prctl(PR_SET_DUMPABLE, 0); /* only avoids a core dump */
                _exit(keyctl_is_rejected());
        }
        return child > 0 && TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) == child && WIFSIGNALED(status) &&
               WTERMSIG(status) == SIGSYS;
}

int privilege_leave_keyring(void)
{
        int r;

        if (keyctl_is_fatal())
                return 0;
        if (syscall(SYS_keyctl, KEYCTL_JOIN_SESSION_KEYRING, NULL) >= 0)
                return 1;
        r = -errno;
        return keyctl_is_rejected() ? 0 : r;
}

void privilege_link_user_keyring(void)
{
        /* A failure grants nothing, and a login that needs one of these keys reports it. */
        (void)syscall(SYS_keyctl, KEYCTL_LINK, KEY_SPEC_USER_KEYRING, KEY_SPEC_SESSION_KEYRING);
}

int privilege_clear_capabilities(void)
{
        struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
        struct __user_cap_data_struct held[_LINUX_CAPABILITY_U32S_3] = {0};
        const struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {0};

        /* Usually none is left, and a sandbox may forbid capset(2). */
        if (syscall(SYS_capget, &header, held) == 0 && memcmp(held, none, sizeof(none)) == 0)
                return 0;
        return syscall(SYS_capset, &header, none) < 0 ? -errno : 0; /* empties the ambient set too */
}
