/* What the broken links that brokers report mean for a planned move of one partition. Pure.
 *
 * A broken link never causes a move. It only decides among successors, or makes a move wait. */
#pragma once

#include "controller/model/election_core.h"

/* Whether either replica's broker cannot connect to the other's. */
bool link_is_broken(const struct election_replica *a, const struct election_replica *b);

/* How many live members of the ISR could not fetch from @successor. */
int links_lost_under(const struct election_input *in, const struct election_replica *successor);
