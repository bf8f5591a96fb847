#include "log/replayed_ranges.h"

#include <fcntl.h>
#include <string.h>

#include "log/file_cache.h"
#include "log/page_cache.h"

#define MIN_CHARGE_BYTES (INT64_C(256) * 1024) /* so that the list itself stays small */

struct range {
        struct list node;
        int64_t from, to;
        char path[];
};

static int64_t charge_of(const struct range *range)
{
        return MAX(range->to - range->from, MIN_CHARGE_BYTES);
}

void replayed_ranges_init(struct replayed_ranges *r)
{
        *r = (struct replayed_ranges){.lock = PTHREAD_MUTEX_INITIALIZER};
        list_init(&r->ranges);
}

void replayed_ranges_done(struct replayed_ranges *r)
{
        list_for_each_safe (it, next, &r->ranges)
                free(list_entry(it, struct range, node));
        pthread_mutex_destroy(&r->lock);
}

static struct range *take_excess(struct replayed_ranges *r, int64_t limit)
{
        struct range *oldest = NULL;

        pthread_mutex_lock(&r->lock);
        if (r->bytes > limit && r->ranges.next != r->ranges.prev) {
                oldest = list_entry(r->ranges.next, struct range, node);
                list_remove(&oldest->node);
                r->bytes -= charge_of(oldest);
        }
        pthread_mutex_unlock(&r->lock);
        return oldest;
}

static void release(const struct range *range)
{
        cleanup_with(closep) int fd = file_cache_open(range->path, O_RDONLY);

        if (fd >= 0) /* a deleted file has no pages */
                page_cache_drop(fd, range->from, range->to);
}

void replayed_ranges_add(struct replayed_ranges *r, const char *path, int64_t from, int64_t to, int64_t limit)
{
        size_t path_bytes = strlen(path) + 1;
        struct range *range = malloc(sizeof(*range) + path_bytes);
        int64_t page = getpagesize();

        if (!range)
                return;
        range->from = from / page * page;
        range->to = to / page * page; /* the next append may need a file's last, partial page */
        memcpy(range->path, path, path_bytes);
        pthread_mutex_lock(&r->lock);
        list_push_back(&r->ranges, &range->node);
        r->bytes += charge_of(range);
        pthread_mutex_unlock(&r->lock);
        while ((range = take_excess(r, limit))) {
                release(range);
                free(range);
        }
}
