/* Which followers in a view a decision depends on, and what follows if some are not caught up. Pure.
 *
 * A list of followers lives in @arena, and its `index` is that of the partition in the view, in ascending
 * order. The caller passes it through lag_measure(), which leaves those that are behind. */
#pragma once

#include "driver/kafka/lag_core.h"
#include "driver/kafka/orders_core.h"

/* The replicas that the elections of @b would make leaders. -ENOMEM. */
int followers_to_elect(const struct kafka_view *v, const struct order_batch *b, struct arena *arena,
                       struct lags *ret) must_check;
/* Removes the elections of the successors that are @behind from @b, with their new orders. */
void followers_defer(const struct kafka_view *v, const struct lags *behind, struct order_batch *b);

/* The records of @p that @follower lacks: 0 unless it is @behind. If they are unknown, the result is
 * near INT64_MAX, and still lower for a longer log. */
int64_t followers_lack(const struct kafka_view *v, const struct lags *behind, const struct kafka_partition *p,
                       int32_t follower);

struct forced_elections {
        int32_t n;
        int64_t records; /* that their successors lack, or LAG_UNKNOWN */
};
/* For --force: removes the elections of @broker's demotion, or of its undo, from @behind, and counts them. */
struct forced_elections followers_force(const struct demotions *demoted, int32_t broker, struct lags *behind);

/* The logs on @broker, as its `leader`, that its stop can truncate: those that it leads, or all if it
 * @is_drained, because it may have led any. -ENOMEM. */
int followers_own_logs(const struct kafka_view *v, int32_t broker, bool is_drained, struct arena *arena,
                       struct lags *ret) must_check;

/* The running followers that the previous orders of @b would put first. -ENOMEM. */
int followers_to_restore(const struct kafka_view *v, const struct order_batch *b, struct arena *arena,
                         struct lags *ret) must_check;

/* The replicas on @broker that follow in an ISR. It is back when all are caught up. -ENOMEM. */
int followers_on(const struct kafka_view *v, int32_t broker, struct arena *arena, struct lags *ret)
        must_check;
/* The replicas that @broker still copies, for a forecast. @in_isr: those of followers_on() that are behind.
 * -ENOMEM. */
int followers_copying(const struct kafka_view *v, int32_t broker, const struct lags *in_isr,
                      struct arena *arena, struct lags *ret) must_check;
/* A follower of @p in @lags, or NULL. */
const struct lag *followers_find(const struct kafka_view *v, const struct lags *lags,
                                 const struct kafka_partition *p);

/* The replicas that the stop of @broker and of the view's group relies on. A caller that @elects
 * a successor itself also gets the followers of a silent @broker, to choose among. -ENOMEM. */
int followers_of_stop(const struct kafka_view *v, int32_t broker, bool elects, struct arena *arena,
                      struct lags *ret) must_check;

/* What that stop does while some of them are behind. */
struct shortfall {
        const struct lag *successor; /* the first that Kafka may elect in the broker's place; or NULL */
        const struct lag *spare;     /* the first that a partition needs in order to stay writable; or NULL */
        int64_t records;             /* that elections may drop, or LAG_UNKNOWN */
        bool may_be_more;            /* writes continue, or Kafka may hold an unclean election */
        bool has_unchecked_spare;    /* another leader rejects the login, so only its ISR is known */
};
struct shortfall followers_judge(const struct kafka_view *v, int32_t broker, const struct lags *behind);
