/* When each follower has last fetched any partition from this broker. Pure; any thread.
 *
 * A fetch session omits the partitions in which nothing happens, so their leaders cannot tell an idle
 * follower from one that is gone. Brokers whose IDs share an entry can only make each other appear present.
 */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

#define CONTACT_ENTRIES 256

/* Zeroed, no follower has fetched. */
struct follower_contacts {
        _Atomic int64_t fetched_ms[CONTACT_ENTRIES];
};

static inline void contact_note(struct follower_contacts *c, int32_t follower_id, int64_t now_ms)
{
        atomic_store_explicit(&c->fetched_ms[(uint32_t)follower_id % CONTACT_ENTRIES], now_ms,
                              memory_order_relaxed);
}

static inline int64_t contact_last_ms(const struct follower_contacts *c, int32_t follower_id)
{
        return atomic_load_explicit(&c->fetched_ms[(uint32_t)follower_id % CONTACT_ENTRIES],
                                    memory_order_relaxed);
}
