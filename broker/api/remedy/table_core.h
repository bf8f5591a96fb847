/* Which client gets which remedy. Pure.
 *
 * A remedy is a response that differs from Apache Kafka's, because some client recovers badly from that.
 * Applications rename their libraries, so a response that Kafka can also send is withheld only from the
 * clients that it is known to harm. Any other needs a positive identification, unless it is harmless however
 * late a client applies it.
 * docs/internals/remedies.md has the rule for keeping one, and what each gains. */
#pragma once

#include "api/remedy/client_library_core.h"

enum remedy {
        REMEDY_REDIRECT,
        REMEDY_OLD_EPOCH,
        REMEDY_RACK_REDIRECT,
        REMEDY_OMIT_DRAINED,
        REMEDY_HOLD_IN_FAILOVER,
        REMEDY_LIST_CRASHED,
        REMEDY_FREE_STRAY,
        REMEDY_FORWARD_UNACKNOWLEDGED,
        REMEDY_FORWARD_BATCH,
        REMEDY_FORWARD_COMMIT,
        REMEDY_END_LONG_POLL,
        N_REMEDIES,
};

bool remedy_is_for(enum remedy remedy, enum client_library library);
