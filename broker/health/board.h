/* The health reports of all registered brokers, read from ZooKeeper and kept current by two watches, and this
 * broker's own report among them. Everything runs on one loop.
 *
 * Publishing is level-triggered: whenever the znode that was last read differs from the wanted report, it is
 * replaced. That also covers lost responses and new sessions. */
#pragma once

#include "zk/zk.h"
#include "zk/znode_health.h"

struct board;

/* @listener, the inter-broker listener's name, is borrowed. @on_read runs after each complete reading. */
int board_new(struct zk *zk, struct loop *loop, int32_t self, const char *listener, loop_task_fn on_read,
              void *userdata, struct board **ret) must_check;
/* Starts no more operations, so that the ZooKeeper client may be freed. */
void board_close(struct board *b);
struct board *board_free(struct board *b); /* after the loop has run the last completions */

void board_read(struct board *b);
void board_retry(struct board *b); /* repeats a reading or write that failed */
/* Takes effect while this broker is registered. */
void board_publish(struct board *b, const struct health_report *report);
/* Ascending by ID, and valid until the loop runs another callback. */
const struct health_member *board_members(const struct board *b, size_t *ret_n);
