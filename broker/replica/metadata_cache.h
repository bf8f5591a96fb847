/* What this broker knows of the cluster from UpdateMetadata: live brokers, topics, partition states,
 * controller. Advisory: it answers clients and finds endpoints, and never decides about leadership (that is
 * LeaderAndIsr's).
 *
 * One writer at a time calls metadata_cache_apply(); everything else is [any thread]. A reader sees the state
 * before or after a whole UpdateMetadata, never half of one. Everything returned is a copy. */
#pragma once

#include "base/arena.h"
#include "base/map.h"
#include "base/uuid.h"
#include "wire/types.h"

struct metadata_cache;
struct update_metadata_request;
struct metadata_request;
struct metadata_response;

#define METADATA_HOST_SIZE 256
#define METADATA_RACK_SIZE 128
#define LEADER_DELETED     (-2) /* in UpdateMetadata: the topic is being deleted, or has vanished */
#define TOPIC_NAME_SIZE    250  /* 249 bytes and NUL */

struct metadata_broker {
        int32_t id;
        char host[METADATA_HOST_SIZE];
        int32_t port;
        bool several_listeners;
        bool is_stepdown;   /* only a Stepdown controller reports it */
        bool is_after_0_8;  /* likewise */
        bool draining;      /* likewise */
        int64_t drained_ms; /* clock_mono_ms(): since when it has been draining and led nothing; 0: it has not
                             */
        char rack[METADATA_RACK_SIZE]; /* "": none */
};

struct metadata_leader {
        int32_t leader_id; /* -1: no leader */
        int32_t leader_epoch, n_replicas;
        bool alive; /* the leader is among the live brokers; @broker is filled */
        struct metadata_broker broker;
};

/* Arrays are valid during the callback. */
struct metadata_partition {
        const char *topic;
        struct uuid topic_id;
        int32_t partition, leader_id, leader_epoch, controller_epoch, partition_epoch;
        const int32_t *replicas, *isr, *offline;
        int32_t n_replicas, n_isr, n_offline;
};

struct metadata_counts {
        int32_t brokers, topics, partitions, leaderless, under_replicated;
};

/* @listener: of several endpoints of a broker the one with this listener name is shown (NULL or not found:
 * the first). */
int metadata_cache_new(const char *cluster_id, const char *listener, struct metadata_cache **ret) must_check;
struct metadata_cache *metadata_cache_free(struct metadata_cache *m);
DEFINE_FREEP(struct metadata_cache, metadata_cache_free)

/* Replace the live brokers and merge the partition states; leader -2 removes a partition (and its topic with
 * the last one). The epochs of the request have been checked by the caller (replica_manager_update_metadata()
 * does both). -ENOMEM: some of the partitions may be missing, the request must be answered with an error. */
int metadata_cache_apply(struct metadata_cache *m, const struct update_metadata_request *req, int16_t version)
        must_check;

/* LeaderAndIsr has named another leader; UpdateMetadata follows, but a client that has just been sent away
 * asks before (D9). Ignored for a partition that is not known, and unless @leader_epoch is later than what
 * is. The same writer as metadata_cache_apply()'s. */
void metadata_cache_lead(struct metadata_cache *m, struct wire_str topic, int32_t partition, int32_t leader,
                         int32_t leader_epoch);

bool metadata_request_wants_all(const struct metadata_request *req, int16_t version);
/* Fill the whole answer to a Metadata request: unknown names get UNKNOWN_TOPIC_OR_PARTITION (illegal ones
 * INVALID_TOPIC_EXCEPTION), unknown ids UNKNOWN_TOPIC_ID, partitions without a live leader
 * LEADER_NOT_AVAILABLE. Creates no topic. Strings are copied into @a. -ENOMEM. */
int metadata_cache_fill_response(struct metadata_cache *m, const struct metadata_request *req,
                                 int16_t version, struct arena *a, struct metadata_response *ret) must_check;

/* false: unknown partition. */
bool metadata_cache_leader(struct metadata_cache *m, struct wire_str topic, int32_t partition,
                           struct metadata_leader *ret);
/* The broker of the partition's replica at @index; -1 if there is none. */
int32_t metadata_cache_replica(struct metadata_cache *m, struct wire_str topic, int32_t partition,
                               int32_t index);
