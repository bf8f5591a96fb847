/* Takes a listener's certificate and key anew when their files have changed: those of a Kubernetes Secret do
 * so by themselves, and no signal follows. One a listener, on the thread of its loop. */
#pragma once

#include <stdint.h>

#include "http/http_server.h"

#define RENEWAL_FILES 4

struct renewal {
        struct renewal_mark {
                uint64_t inode;
                int64_t modified_ns;
        } marks[RENEWAL_FILES];
        char host[256]; /* that clients expect in the certificate; "": unknown */
        bool is_refused;
};

/* Before the listener reads them. */
void renewal_begin(struct renewal *r, const struct http_files *files);
/* Now and then. What is wrong is logged once, and the certificate from before stays while that lasts. */
void renewal_check(struct renewal *r, const struct http_files *files, struct http_server *server);
