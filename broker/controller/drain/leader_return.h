/* Returns leadership to a broker after a drain, a cluster shutdown, a crash or a step-down.
 *
 * Once the broker has restarted or recovered, or its drain was undone, and all its replicas are in sync, it
 * receives the partitions whose preferred replica it is, in bounded batches. Nothing moves while any broker
 * drains. After a crash it waits longer (model/relapse_core.h). Controller thread; internal to
 * controller/.
 */
#pragma once

struct controller;
struct ctx_broker;

int leader_return_init(struct controller *c);
/* Resumes the returns that earlier controllers left unfinished, and notes the failures that they missed. */
void leader_return_active(struct controller *c);
/* Lists the brokers that have stepped down as due. */
void leader_return_tick(struct controller *c);
/* A broker has lost its registration. Without a drain, that is a failure. */
void leader_return_on_dead(struct controller *c, struct ctx_broker *b);
/* A broker has registered, or its drain is over. */
void leader_return_on_back(struct controller *c, struct ctx_broker *b);
void leader_return_metrics_register(void);
void leader_return_metrics_unregister(void);
