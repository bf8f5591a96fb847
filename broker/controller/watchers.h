/* Loads the cluster after an election, and follows the topics that tools create or delete in ZooKeeper.
 * Controller thread only; internal to this folder. */
#pragma once

struct controller;
struct ctx_topic;

void loader_load_all(struct controller *c); /* after an election; ends with CTL_ACTIVE */
void loader_on_topics_changed(struct controller *c);
/* Removed by somebody without asking: it is forgotten, and brokers keep its data. */
void loader_on_topic_vanished(struct controller *c, struct ctx_topic *t);
void loader_on_deletions_changed(struct controller *c);
