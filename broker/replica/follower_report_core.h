/* Sums up a leader's part in a roll call, over the partitions that it leads. Pure.
 *
 * The caller adds each partition once in each pass, with that partition's lock held. */
#pragma once

#include "base/arena.h"
#include "base/buf.h"
#include "replica/leader_core.h"
#include "replica/uncommitted_core.h"
#include "wire/update_metadata.h"

/* A follower is judged by its pace in all partitions, so that is measured first. */
enum tally_pass { TALLY_PACES, TALLY_MARKS, N_TALLY_PASSES };

struct follower_tally {
        struct sighting_poll poll;
        int32_t draining;
        int64_t complete;
        struct buf paces, behind;
};

/* @draining: any one broker that is, or -1. */
void follower_tally_init(struct follower_tally *t, const struct sighting_poll *poll, int32_t draining);
void follower_tally_done(struct follower_tally *t);
/* Updates the sightings in @l. -ENOMEM. */
int follower_tally_add(struct follower_tally *t, enum tally_pass pass, const struct uuid *topic_id,
                       int32_t partition, struct leader *l, const struct uncommitted *uncommitted) must_check;
/* The list of the report lives in @a. -ENOMEM. */
int follower_tally_report(const struct follower_tally *t, struct arena *a, struct follower_report *ret)
        must_check;
/* Whether a follower has yet to show itself, so that its waiting fetch should end. */
bool follower_tally_awaits_fetches(const struct follower_tally *t);
