/* Lets writes with acks=all wait for room in their partition's window (write_window_core.h). They wait in
 * the purgatory, and get room in the order of their arrival. Any thread. */
#pragma once

#include "replica/partition.h"

/* Whether a write with acks=all can go to partition_produce() now. That is also so if it would be rejected.
 * @pressure: on its connection, although this window may have room. */
bool partition_has_room(struct partition *p, int64_t bytes, enum pressure pressure);

/* Calls @done once, on any thread and perhaps before this returns: when there is room, when @timeout_ms have
 * passed, or when the request is abandoned. It has reserved @bytes by then, which the caller must return with
 * partition_return_room(). @call and @p must live until then. -ENOMEM: @done is not called. */
int partition_await_room(struct purgatory *in, struct partition *p, const struct replica_call *call,
                         int64_t bytes, int64_t timeout_ms, void (*done)(void *userdata), void *userdata)
        must_check;
/* After the write has been appended, rejected or dropped. Adds to @effects. */
void partition_return_room(struct partition *p, int64_t bytes, struct partition_effects *effects);
