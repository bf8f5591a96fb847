/* Fetch sessions (KIP-227): a reader says once which partitions it wants and from where; from then on
 * requests name what has changed, and answers what has news.
 *
 * A session watches its partitions, so that a request costs what happened in them, not how many there are: a
 * broker follows tens of thousands of which a few dozen are written.
 *
 * Requests of a session are served one after the other. One that arrives while its predecessor waits for data
 * ends that wait: a follower that is told to follow something new says so at once, and not when the patience
 * of its last request is over. (Apache Kafka reads no further request of a connection meanwhile, so its
 * followers never do that.) */
#pragma once

#include "replica/fetch_op.h"

/* The largest magnitude of a session id. A fetcher presents its id to the next broker at the same address,
 * which may be Apache Kafka. Kafka 3.9 indexes its eight cache shards with id / (INT32_MAX / 8) and fails the
 * request if that is out of bounds; these ids, of either sign, select shard 0. */
#define FETCH_SESSION_ID_MAX ((1 << 27) - 1)

struct fetch_sessions; /* [any thread] */

int fetch_sessions_new(size_t max_sessions, struct fetch_sessions **ret) must_check;
struct fetch_sessions *fetch_sessions_free(struct fetch_sessions *s); /* no operation is left */
DEFINE_FREEP(struct fetch_sessions, fetch_sessions_free)

/* What @req says of sessions. true: @op belongs to one, which starts it now or when its turn comes; maybe it
 * has been answered already. false: the caller goes on with it, op->error says whether to refuse it. */
bool fetch_session_take(struct fetch_sessions *s, struct fetch_op *op, const struct fetch_request *req);

/* By fetch_op_start() only, for an operation of a session: take over what it asks for, and give it what may
 * have news. -ENOMEM. */
int fetch_session_begin(struct fetch_op *op) must_check;
/* Under the operation's lock: more that may have news by now. true: answer, whatever there is. */
bool fetch_session_more(struct fetch_op *op);
/* A follower's operation: has he everything there is, and is in sync, so that nothing can come but records?
 */
bool fetch_session_at_rest(const struct fetch_op *op);
/* Under what the operation waits. */
struct purgatory_key *fetch_session_key(struct fetch_session *s);
/* Is there something that the reader has not been told of @part? */
bool fetch_session_has_news(const struct fetch_op *op, const struct fetch_part *part);
/* Without anything to read: have the high watermark or the beginning of the log moved since the reader was
 * told? */
bool fetch_session_has_moved(const struct fetch_part *part);
int32_t fetch_session_id(const struct fetch_session *s);
/* The answer has been made, or there was no memory for what it should say; it has not been handed over. */
void fetch_session_end(struct fetch_session *s, struct fetch_op *op, bool answered);
/* It has been: the next request has its turn. Takes over the reference. */
void fetch_session_next(struct fetch_session *s);
