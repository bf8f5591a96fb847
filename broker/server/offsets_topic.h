/* Maintains __consumer_offsets: creates it on first use, tells the coordinator its partition count, adds
 * replicas as brokers join, and makes a topic of that name compacted. On the control loop. */
#pragma once

#include "base/util.h"

struct log_config;
struct offsets_topic;
struct server;

int offsets_topic_new(struct server *s, struct offsets_topic **ret) must_check;
/* After the ZooKeeper session and the listeners are closed and their tasks have run. */
struct offsets_topic *offsets_topic_free(struct offsets_topic *t);

void offsets_topic_want(struct offsets_topic *t); /* [any thread] a client needs it */
void offsets_topic_on_metadata(struct offsets_topic *t);
/* Overrides the settings that would lose offsets or reject a group's record. */
void offsets_topic_adjust_config(struct offsets_topic *t, struct log_config *c);
