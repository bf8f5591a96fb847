/* Finds out which brokers respond right now, and which followers their leaders see copying
 * (stop/copying_core.h). Registrations and ISRs show neither for many seconds. Controller thread.
 *
 * Roll calls are numbered. While one is open, the controller polls each broker with UpdateMetadata. The
 * results are a broker's `voice` and a replica's `behind`. Apache Kafka reports no followers, so its ISRs are
 * taken on trust. The followers of any other leader that does not report are presumed to be behind. */
#pragma once

#include "controller/engine/controller_internal.h"

struct follower_report;

int roll_call_init(struct controller *c) must_check;
/* Begins a roll call, and returns its number. Calls @done once every registered broker has reported or is
 * VOICE_SILENT, which takes milliseconds in a healthy cluster and otherwise about a second. If the term ends
 * first, it calls @drop instead. Both may be NULL. On -ENOMEM it calls neither. */
int64_t roll_call(struct controller *c, void (*done)(struct controller *c, void *arg), ctl_drop_fn drop,
                  void *arg) must_check;
bool roll_call_is_open(const struct controller *c, int64_t number);
/* Has roll_call_tick() refresh the results, and continue to do so while a follower is behind. */
void roll_call_soon(struct controller *c);
void roll_call_tick(struct controller *c);
/* @leader has responded to a poll for roll call @number. */
void roll_call_on_report(struct controller *c, struct ctx_broker *leader, int64_t number,
                         const struct follower_report *report);
/* The term ends: drops every roll call now, because the controller's loop may never run again. */
void roll_call_forget(struct controller *c);
