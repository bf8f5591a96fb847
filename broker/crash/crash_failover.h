/* The broker's part in a fast failover after a crash. It ends the session of a dead predecessor, and leaves
 * this process's ticket with the sidecar (liveness_socket.h) and for the next start (session_file.h).
 *
 * The work runs on a thread of its own, so that neither a disk nor ZooKeeper delays the caller. A failure is
 * logged, and leaves the session to its timeout. Call all functions from one thread, in this order. */
#pragma once

#include "zk/ticket.h"

struct crash_failover;

/* Starts to look for a predecessor's file in @log_dirs, the value of log.dirs. */
int crash_failover_new(const char *log_dirs, struct crash_failover **ret) must_check;
/* Once, when this process has locked the log directory @dir and bound its admin listener. */
void crash_failover_open(struct crash_failover *w, const char *dir, int32_t broker, uint16_t admin_port);
void crash_failover_publish(struct crash_failover *w, const struct ticket *t);
/* Only after the broker has stopped serving and closed its session, and before it unlocks the directory. */
struct crash_failover *crash_failover_free(struct crash_failover *w);
