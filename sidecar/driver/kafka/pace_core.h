/* How old the partitions in a step's view may be, and what the step may do with an old view. Pure.
 *
 * Kafka sends the state of all partitions in one response, of about 45 bytes per partition. If every sidecar
 * requested it at every poll, the load would grow with the square of the cluster's size. So a process reuses
 * a download for as long as it would take at a fixed rate.
 *
 * An old view can only keep a stop waiting or feed a monitor. A step that would do more starts again with a
 * fresh one. The slot, the list of brokers and the quorum are always read anew. */
#pragma once

#include "driver/kafka/step_core.h"

#define PACE_SMALL_BYTES         (256 * 1024) /* a smaller download is never reused */
#define PACE_RECENT_BYTES_PER_S  (2048 * 1024)
#define PACE_RELAXED_BYTES_PER_S (128 * 1024)

/* Call it after STEP_READ. */
enum view_need pace_need(const struct step *s);
/* How long a download of @bytes satisfies @need. */
int64_t pace_lifetime_ms(enum view_need need, int64_t bytes);
/* Whether @action, which step_next() has returned, may rest on the step's view. */
bool pace_allows(const struct step *s, enum step_action action);
