/* Of each key the offset of its newest record, for compaction. Pure. A key is remembered by 128 bits of a
 * hash whose secret is the caller's: two keys that share them would cost one its record, so nobody may be
 * able to find such a pair. Not thread-safe. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/util.h"

struct key_offsets;

/* @max_bytes: of memory, at about 25 a key. NULL: out of memory. */
struct key_offsets *key_offsets_new(size_t max_bytes, const uint64_t secret[2]);
struct key_offsets *key_offsets_free(struct key_offsets *m);
DEFINE_FREEP(struct key_offsets, key_offsets_free)

/* @key has a record at @offset, which is larger than any told before. -ENOSPC: no room for another key.
 * -ENOMEM. */
int key_offsets_put(struct key_offsets *m, const void *key, size_t len, int64_t offset) must_check;
int64_t key_offsets_get(const struct key_offsets *m, const void *key, size_t len); /* -1: none was told */
