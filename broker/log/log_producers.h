/* The budget that the producer state of all logs shares (producer_budget_core.h). */
#pragma once

#include "log/partition_log.h"
#include "log/producer_budget_core.h"

/* There is one for the process, because that is what memory.limit.bytes limits. Any thread. */
struct producer_budget *log_producer_budget(void);
/* As producer_state_evict(). Needs the partition's lock. */
size_t partition_log_evict_producers(struct partition_log *l, size_t keep, int64_t idle_since_ms);
