/* Maintains __consumer_offsets or __transaction_state: creates it on first use, tells the coordinator its
 * partition count, adds replicas as brokers join, and makes a topic of that name compacted. On the control
 * loop. */
#pragma once

#include "wire/internal_topics.h"

struct coordinator_topic;
struct log_config;
struct server;

int coordinator_topic_new(struct server *s, enum internal_topic which, struct coordinator_topic **ret)
        must_check;
/* After the ZooKeeper session and the listeners are closed and their tasks have run. */
struct coordinator_topic *coordinator_topic_free(struct coordinator_topic *t);

void coordinator_topic_want(struct coordinator_topic *t); /* [any thread] a client needs it */
void coordinator_topic_on_metadata(struct coordinator_topic *t);
/* Overrides the settings that would lose state or reject a coordinator's record. */
void coordinator_topic_adjust_config(struct coordinator_topic *t, struct log_config *c);
/* Sets flush.messages=1 on the topic as soon as it exists, unless it has a value of its own. */
void coordinator_topic_want_synced(struct coordinator_topic *t);
