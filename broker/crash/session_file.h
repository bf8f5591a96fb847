/* `.session` in a log directory: proof for a broker's next start that the previous process is dead.
 *
 * Each process creates a new file, locks it for life, and writes its ticket there with the member "origin":
 * the kernel's boot ID and the file's own device and inode. A free lock proves the death only on that very
 * file under that very kernel. A copy, a snapshot and a volume on another host have another origin. The file
 * is never synced, because it proves nothing after a reboot. Any thread; every function waits for the disk.
 */
#pragma once

#include "zk/ticket.h"

/* Replaces the file in @dir, which the caller has locked. Returns the descriptor, or -errno. It must stay
 * open for as long as the process can act on a session that it has written there. */
int session_file_create(const char *dir) must_check;
int session_file_write(int fd, const struct ticket *t) must_check;
void session_file_remove(const char *dir);

/* Returns 0 and the ticket only if its writer is proven dead. Otherwise -errno:
 *   -ENOENT no file   -EPERM another user's   -EBUSY its writer lives   -EBADMSG no ticket   -EXDEV a copy */
int session_file_of_dead(const char *dir, struct ticket *ret) must_check;
