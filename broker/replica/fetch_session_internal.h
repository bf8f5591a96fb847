/* Inside fetch sessions: fetch_session.c (requests and their turns), fetch_session_parts.c (what is known of
 * each partition), fetch_session_cache.c (which sessions there are).
 *
 * Who serves a request of a session (busy) owns its maps and the contents of its parts. Changes of
 * partitions, which come from any thread, only put parts on a list. Locks, outermost first: the cache's; a
 * partition's key; a session's. */
#pragma once

#include "replica/fetch_session.h"

#define VERSION_WITH_IDS 13
#define FINAL_EPOCH      (-1) /* a request without a session; with an id, it closes that one */

struct fetch_forgotten {
        struct uuid id;
        struct wire_str name;
        int32_t index;
};

struct session_topic {
        struct fetch_topic topic;
        size_t refs;
        char name[];
};

/* AT_REST    nothing is known to be new
 * DUE        there may be news: the next request, or the one that waits, looks at it
 * TOLD       the last answer said something to which the reader must react: for the next request, unless that
 *            came early
 * RESTLESS   nothing new, but something may come of itself: it is out of the ISR, say, and may be taken in
 * one day. Looked at now and then, for a broker that is drained follows thousands of these */
enum part_place { AT_REST, PART_DUE, PART_TOLD, PART_RESTLESS, N_PART_PLACES };

struct session_part {
        struct fetch_part part;
        struct fetch_session *session;
        struct key_watch watch; /* while part.p is set */
        struct list node;       /* session's lock, with the next one: on the list of its place */
        enum part_place place;
        bool taken; /* by the request that is served */
        int64_t told_hw, told_start;
};

struct fetch_session {
        struct key_watcher watcher;
        struct purgatory_key changed; /* the request that is served waits here */
        struct fetch_sessions *owner;
        _Atomic int refs;
        int32_t id;
        bool by_id, follower;

        struct list lru_node; /* owner's lock, with the next one */
        int64_t used_ms;

        struct map *parts, *topics;    /* who is busy: struct session_part, struct session_topic */
        int64_t swept_ms;              /* likewise: the last sweep of all parts */
        uint32_t swept_prompts;        /* likewise: `prompts` of that request */
        struct link_response response; /* likewise: the last one to a follower */

        pthread_mutex_t lock; /* all of these */
        struct list places[N_PART_PLACES];
        int64_t restless_ms; /* when those were last looked at */
        struct list queue;   /* operations that wait for their turn */
        size_t n_queue;
        int32_t next_epoch;
        bool busy, running, waking;
};

struct fetch_sessions {
        pthread_mutex_t lock;
        struct map *by_id;
        struct list lru; /* the longest unused first */
        size_t max;
        _Atomic size_t n_parts;
};

/* --- fetch_session_parts.c --- */
/* @sp has changed: one that waits is to look at it. Under the session's lock. */
void session_part_note(struct fetch_session *s, struct session_part *sp);
/* Alone with the session. */
void session_parts_free(struct fetch_session *s);

/* --- links.c --- */
/* When @op begins, and when its response has been read. Only for the operation that the session serves. */
void fetch_session_note_request(struct fetch_session *s, const struct fetch_op *op);
void fetch_session_note_response(struct fetch_session *s, const struct fetch_op *op);

/* --- fetch_session.c --- */
/* One reference for the caller; NULL: out of memory. */
struct fetch_session *fetch_session_new(struct fetch_sessions *owner, bool by_id, bool follower);
void fetch_session_unref(struct fetch_session *s);

/* --- fetch_session_cache.c: each gives a reference, or NULL --- */
struct fetch_session *fetch_sessions_open(struct fetch_sessions *c, const struct fetch_op *op);
struct fetch_session *fetch_sessions_find(struct fetch_sessions *c, int32_t id);
void fetch_sessions_close(struct fetch_sessions *c, int32_t id);
/* For so many more partitions. */
bool fetch_sessions_have_room(const struct fetch_sessions *c, bool follower, size_t n);
