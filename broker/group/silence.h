/* Carries the sessions of silent members across coordinator moves.
 *
 * Heartbeats are not written to the log, so a new coordinator would give every member a full session. While
 * coordinators move more often than that, a member that is gone would keep its partitions forever.
 *
 * A member is silent if it has not contacted this coordinator since the group was loaded, or has left as a
 * static member. A silence record holds what remains of its session. Only time during which a coordinator
 * served the group is counted, so an outage expires nobody.
 *
 * Invariant: the response that renews a session is preceded by the tombstone of the member's record. */
#pragma once

#include "group/group.h"

/* @v NULL: a tombstone. */
void silence_replay(struct group *g, struct wire_str member_id, const struct member_silence_value *v);
/* Starts the sessions of all members after the replay. */
void silence_activate(struct group *g);
/* A member has made contact. */
void silence_renew(struct group *g, struct wire_str member_id, struct member_session *s, int64_t timeout_ms);
void silence_begin(struct group *g, struct member_session *s); /* a static member has left */
void silence_on_timer(struct group *g);
/* Writes the records of silent members, and tombstones for all others. */
void silence_store(struct group *g);
void silence_free(struct group *g);
