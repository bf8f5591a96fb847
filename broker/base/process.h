/* Other processes. Any thread. */
#pragma once

#include <sys/types.h>

#include "base/buf.h"

#define PROCESS_ERRORS_MAX_BYTES 4096

/* A descriptor that becomes readable when the process exits. Where pidfd_open(2) is unavailable, a thread
 * serves the descriptor until it is closed. -1 and errno on failure; ESRCH if there is no such process. */
int process_open(pid_t pid) must_check;
/* @fd is from process_open(), and no other thread uses it meanwhile. -1 and errno on failure. */
int process_signal(int fd, int signo);

struct process_command {
        const char *const *argv; /* argv[0] is searched in $PATH */
        const char *const *envp; /* NULL: this process's environment */
        /* An interactive program inherits standard input and the terminal. Any other gets its own session and
         * no descriptor above standard error. Its whole process group is killed if it exceeds a limit, or if
         * this process exits first. */
        bool interactive;
        int timeout_ms;          /* negative: none */
        size_t output_max_bytes; /* 0: all output is discarded */
        /* Receives the first PROCESS_ERRORS_MAX_BYTES of standard error, unsanitized. NULL: it is inherited.
         */
        struct buf *errors;
};

/* Runs a program to its end and appends its standard output to @out. Returns its exit status as a shell
 * reports it, -ETIMEDOUT or -EMSGSIZE if it was killed for exceeding a limit, or why it could not start. */
int process_run(const struct process_command *c, struct buf *out) must_check;
