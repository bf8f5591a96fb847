/* How long a drain obeys a ruling to wait. Pure; private to drain_core.c, which calls it with every event.
 *
 * It moves the deadline of struct drain, and never the platform's limit. */
#pragma once

#include "core/drain_core.h"

/* Sets the deadline and the limit from the drain's parameters. */
void patience_start(struct drain *d, int64_t now_ms);
/* The drain, or something ahead of it, has made progress. */
void patience_note_progress(struct drain *d, int64_t now_ms);
/* Call it before and after each event of an active drain. */
void patience_update(struct drain *d, int64_t now_ms);
/* Notes how a request to the broker itself has ended. Returns whether the broker is now known to be hung or
 * dead while its stop waits. */
bool patience_note_broker(struct drain *d, enum broker_failure failure, int64_t now_ms);
/* When the drain gives up unless a controller responds; DRAIN_NEVER if it does not. */
int64_t patience_contact_limit_ms(const struct drain *d);
