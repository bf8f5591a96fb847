/* See loan_check.h. */
#include "log/loan_check.h"

#include <assert.h>
#include <signal.h>
#include <sys/mman.h>

#include "log/moved_batch.h"
#include "wire/record_batch.h"

static _Thread_local struct mapping {
        uint8_t *volatile start; /* NULL: this thread is checking nothing */
        volatile size_t len;
        volatile sig_atomic_t has_failed;
} mapping;

static struct sigaction previous_action;

/* The file was truncated, or a page was evicted and the disk does not return it. Zeros take the place of the
 * file, so that the check can run to its end. */
static void on_bus_error(int number, siginfo_t *info, void *context)
{
        uintptr_t distance = (uintptr_t)info->si_addr - (uintptr_t)mapping.start;

        (void)context;
        mapping.has_failed = 1;
        if (mapping.start && distance < mapping.len &&
            mmap(mapping.start, mapping.len, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) !=
                    MAP_FAILED)
                return;
        /* Any other cause has the effect that it would have without this handler. */
        (void)sigaction(number, &previous_action, NULL);
        (void)raise(number);
}

static void install_handler(void)
{
        const struct sigaction action = {.sa_sigaction = on_bus_error, .sa_flags = SA_SIGINFO};

        (void)sigaction(SIGBUS, &action, &previous_action); /* fails only for an invalid signal */
}

/* Threads start with all signals blocked, and a fault whose signal is blocked kills the process. */
static void catch_bus_errors(void)
{
        static pthread_once_t once = PTHREAD_ONCE_INIT;
        static _Thread_local bool is_unblocked;
        sigset_t set;

        if (is_unblocked)
                return;
        (void)pthread_once(&once, install_handler);
        (void)sigemptyset(&set);
        (void)sigaddset(&set, SIGBUS);
        is_unblocked = pthread_sigmask(SIG_UNBLOCK, &set, NULL) == 0;
}

static bool batches_are_intact(const uint8_t *data, size_t len, int64_t offset)
{
        struct record_batch_iter it = record_batch_iter(data, len);
        struct record_batch b;
        size_t intact = 0;

        while (record_batch_iter_next(&it, &b) > 0) {
                /* No checksum covers the base offset, so only its neighbours confirm it. */
                bool is_in_sequence = intact == 0 ? b.base_offset <= offset : b.base_offset == offset;

                /* Only a copy can omit the empty batches that compaction has left; see consumer_read.h. */
                if (!is_in_sequence || b.n_records == 0 || record_batch_check(&b) < 0 ||
                    record_batch_last_offset(&b) < offset)
                        return false;
                offset = record_batch_last_offset(&b) + 1;
                intact += b.size;
        }
        return intact == len;
}

/* The checksum prefetches, and on some CPUs a prefetch from a page that is not mapped yet costs more than the
 * checksum. MAP_POPULATE would count as a use of each page. */
static void map_pages(const volatile uint8_t *start, size_t len, size_t page)
{
        for (size_t at = 0; at < len; at += page)
                (void)start[at];
}

bool loan_is_intact(const struct segment_loan *loan)
{
        const size_t page = (size_t)sysconf(_SC_PAGESIZE);
        const size_t skipped = (size_t)loan->position % page, len = skipped + loan->len;
        uint8_t *start = mmap(NULL, len, PROT_READ, MAP_SHARED, loan->fd, loan->position - (int64_t)skipped);
        size_t in_place = loan->len;
        bool intact;

        assert(loan->segment && !mapping.start);
        if (start == MAP_FAILED)
                return false;
        catch_bus_errors();
        (void)madvise(start, len, MADV_SEQUENTIAL); /* only keeps the pages from counting as used */
        mapping.has_failed = 0;
        mapping.len = len;
        mapping.start = start;
        map_pages(start, len, page);
        intact = batches_are_intact(start + skipped, loan->len, loan->offset) &&
                 moved_batch_check(loan->segment, loan->offset, loan->position, start + skipped, &in_place) ==
                         0 &&
                 in_place == loan->len;
        mapping.start = NULL;
        (void)munmap(start, len);
        return intact && !mapping.has_failed;
}
