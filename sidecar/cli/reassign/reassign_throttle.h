/* The throttle of stepdown reassign (KIP-73): which replicas and brokers a move concerns, and their settings.
 */
#pragma once

#include "cli/reassign/reassign_kafka.h"

/* Before the move of @wanted from @before (the same partitions in the same order) starts: hold what is sent
 * by those that have a replica, and fetched by those that get one, to @rate bytes a second; with it all other
 * moves that are in progress. *ret_set: there is something to hold back. */
int reassign_throttle_set(struct cluster *c, const struct znode_partition_list *wanted,
                          const struct znode_partition_list *before, int64_t rate, bool *ret_set) must_check;
/* Take it away from all brokers that live or hold a replica of the topics of @l, which is sorted, and from
 * these topics; when one of them has it: *ret_was. What is done is said on standard output. */
int reassign_throttle_clear(struct cluster *c, const struct znode_partition_list *l,
                            const struct metadata_response *m, bool *ret_was) must_check;
/* Does one of these topics have it? */
int reassign_throttle_find(struct cluster *c, const struct znode_partition_list *l, bool *ret) must_check;

/* Like reassign_throttle_set(), but skips brokers that are offline in @m: Kafka cannot configure those. */
int reassign_throttle_set_online(struct cluster *c, const struct znode_partition_list *wanted,
                                 const struct znode_partition_list *before, int64_t rate,
                                 const struct metadata_response *m) must_check;
/* Removes the throttle of ended moves from or to the brokers @sources, of @topic or (NULL) of all. The
 * throttled replica lists identify the topics; other topics keep theirs. *ret_was: there was such a throttle.
 */
int reassign_throttle_clear_from(struct cluster *c, const int32_t *sources, int32_t n_sources,
                                 const char *topic, const struct metadata_response *m, bool *ret_was)
        must_check;
