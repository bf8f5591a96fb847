/* Disconnects the clients of a broker whose network threads may be blocked on a disk.
 *
 * A client with a request in flight refreshes its metadata only when the request times out, after 30 to 60 s,
 * or when the connection closes. The blocked threads cannot close anything, so this works on the process's
 * sockets directly. One loop, which must not be a network thread's. */
#pragma once

#include "base/loop.h"

struct turn_away;

/* Shuts down every connection on the local @ports, and from now on closes new ones as they arrive. */
int turn_away_begin(struct loop *l, const uint16_t *ports, size_t n_ports, struct turn_away **ret) must_check;
/* Shuts down the connections that a network thread has accepted since. */
void turn_away_again(struct turn_away *t);
struct turn_away *turn_away_end(struct turn_away *t);
