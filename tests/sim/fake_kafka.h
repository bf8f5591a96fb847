/* A fake Apache Kafka in memory, and clients that run the Kafka driver's real core against it.
 *
 * It models what the core observes: registration, ISRs, leaders, replica orders, the quorum and the slot's
 * log. A dead node stays registered and in its ISRs until it is fenced. Every broker hosts one replica of
 * each of three topics, unless there are more brokers. A test may replace that layout. */
#pragma once

#include "driver/kafka/step_core.h"
#include "fake_state.h"

#define FAKE_ORDERS   256
#define FAKE_LEASE_MS 20000
#define FAKE_EPOCH_MS INT64_C(1700000000000) /* the brokers' clock when the monotonic one is 0 */

enum fake_layout {
        FAKE_COMBINED,  /* nodes 1 to 3 */
        FAKE_SEPARATE,  /* brokers 1 to 3, with controllers 4 to 6 on the same hosts */
        FAKE_ZOOKEEPER, /* brokers 1 to 4 */
        FAKE_SIX,       /* brokers 1 to 6, of which 1, 5 and 6 are voters */
        N_FAKE_LAYOUTS
};

struct fake_order {
        int64_t offset;
        int32_t partition, before[FAKE_REPLICAS], after[FAKE_REPLICAS];
};

struct fake_record {
        struct slot_state state;
        int64_t at, not_before_ms;
        struct fake_order orders[FAKE_PARTITIONS];
        int32_t n_orders;
};

struct fake_kafka {
        enum fake_layout layout;
        int32_t n_nodes;
        struct fake_state now;
        int64_t now_ms, controller_skew_ms;
        bool slot_unusable;
        bool slot_replicated; /* its log is only as available as partition 0 */
        bool slot_listed;     /* and the view knows that partition as the slot's topic */
        bool may_reassign;
        bool settings_unknown;            /* STEP_ASSESS fails */
        bool quorum_without_times;        /* as before Kafka 3.3 */
        bool successors_trail;            /* too far for an election, but not for a stop */
        enum step_outcome election_error; /* of STEP_ELECT; STEP_NOT_DONE: none */
        struct slot_state slot;
        int64_t slot_end;
        struct fake_order saved[FAKE_ORDERS];
        int32_t n_saved;
};

struct fake_client {
        int32_t node;
        uint8_t blind_to; /* a bit per node that serves, but that this client cannot reach */
        int64_t skew_ms;  /* of its wall clock */
        struct step_client memory;
        struct driver_request request;
        struct stop_request ask;
        struct stop_attempt attempt; /* fake_begin() adds it to a request that has `ask` */
        struct step step;

        struct slot_state slot;
        struct kafka_view view;
        struct kafka_check check;
        struct order_batch batch;
        struct arena arena;
        struct kafka_topic topics[FAKE_PARTITIONS];
        struct kafka_partition partitions[FAKE_PARTITIONS];
        struct replica_order saved[FAKE_ORDERS];
        int32_t packed[FAKE_PARTITIONS][sizeof(struct snapshot_partition) / sizeof(int32_t) + FAKE_REPLICAS +
                                        FAKE_REPLICAS + FAKE_REPLICAS];
};

void fake_init(struct fake_kafka *k, enum fake_layout layout);
bool fake_has_controller(const struct fake_kafka *k, const struct fake_state *s);
bool fake_is_in_sync(const struct fake_kafka *k, int32_t node);
bool fake_slot_is_writable(const struct fake_kafka *k);
/* Of the partitions that have several replicas. */
int32_t fake_leaders(const struct fake_kafka *k, int32_t node);
/* The controller unregisters the node, and removes it from every ISR that has another member. */
void fake_fence(struct fake_kafka *k, int32_t node);
/* The node starts, and its replicas are behind. */
void fake_start(struct fake_kafka *k, int32_t node);
void fake_catch_up(struct fake_kafka *k, int32_t node, int32_t partition);

void fake_client_init(struct fake_client *c, int32_t node);
bool fake_reaches(const struct fake_kafka *k, const struct fake_client *c, int32_t node);
/* In ZooKeeper mode the controller is the first broker that runs, and a client must reach it itself. */
bool fake_finds_controller(const struct fake_kafka *k, const struct fake_client *c);
/* Starts a step for c->request. */
void fake_begin(const struct fake_kafka *k, struct fake_client *c);
enum step_action fake_next(const struct fake_kafka *k, struct fake_client *c);
/* Performs any action but a write. */
enum step_outcome fake_perform(struct fake_kafka *k, struct fake_client *c, enum step_action action);
/* The record for write @action. */
void fake_record_of(const struct fake_client *c, enum step_action action, struct fake_record *ret);
/* Returns whether the record is valid. */
bool fake_append(struct fake_kafka *k, const struct fake_record *r);
/* Tells the client that its record was appended just now. */
void fake_acknowledge(const struct fake_kafka *k, struct fake_client *c, bool valid);
/* Serves c->request without faults, and returns the reply. */
struct step_reply fake_serve(struct fake_kafka *k, struct fake_client *c);
/* The event that a stop hook gets for the reply of @s, with the holder's forecast. */
struct drain_event fake_event_of(const struct step *s);
