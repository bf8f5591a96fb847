/* Becomes nobody in one of the product's three ways, and runs a program:
 *
 *     drop_privilege command|hook|child allow|reject|kill PROGRAM...
 *
 * The second word is what a system call filter does with keyctl(2). */
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include "host/privilege.h"

#define NOBODY 65534

static int filter_keyctl(const char *how)
{
        unsigned denial = strcmp(how, "kill") == 0 ? SECCOMP_RET_KILL_PROCESS : SECCOMP_RET_ERRNO | EPERM;
        struct sock_filter rules[] = {
                BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_keyctl, 0, 1),
                BPF_STMT(BPF_RET | BPF_K, strcmp(how, "allow") == 0 ? SECCOMP_RET_ALLOW : denial),
                BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        };

        return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){ARRAY_SIZE(rules), rules});
}

int main(int argc, char **argv)
{
        struct account user;
        int r;

        if (argc < 4 || filter_keyctl(argv[2]) < 0)
                return 64;
        account_init(NOBODY, NOBODY, &user);
        r = strcmp(argv[1], "child") == 0 ? privilege_drop_in_child(&user, -1)
                                          : privilege_drop(&user, strcmp(argv[1], "hook") == 0);
        if (r == 0)
                (void)execv(argv[3], argv + 3);
        return 70;
}
