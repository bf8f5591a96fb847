/* Lists and sets of topic partitions, and their form on the wire. Not thread-safe. */
#pragma once

#include "wire/txn_topic.h"

struct txn_partition {
        struct wire_str topic;
        int32_t index;
        int16_t error;           /* a result, where the list belongs to a request */
        bool is_suspect;         /* in a verification; see replica/txn_guard.h */
        bool skips_verification; /* in an addition: its leader may be a Kafka that verifies no write */
        bool is_unwritten;       /* in a transaction: it is known to have no write */
        bool is_doubtful;        /* likewise, and the record says so, because it may hold an orphan */
};

struct txn_partition_list {
        struct txn_partition *items;
        int32_t n;
};

/* These borrow the names and allocate in @a. Adjacent partitions of a topic are grouped. -ENOMEM. */
int txn_list_from_topics(const struct txn_topic *topics, int32_t n, struct arena *a,
                         struct txn_partition_list *ret) must_check;
int txn_list_to_topics(struct txn_partition_list l, struct arena *a, struct txn_topic **ret, int32_t *ret_n)
        must_check;
int txn_list_to_results(struct txn_partition_list l, struct arena *a, struct txn_topic_result **ret,
                        int32_t *ret_n) must_check;
/* The same for the suspect partitions only, and the reverse. */
int txn_list_suspects_to_topics(struct txn_partition_list l, struct arena *a, struct txn_topic **ret,
                                int32_t *ret_n) must_check;
int txn_list_mark_suspects(struct txn_partition_list l, const struct txn_topic *topics, int32_t n,
                           struct arena *a) must_check;
void txn_list_set_error(struct txn_partition_list l, int16_t error);
void txn_list_sort(struct txn_partition_list l);
struct txn_partition *txn_list_find(struct txn_partition_list sorted, struct wire_str topic, int32_t index);

struct txn_partition_set {              /* all zero: empty */
        struct txn_partition_list list; /* sorted */
        struct arena names;
};

/* Returns how many were new. -ENOMEM leaves a set that is only good for txn_set_done().
 */
int txn_set_add(struct txn_partition_set *s, struct txn_partition_list more) must_check;
void txn_set_done(struct txn_partition_set *s);
