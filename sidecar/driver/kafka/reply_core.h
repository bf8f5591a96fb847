/* What a finished step reports of a drain. Pure; any thread. */
#pragma once

#include "driver/drain_report.h"
#include "driver/kafka/step_core.h"

/* The reply to a drain operation. It is RESPONSE_NONE if the step has failed. */
struct drain_reply step_drain_reply(const struct step *s);
/* Fills the empty @ret for that @reply. */
void step_drain_details(const struct step *s, const struct drain_reply *reply, struct drain_details *ret);

/* The drain of @broker if it holds the slot, otherwise another holder, or NULL. */
const struct slot_drain *step_shown_holder(const struct step *s, int32_t broker);
/* "draining", "down" or "returning". */
const char *step_holder_stage(const struct step *s, const struct slot_drain *h);
