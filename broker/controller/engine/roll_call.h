/* Finds out which brokers respond right now. A broker that was killed stays registered and in its ISRs until
 * its session expires, and the controller notices only when it sends it a request. Unlike voice_ask_all(), a
 * roll call delays no leadership transfer. Controller thread. */
#pragma once

#include "controller/engine/controller_internal.h"

/* Calls @done once every registered broker but @except has responded or is VOICE_SILENT, which takes up to a
 * second. If the term ends first, it calls @drop instead. On -ENOMEM it calls neither. */
int roll_call(struct controller *c, int32_t except, void (*done)(struct controller *c, void *arg),
              ctl_drop_fn drop, void *arg) must_check;
/* The term ends: drops every roll call now, because the controller's loop may never run again. */
void roll_call_forget(struct controller *c);
