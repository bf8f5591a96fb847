/* Querying and steering the kernel's page cache for a range of a file. Any thread. */
#pragma once

#include <stdint.h>

#include "base/util.h"

/* How many of the @len bytes at @position precede the first page that a read would wait for. It starts no
 * I/O. Returns @len if the kernel refuses the query, so that the caller reads as if it had not asked. */
int64_t page_cache_resident(int fd, int64_t position, int64_t len);
/* A much cheaper question: whether all pages of the range are cached or being read. false also if the kernel
 * cannot tell, as before Linux 6.5. */
bool page_cache_is_populated(int fd, int64_t position, int64_t len);
/* The same for a sample of the pages, which finds every hole of 256 KiB or more. The kernel's answer costs
 * time for each page. */
bool page_cache_seems_populated(int fd, int64_t position, int64_t len);
/* Whether less than half of the range is cached, judged by its first 512 pages. false if the kernel cannot
 * tell. */
bool page_cache_is_cold(int fd, int64_t position, int64_t len);
/* Starts reading the range, and does not wait for it. */
void page_cache_request(int fd, int64_t position, int64_t len);
/* Waits until the range is cached, by reading as few of its pages as possible. -ENODATA: the file is shorter.
 * -errno. */
int page_cache_await(int fd, int64_t position, int64_t len) must_check;
/* Releases the clean pages that lie wholly inside [@from, @to). */
void page_cache_drop(int fd, int64_t from, int64_t to);
