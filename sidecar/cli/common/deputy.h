/* Does root's part of a command that continues as another user. Main thread.
 *
 * Just before the change of user, root forks a deputy. It keeps root's terminal, environment and working
 * directory, and a copy of the command's memory that the user has not influenced. It never uses that user's
 * files, and exits with the command. Without a change of user, the command serves its own requests. */
#pragma once

#include <jansson.h>

#include "base/util.h"

struct deputy_work {
        /* @request is untrusted: it may select work that root has named, but not define any. Adds its results
         * to @response. Returns a number for the caller, or -errno. */
        int (*serve)(const json_t *request, json_t *response, void *userdata);
        bool (*is_needed)(void *userdata); /* before the change of user; NULL: always */
        int *lock_fd;                      /* stays open in the original process only; may be NULL */
        void *userdata;
};

/* Call it before the first file that can change the user. */
void deputy_appoint(const struct deputy_work *work);
/* Just before and just after the change of user. -errno. */
int deputy_start(void) must_check;
void deputy_leave_lock(void);

/* Takes over @request, which is NULL if out of memory. Returns what serve() returns, or -EPIPE if the deputy
 * has exited. @ret may be NULL; the caller releases *@ret. */
int deputy_call(json_t *request, json_t **ret);
