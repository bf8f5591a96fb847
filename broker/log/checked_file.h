/* A few numbers in a file with a checksum, for state that Apache Kafka's own files cannot hold. Any thread.
 *
 *   n x value i64, CRC-32C u32 of the values; big-endian
 *
 * The file is overwritten in place, which works on a full disk. A torn write fails the checksum, so every
 * reader must have a safe response to a missing or corrupt file. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/util.h"

#define CHECKED_FILE_VALUES_MAX 4

/* Stores @n values in @ret. -EBADMSG: the size or the checksum is wrong. */
int checked_file_parse(const uint8_t *data, size_t len, size_t n, int64_t *ret) must_check;
/* The same for a file. -ENOENT: it is missing. */
int checked_file_read(const char *path, size_t n, int64_t *ret) must_check;
/* Does not sync. -errno. */
int checked_file_write(const char *path, const int64_t *values, size_t n) must_check;
/* Syncs the content, but not the name. -errno. */
int checked_file_sync(const char *path) must_check;
