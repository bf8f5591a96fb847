/* Replicas of new partitions, as the tools of Kafka 0.8 place them or as somebody lists them by hand (R58,
 * R59; the algorithm and its error texts are base/replica_assignment.h). What is handed out lives in the
 * arena. */
#pragma once

#include "base/arena.h"
#include "base/roster_core.h"
#include "wire/metadata.h"
#include "zk/znode.h"

/* "1:2,2:3": replicas of partition @first, of @first + 1 … -EINVAL: not of that form. */
int placement_parse(struct arena *a, const char *text, int32_t first, struct znode_topic *ret) must_check;
/* Is each list non-empty, without repetition, of brokers in @roster, and as long as the first? -EINVAL and
 * why. */
int placement_check(const struct znode_topic *t, const struct roster *roster,
                    char error[ASSIGNMENT_TEXT_SIZE]) must_check;
/* Adds @broker to @roster as a serving one, with its rack in @m. -ENOMEM. */
int placement_admit(struct roster *roster, const struct metadata_response *m, int32_t broker) must_check;
/* See roster_place(). -EINVAL and why. */
int placement_make(struct arena *a, const struct roster *roster, const struct assignment_request *r,
                   int32_t min_isr, struct znode_topic *ret, char error[ASSIGNMENT_TEXT_SIZE]) must_check;
/* A random start for a new topic. */
void placement_random_start(struct assignment_request *r);
