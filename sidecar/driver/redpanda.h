/* The drain of a Redpanda broker (L12): its maintenance mode, told in the words of our own admin API.
 *
 * What differs: there are no incarnations (epochs), so a drain is not taken up again after a crash of the
 * sidecar; the mode outlives a restart of the broker and has to be undone afterwards; how far it is, only the
 * broker itself knows at once, so its own admin listener comes first in admin.endpoints. Absent members of
 * its answers are unknown, never zero (L1). Internal to the controller client; its loop's thread. */
#pragma once

#include "driver/controller_call.h"

struct redpanda {
        struct http_client *http;
        bool seen; /* maintenance was in force; when it is no longer, somebody ended it */
};

/* Begins @call, whose want, fn, userdata, broker, verb, base and drain_id are set. -ENOMEM, -EINVAL. */
int redpanda_begin(struct controller_call *call) must_check;
