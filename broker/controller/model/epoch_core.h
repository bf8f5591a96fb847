/* The leader epoch that follows a leader recovery. Pure.
 *
 * If a replica is offline, ZooKeeper may have been restored from a backup: that replica may have led in
 * epochs that the partition state lacks, and only its broker would know. Replicas compare their logs by
 * epoch, so the new leader must not use one of those again.
 *
 * Epochs are therefore divided into blocks of EPOCH_BLOCK, which belong to the replicas in turn. Such a
 * recovery skips at least one block, and opens one that belongs to the new leader. A broker that has run in a
 * history that ZooKeeper has lost does not register, so no block is opened twice. This holds unless the lost
 * history had more than EPOCH_BLOCK elections in a row, or other replicas. */
#pragma once

#include "controller/model/election_core.h"

#define EPOCH_BLOCK 1000

/* The epoch before the new one. @highest: of the partition state and the reported logs. */
int32_t epoch_before_recovery(const struct election_input *in, int32_t leader, int32_t highest);
