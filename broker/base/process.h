/* Other processes. Any thread. */
#pragma once

#include <sys/types.h>

#include "base/buf.h"

/* pidfd_open(2) and pidfd_send_signal(2), which glibc wraps only since 2.36. -1 and errno on failure. */
int process_open(pid_t pid) must_check;
int process_signal(int pidfd, int signo);

struct process_command {
        const char *const *argv; /* argv[0] is searched in $PATH */
        const char *const *envp; /* NULL: this process's environment */
        bool interactive;        /* it inherits standard input */
        int timeout_ms;
        size_t output_max_bytes; /* the rest is dropped */
};

/* Runs a program to its end and appends its standard output to @out. It inherits standard error. Returns its
 * exit status as a shell reports it, -ETIMEDOUT if it had to be killed, or why it could not start. */
int process_run(const struct process_command *c, struct buf *out) must_check;
