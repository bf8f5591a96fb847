/* How many copies a partition has, and how many must acknowledge a write, where nothing is set. Pure.
 *
 * Every part of the broker that needs a partition's min.insync.replicas gets it here, so a leader, the
 * controller and a stop's verdict cannot disagree about it. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* In place of min.insync.replicas or default.replication.factor: no file or znode sets it. */
#define REPLICATION_UNSET (-1)
/* The fewest replicas with which one can stop while every write still has two copies. */
#define REPLICATION_SAFE_FACTOR 3

/* @factor: the partition's replicas, without those that a reassignment is still adding. The result may exceed
 * it only if @configured does. */
int32_t replication_min_isr(int32_t configured, int32_t factor);
/* Of a new topic. @n_brokers includes those that are expected back. */
int32_t replication_default_factor(int32_t configured, int32_t n_brokers);
/* Until when, by the wall clock, a topic that gets that factor at @now_ms gains a replica for each further
 * broker; 0: it never does. @misses_broker: one that is not among @n_brokers still has replicas. */
int64_t replication_growth_end_ms(int32_t configured, int32_t n_brokers, bool misses_broker, int64_t now_ms);
