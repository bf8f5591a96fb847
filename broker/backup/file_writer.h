/* Writes the backups of one log directory on a thread of its own. Only the newest text that waits is written,
 * and a write that fails is repeated. Any thread. */
#pragma once

#include "base/buf.h"

struct file_writer;

int file_writer_new(const char *dir, struct file_writer **ret) must_check;
/* Copies @text, and does not wait for the disk. -ENOMEM. */
int file_writer_submit(struct file_writer *w, const struct buf *text) must_check;
/* Before the next write, keeps the present file under a name that ends in @serial. */
void file_writer_keep_present(struct file_writer *w, int64_t serial);
/* Waits a few seconds for the last write. If the disk hangs, the thread frees @w later. Accepts NULL. */
struct file_writer *file_writer_free(struct file_writer *w);
