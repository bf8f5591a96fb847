/* The checksum of a log directory's checkpoint, whose format has none, in `<checkpoint>.sum`
 * (log/checked_file.h): the checkpoint's modification time in nanoseconds, and its CRC-32C.
 *
 * Apache Kafka and operators change a checkpoint without its checksum. That changes the modification time,
 * which a storage fault does not, so the checksum applies only while the time matches. One thread per
 * checkpoint. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

/* Call after writing @data to @path. After a failure or a power loss the checkpoint has no checksum. */
void checkpoint_sum_write(const char *path, const void *data, size_t len);
/* Whether the checkpoint has a checksum that applies, and fails it. */
bool checkpoint_sum_fails(const char *path);
