/* The classic group protocol, in which an elected member computes the assignment.
 *
 *          a member joins              all joined, or timeout           the leader syncs
 *   EMPTY ---------------> PREPARING ----------------------> COMPLETING ---------------> STABLE
 *     ^                     |    ^                               |                         |
 *     '-- nobody is left ---'    '----- a member joins, leaves or changes its metadata ----'
 *
 * The group is written to the log when it becomes EMPTY or STABLE. */
#pragma once

#include "group/group.h"
#include "wire/join_group.h"

enum classic_state { CLASSIC_EMPTY, CLASSIC_PREPARING, CLASSIC_COMPLETING, CLASSIC_STABLE, N_CLASSIC_STATES };

struct classic_member {
        struct arena arena; /* holds the strings and protocols */
        struct wire_str id, instance_id, client_id, client_host;
        WIRE_ARRAY(struct join_group_request_protocol) protocols; /* by preference, without duplicates */
        int32_t session_timeout_ms, rebalance_timeout_ms;
        struct buf assignment;
        struct member_session session;
        struct group_part *join, *sync; /* waiting requests, which keep the session alive */
        bool owes_sync;
};

struct classic {
        enum classic_state state;
        int32_t generation;
        struct arena arena; /* holds the next two */
        struct wire_str protocol_type, protocol;
        struct classic_member *leader;
        struct map *members, *instances;
        struct map *invited;    /* member ID -> its deadline; these got MEMBER_ID_REQUIRED (KIP-394) */
        struct map *supporters; /* tally of protocol names */
        bool awaits_election;   /* its record has members but no leader, as a downgrade writes it */
        size_t n_joined;
        int64_t member_bytes;
        int64_t phase_end_ms;  /* for all members to join, or to sync */
        int64_t hold_until_ms; /* the first rebalance waits for more members (KIP-134); 0 otherwise */
};

/* classic_state_core.c: members and records. */
struct classic *classic_get(struct group *g); /* creates it if needed; NULL on failure */
void classic_free(struct group *g);           /* waiting requests get NOT_COORDINATOR */
void classic_delete(struct group *g);         /* the same with a tombstone */
void classic_set_protocol(struct group *g, struct wire_str type, struct wire_str name);
/* Adds a member with the IDs, protocols and timeouts of @from. It takes over the assignment and the leader
 * role of @old, if any, whose waiting requests get @old_error. NULL on failure. */
struct classic_member *classic_put_member(struct group *g, const struct classic_member *from,
                                          struct classic_member *old, int16_t old_error);
void classic_drop_member(struct group *g, struct classic_member *m, int16_t error);
void classic_assign(struct group *g, struct classic_member *m, struct wire_bytes assignment);
void classic_invite(struct group *g, struct wire_str member_id, int64_t deadline_ms);
bool classic_uninvite(struct group *g, struct wire_str member_id); /* false if it was not invited */
/* The member's metadata for @protocol; null if it does not support it. */
struct wire_bytes classic_metadata(const struct classic_member *m, struct wire_str protocol);
size_t classic_supporters(struct group *g, struct wire_str protocol);
void classic_store(struct group *g);
void classic_replay(struct group *g, const struct group_metadata_value *v);

/* classic_core.c: the state machine. */
const char *classic_state_name(enum classic_state state);
void classic_renew_session(struct group *g, struct classic_member *m);
struct wire_str classic_vote(struct group *g);
/* Starts a rebalance unless one is being prepared. Call classic_advance() afterwards. */
void classic_rebalance(struct group *g, const char *reason, struct wire_str member_id);
void classic_advance(struct group *g);   /* ends the join phase if it is complete */
void classic_stabilize(struct group *g); /* the leader's assignments are set */
void classic_reply_join(struct group *g, struct classic_member *m, struct group_part *p);
void classic_reply_sync(struct group *g, struct classic_member *m, struct group_part *p);
void classic_on_timer(struct group *g);

static inline struct wire_bytes classic_assignment(const struct classic_member *m)
{
        return (struct wire_bytes){m->assignment.data, (int32_t)m->assignment.len};
}
