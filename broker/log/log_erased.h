/* The mark of a log whose topic has vanished from the metadata (replica/erased_replicas.h). It outlasts a
 * restart unless the log is empty. Control thread. */
#pragma once

#include "log/partition_log.h"

bool partition_log_is_erased(const struct partition_log *l);
/* Uses the disk only if that changes the mark. */
void partition_log_set_erased(struct partition_log *l, bool is_erased);
