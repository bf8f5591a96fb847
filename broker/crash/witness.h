/* The broker's part in a fast failover after a crash. It ends the session of a dead predecessor, and leaves
 * this process's ticket with the sidecar (lifeline.h) and for the next start (session_file.h).
 *
 * The work runs on a thread of its own, so that neither a disk nor ZooKeeper delays the caller. A failure is
 * logged, and leaves the session to its timeout. Call all functions from one thread, in this order. */
#pragma once

#include "zk/ticket.h"

struct witness;

/* Starts to look for a predecessor's file in @log_dirs, the value of log.dirs. */
int witness_new(const char *log_dirs, struct witness **ret) must_check;
/* Once, when this process has locked the log directory @dir and bound its admin listener. */
void witness_open(struct witness *w, const char *dir, int32_t broker, uint16_t admin_port);
void witness_publish(struct witness *w, const struct ticket *t);
/* Only after the broker has stopped serving and closed its session, and before it unlocks the directory. */
struct witness *witness_free(struct witness *w);