bool metadata_cache_broker(struct metadata_cache *m, int32_t id, struct metadata_broker *ret);
/* A live broker's address on one listener, copied into @a. */
bool metadata_cache_endpoint(struct metadata_cache *m, int32_t id, const char *listener, struct arena *a,
                             struct wire_str *ret_host, int32_t *ret_port);
/* Whether the controller has announced a drain of the live broker @id. */
bool metadata_cache_is_draining(struct metadata_cache *m, int32_t id);
int32_t metadata_cache_find_draining(struct metadata_cache *m); /* the ID of any such broker, or -1 */
/* At most @max brokers, ascending by id; returns how many there are. */
int32_t metadata_cache_brokers(struct metadata_cache *m, struct metadata_broker *ret, int32_t max);
/* The IDs of the live brokers in @rack that are not draining, in @a. -ENOMEM. */
int metadata_cache_rack(struct metadata_cache *m, struct wire_str rack, struct arena *a, const int32_t **ret,
                        int32_t *ret_n) must_check;
int32_t metadata_cache_controller_id(struct metadata_cache *m); /* -1: unknown */
/* The controller's listener; false when it is unknown or not alive. */
bool metadata_cache_controller(struct metadata_cache *m, struct metadata_broker *ret);

/* Forgets the topics that are no keys of @names: a broker without a session hears of no deletion. */
void metadata_cache_retain(struct metadata_cache *m, const struct map *names);
bool metadata_cache_topic_id(struct metadata_cache *m, struct wire_str topic, struct uuid *ret);
bool metadata_cache_topic_name(struct metadata_cache *m, const struct uuid *id, char ret[TOPIC_NAME_SIZE]);
int32_t metadata_cache_partition_count(struct metadata_cache *m,
                                       struct wire_str topic); /* -1: unknown topic */
void metadata_cache_set_cluster_id(struct metadata_cache *m, const char *cluster_id);
/* false while this broker does not know its own cluster ID. */
bool metadata_cache_is_other_cluster(struct metadata_cache *m, struct wire_str cluster_id);

/* May there be topics that this broker has not heard of yet? The controller tells a broker that has just
 * registered of all of them, in as many requests as it takes. Call it before reading the topics: the rest may
 * arrive in between. */
bool metadata_cache_is_filling(struct metadata_cache *m, int64_t now_ms);
/* The broker has logs, so an update without partitions does not end the filling. A newly elected Apache
 * Kafka controller sends such an update first. */
void metadata_cache_expect_topics(struct metadata_cache *m);
/* While filling: instead of "unknown", and of a topic with some of its partitions, @res says
 * LEADER_NOT_AVAILABLE, so that clients ask again, or somebody else. */
void metadata_admit_filling(struct metadata_response *res);

void metadata_cache_get_counts(struct metadata_cache *m, struct metadata_counts *ret);
/* Takes time in proportion to @limit at most. */
bool metadata_cache_has_more_partitions(struct metadata_cache *m, size_t limit);
/* Every partition, topics in no order, partitions ascending; @fn runs under the read lock and must not call
 * back into the cache. */
void metadata_cache_each(struct metadata_cache *m,
                         void (*fn)(const struct metadata_partition *p, void *userdata), void *userdata);

/* Changes whenever a topic or partition appears or disappears. */
uint64_t metadata_cache_topics_version(struct metadata_cache *m);
struct metadata_progress {
        uint64_t assignments_version; /* rises when a partition is new, or its replicas change */
        uint64_t states_version;      /* rises with each partition state that the controller sends */
        int32_t highest_leader_epoch;
};
struct metadata_progress metadata_cache_progress(struct metadata_cache *m);
/* Like metadata_cache_each(), for the topics that have raised `assignments_version` above @since. Returns its
 * present value. */
uint64_t metadata_cache_each_reassigned(struct metadata_cache *m, uint64_t since,
                                        void (*fn)(const char *topic, void *userdata), void *userdata);
/* Like metadata_cache_each(), for topics. Stops at and returns a negative result of @fn. */
int metadata_cache_each_topic(struct metadata_cache *m,
                              int (*fn)(struct wire_str name, const struct uuid *id, int32_t n_partitions,
                                        void *userdata),
                              void *userdata) must_check;

/* Kafka's rule for names: 1–249 of [a-zA-Z0-9._-], not "." or "..". */
bool topic_name_valid(struct wire_str name);
