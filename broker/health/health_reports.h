/* The health reports of all registered brokers, read from ZooKeeper and kept current by two watches, and this
 * broker's own report among them. Everything runs on one loop.
 *
 * Publishing is level-triggered: whenever the znode that was last read differs from the wanted report, it is
 * replaced. That also covers lost responses and new sessions. */
#pragma once

#include "zk/zk.h"
#include "zk/znode_health.h"

struct health_reports;

/* @listener, the inter-broker listener's name, is borrowed. @on_read runs after each complete reading. */
int health_reports_new(struct zk *zk, struct loop *loop, int32_t self, const char *listener,
                       loop_task_fn on_read, void *userdata, struct health_reports **ret) must_check;
/* Starts no more operations, so that the ZooKeeper client may be freed. */
void health_reports_close(struct health_reports *b);
struct health_reports *
health_reports_free(struct health_reports *b); /* after the loop has run the last completions */

void health_reports_read(struct health_reports *b);
void health_reports_retry(struct health_reports *b); /* repeats a reading or write that failed */
/* Takes effect while this broker is registered. */
void health_reports_publish(struct health_reports *b, const struct health_report *report);
/* Ascending by ID, and valid until the loop runs another callback. */
const struct health_member *health_reports_members(const struct health_reports *b, size_t *ret_n);
