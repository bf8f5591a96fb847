/* The values of znodes as they were last read, so that reading a folder again costs a request only for each
 * znode that is new or has changed.
 *
 * Apart from those of single users, folders are always listed, so creations and deletions need no
 * notification. A value is read again once a notification or the owner has named it, and all values are if a
 * notification may have been missed. The owner clears the cache every RECORD_CACHE_LIFETIME_MS, which finds
 * edits that had no notification.
 *
 * One thread. The calls block on ZooKeeper, and their errors are those of zk_admin.h. */
#pragma once

#include <jansson.h>

#include "security/notification_core.h"
#include "zk/zk_admin.h"

#define RECORD_CACHE_LIFETIME_MS 3600000

/* Zeroed, it is empty. */
struct record_cache {
        json_t *folders; /* folder -> name -> [data, number of children] */
        size_t n_values;
        struct feed_position feeds[N_FEEDS];
};

void record_cache_clear(struct record_cache *c);
/* Also forgets the ancestors of @path, whose number of children may have changed. */
void record_cache_forget(struct record_cache *c, const char *path);
/* Forgets what the notifications since the last call name. Later reads are then as current as this call. */
int record_cache_follow(struct record_cache *c, struct zk_admin *z) must_check;

/* As zk_admin_children(). @c may be NULL. */
int record_cache_list(struct record_cache *c, struct zk_admin *z, const char *folder, struct arena *a,
                      char ***ret, size_t *ret_n) must_check;
/* Fills @ret with the values of the @n children @names, which must be all that @folder has. Only `r`, `data`,
 * `len` and `n_children` are set, and live in @a. A NULL @c reads them all. */
int record_cache_read(struct record_cache *c, struct zk_admin *z, const char *folder, char *const *names,
                      size_t n, struct arena *a, struct zk_value *ret) must_check;
