/* Ends the ZooKeeper session of a dead process: it resumes the session with its ticket, and closes it.
 *
 * The caller must have proof that the process is dead, because a live broker would go on acknowledging writes
 * under its lease. An attempt names a session, never a broker or a znode, so it needs no ACL and can be
 * repeated. It must not be late, because a server can issue the same ID again after its host's reboot. The
 * result is logged. On the loop's thread only. */
#pragma once

#include "base/loop.h"
#include "zk/ticket.h"

struct session_end;

int session_end_new(struct loop *loop, struct session_end **ret) must_check;
struct session_end *session_end_free(struct session_end *e);
bool session_end_is_under_way(const struct session_end *e);
/* Tries the servers in turn for one session timeout, after which ZooKeeper expires the session anyway.
 * Replaces an attempt that is still under way. */
void session_end_start(struct session_end *e, const struct ticket *t);
