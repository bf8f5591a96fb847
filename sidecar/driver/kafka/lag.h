/* Reads the log ends that lag_core.h judges. Every request that can move a leader of Apache Kafka is preceded
 * by one of these measurements. It blocks on the pool's thread, and needs the ACL Describe on the topics. */
#pragma once

#include "client/kpool.h"
#include "driver/kafka/lag_core.h"

struct lag_broker {
        const char *host;
        int32_t id;
        uint16_t port;
};

struct lag_source {
        struct kpool *pool;
        int64_t timeout_ms;         /* of one request */
        struct lag_broker *brokers; /* those that are worth a request; the port of one that fails becomes 0 */
        size_t n_brokers;
        /* The longest time for which a fetch of the followers in @behind waits although there are records. It
         * is called only when they have missed the limit of Kafka's default settings. NULL: that limit holds.
         */
        int64_t (*fetch_wait_ms)(const struct lags *behind, void *userdata);
        void *userdata;
};

/* Reads one offset of each entry, from all brokers concurrently. It keeps its value if the request fails, and
 * a follower is not queried if `leader_end` is 0. -ENOMEM, -ECANCELED. */
int lag_read(const struct lag_source *from, enum lag_reading what, struct lags *lags) must_check;

/* Removes the followers that are caught up from @lags, and keeps the order of the others. A request that
 * fails leaves its offsets unknown, so its followers remain. -ENOMEM, -ECANCELED. */
int lag_measure(const struct lag_source *from, struct lags *lags) must_check;

/* Like lag_measure(), for one request that moves all these leaders. Followers that fetch in batches are never
 * all within LAG_ELECTION_MS of their leaders, so the limit is a stop's. After a wait, all must pass again.
 */
int lag_measure_together(const struct lag_source *from, struct lags *lags) must_check;

/* When lag_measure_successors() stops waiting for the time limit. */
enum lag_goal {
        LAG_ONCE, /* after the first reading */
        LAG_ANY,  /* when a follower is caught up, so that its election does not wait for the others */
};
/* Like lag_measure(), for an election that follows immediately. It reads new marks every LAG_ELECTION_MS
 * while it waits, and only the last reading counts. */
int lag_measure_successors(const struct lag_source *from, enum lag_goal goal, struct lags *lags) must_check;
