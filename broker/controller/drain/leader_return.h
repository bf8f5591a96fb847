/* Returns leadership to a broker after a drain, a cluster shutdown or a fault that made it step down.
 *
 * Once the broker has restarted or recovered, or its drain was undone, and all its replicas are in sync, it
 * receives the partitions whose preferred replica it is, in bounded batches. Nothing moves while any broker
 * drains. A crash triggers no return (docs/internals/decisions/0004, 0005). Controller thread; internal to
 * controller/.
 */
#pragma once

struct controller;
struct ctx_broker;

int leader_return_init(struct controller *c);
/* Resumes the returns that earlier controllers left unfinished. */
void leader_return_active(struct controller *c);
/* Lists the brokers that have stepped down as due. */
void leader_return_tick(struct controller *c);
/* A broker has died: what it leads again by then was returned, and what the crash moves stays where it is. */
void leader_return_on_dead(struct controller *c, struct ctx_broker *b);
/* A broker has registered, or its drain is over. */
void leader_return_on_back(struct controller *c, struct ctx_broker *b);
void leader_return_metrics_register(void);
void leader_return_metrics_unregister(void);
