/* See page_cache.h. The exact query is mincore() on a mapping that is never touched. A read with RWF_NOWAIT
 * would start I/O on the calling thread. */
#include "log/page_cache.h"

#include <fcntl.h>
#include <linux/futex.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "base/fs.h"

#ifndef SYS_cachestat
#define SYS_cachestat 451
#endif

#define QUERY_PAGES       512
#define REQUEST_BYTES     (INT64_C(256) * 1024) /* the kernel shortens a request to the device's largest */
#define SAMPLE_STEP_BYTES (INT64_C(256) * 1024)

static bool query(int fd, int64_t position, size_t len, unsigned char *ret_resident)
{
        void *map = mmap(NULL, len, PROT_NONE, MAP_SHARED, fd, position);
        bool is_known;

        if (map == MAP_FAILED)
                return false;
        is_known = mincore(map, len, ret_resident) == 0;
        (void)munmap(map, len);
        return is_known;
}

/* Of @n pages at the aligned @position, the number before the first that is missing. */
static size_t count_resident(int fd, int64_t position, size_t n, size_t page_bytes)
{
        unsigned char resident[QUERY_PAGES];
        size_t count = 0;

        if (!query(fd, position, n * page_bytes, resident))
                return n;
        while (count < n && resident[count] & 1)
                count++;
        return count;
}

bool page_cache_is_cold(int fd, int64_t position, int64_t len)
{
        unsigned char resident[QUERY_PAGES];
        int64_t page = getpagesize(), n = MIN((len + page - 1) / page, (int64_t)QUERY_PAGES), count = 0;

        if (n <= 0 || !query(fd, position / page * page, (size_t)(n * page), resident))
                return false;
        for (int64_t i = 0; i < n; i++)
                count += resident[i] & 1;
        return 2 * count < n;
}

int64_t page_cache_resident(int fd, int64_t position, int64_t len)
{
        int64_t page = getpagesize(), end = position + len;

        for (int64_t at = position / page * page; at < end; at += QUERY_PAGES * page) {
                size_t n = (size_t)MIN((end - at + page - 1) / page, (int64_t)QUERY_PAGES);
                size_t count = count_resident(fd, at, n, (size_t)page);

                if (count < n)
                        return MAX(at + (int64_t)count * page - position, INT64_C(0));
        }
        return len;
}

bool page_cache_is_populated(int fd, int64_t position, int64_t len)
{
        int64_t page = getpagesize(), range[2] = {position, len};
        struct {
                int64_t cached, dirty, writeback, evicted, recently_evicted;
        } pages = {0};

        return syscall(SYS_cachestat, fd, range, &pages, 0) == 0 &&
               pages.cached == (position + len - 1) / page - position / page + 1;
}

bool page_cache_seems_populated(int fd, int64_t position, int64_t len)
{
        if (len <= SAMPLE_STEP_BYTES)
                return page_cache_is_populated(fd, position, len);
        for (int64_t at = 0; at < len; at += SAMPLE_STEP_BYTES)
                if (!page_cache_is_populated(fd, position + at, 1))
                        return false;
        return page_cache_is_populated(fd, position + len - 1, 1);
}

void page_cache_request(int fd, int64_t position, int64_t len)
{
        for (int64_t done = 0; done < len; done += REQUEST_BYTES)
                (void)posix_fadvise(fd, position + done, MIN(len - done, REQUEST_BYTES), POSIX_FADV_WILLNEED);
}

/* XFS holds the inode's lock while pread() waits for the disk, and an append needs that lock. A page fault
 * waits without it. The futex call only makes the kernel touch the page, which raises no SIGBUS after an I/O
 * error or a truncation. The read that follows reports those. */
static int await_page(int fd, int64_t position)
{
        size_t page = (size_t)getpagesize();
        void *map = mmap(NULL, page, PROT_READ, MAP_SHARED, fd, position - position % (int64_t)page);
        uint8_t byte;

        if (map != MAP_FAILED) {
                (void)madvise(map, page, MADV_RANDOM); /* no read-ahead beyond the budget */
                (void)syscall(SYS_futex, map, FUTEX_WAIT_PRIVATE, UINT32_MAX, &(struct timespec){0}, NULL, 0);
                (void)munmap(map, page);
        }
        return fs_pread_full(fd, &byte, 1, position);
}

/* The kernel protects pages that were read twice. Had this read them all, sending them would make a replay
 * look busier than the logs' tails. */
int page_cache_await(int fd, int64_t position, int64_t len)
{
        int64_t page = getpagesize(), end = position + len;
        int r = len > 0 ? await_page(fd, end - 1) : 0;

        while (r == 0 && position < end) {
                position += page_cache_resident(fd, position, end - position);
                if (position < end)
                        r = await_page(fd, position);
                position = (position / page + 1) * page;
        }
        return r;
}

void page_cache_drop(int fd, int64_t from, int64_t to)
{
        from = MAX(from, INT64_C(0));
        if (from < to)
                (void)posix_fadvise(fd, from, to - from, POSIX_FADV_DONTNEED);
}
