/* A grant of the drain slot that no termination follows, because another webhook has rejected the request or
 * its client has gone. Pure.
 *
 *   fresh: its pod may retry -> closed: nobody may use it -> stale: another pod may revoke it -> so may its
 * own
 *
 * The closed phase outlasts a request that is still on its way through the API server. Each replica measures
 * from when it first saw the grant, so no two clocks are compared. */
#pragma once

#include "driver/documents.h"

#define GRANT_FRESH_MS 20000
#define GRANT_PHASE_MS 20000
#define GRANTS_MAX     128 /* more than there are holders */

enum grant_phase { GRANT_FRESH, GRANT_CLOSED, GRANT_STALE, GRANT_ABANDONED };

/* Zero it. */
struct grants {
        int64_t now_ms;
        int64_t drain_ms; /* how long a holder may move leaders before it can use its grant */
        struct grant {
                char id[DRAIN_TEXT_MAX];
                int64_t first_ms, last_ms;
        } seen[GRANTS_MAX];
};

void grants_note(struct grants *g, const char *drain_id, int64_t now_ms);
/* At the time of the last note. @g may be NULL. */
enum grant_phase grants_phase(const struct grants *g, const char *drain_id);
