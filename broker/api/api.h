/* Request dispatch: decode -> call a module -> encode. One file a group of API keys.
 *
 * Data-plane requests run on the connection's loop. Requests of the controller (LeaderAndIsr, StopReplica,
 * UpdateMetadata) run on the control loop, in the order they arrived, so that thousands of new partitions
 * never hold up a produce. Every request is answered exactly once. */
#pragma once

#include "base/loop.h"
#include "base/uuid.h"
#include "net/net.h"
#include "wire/api_topic.h"
#include "wire/internal_topics.h"

struct controller;
struct arena;
struct create_topics_request;
struct describe_configs_request;
struct describe_configs_response;
struct group_coordinator;
struct group_request;
struct metadata_cache;
struct principal_mapping;
struct replica_manager;
struct security_store;
struct txn_coordinator;
struct validator;

/* The userdata of a network listener. NULL stands for a plain inter-broker listener. */
struct api_listener {
        const char *name;
        bool secondary;      /* not the listener that this broker uses to reach others */
        bool clients_only;   /* controller and replica requests are denied */
        unsigned mechanisms; /* 1 << enum sasl_mechanism; 0: no SASL */
        const char *plain_jaas;
        const int64_t *max_reauth_ms;      /* by mechanism */
        struct validator *validator;       /* with OAUTHBEARER */
        struct principal_mapping *mapping; /* of an SSL listener */
};

struct describe_configs_call {
        const struct describe_configs_request *request;
        const struct net_request *net;
        struct arena *arena; /* for the response */
        /* Once, on any thread. It frees the call. NULL closes the connection. */
        void (*done)(const struct describe_configs_response *res, void *userdata);
        void *userdata;
        /* For whoever serves it. */
        void *server;
        struct loop_task task;
        struct list link;
        int sync_error;
};

/* What the handlers need from the rest of the broker; server.c fills it in. Everything outlives the api. */
struct api_env {
        struct loop *control_loop;
        struct replica_manager *replicas;
        struct metadata_cache *metadata;
        struct controller *controller;
        struct group_coordinator *groups;
        struct txn_coordinator *transactions;
        struct security_store *security;
        bool authorizes;
        const char *super_users;
        int32_t broker_id;
        bool auto_create_topics;
        int64_t memory_limit_bytes; /* of the broker; 0: unknown */
        int64_t slow_request_ms;    /* an answer that takes longer is reported */
        int64_t forwarding_ms;      /* see forward_core.h */

        /* Serves version 0 of OffsetCommit and OffsetFetch. Calls q->done once, on any thread. */
        void (*zk_offsets)(struct group_request *q, void *userdata);
        /* Ask the active controller, wherever it is, to create these topics; nobody waits for the answer (the
         * client asks for the metadata again). @req is valid during the call. [any thread] */
        void (*auto_create)(const struct create_topics_request *req, void *userdata);
        /* A client needs a coordinator's topic. [any thread] */
        void (*want_topic)(enum internal_topic topic, void *userdata);
        /* Have the configuration of these topics ready, then call @fn on the control loop, at once or later
         * (KAFKA-9769). Called on the control loop. */
        void (*prepare_topics)(const struct api_topic *topics, size_t n, void (*fn)(void *fn_userdata),
                               void *fn_userdata, void *userdata);
        void (*describe_configs)(struct describe_configs_call *call, void *userdata);
        /* Ask the active controller, wherever it is: @body, of @key and @version, lives until @fn, which is
         * called once on any thread. An answer of which @is_refused says that it came from no controller any
         * more, or none, is asked for again for some seconds. @response dies with the call; NULL: nobody
         * answered. */
        void (*ask_controller)(int16_t key, int16_t version, const void *body,
                               bool (*is_refused)(const void *response),
                               void (*fn)(const void *response, void *fn_userdata), void *fn_userdata,
                               void *userdata);
        /* Whether ZooKeeper has confirmed the broker's session recently. [any thread] */
        bool (*has_lease)(void *userdata);
        /* A producer id nobody else has or will have. @fn: exactly once, any thread; r < 0: try later. */
        void (*new_producer_id)(void (*fn)(int r, int64_t id, void *fn_userdata), void *fn_userdata,
                                void *userdata);
        /* @n such ids from @first on, for another broker. @fn: as above. */
        void (*new_producer_ids)(void (*fn)(int r, int64_t first, int32_t n, void *fn_userdata),
                                 void *fn_userdata, void *userdata);
        void *userdata;
};

/* The client id under which brokers pass requests on to the controller. */
#define API_FORWARD_CLIENT_ID "stepdown-broker"
/* Is @frame a request of another broker, Stepdown's or Apache Kafka's? It is taken by its client id's word:
 * this keeps a place for followers where clients have taken all others, and keeps nobody out. */
bool api_is_of_broker(const struct buf *frame);

struct api;

int api_new(const struct api_env *env, struct api **ret) must_check;
/* Only when no request can come any more. Requests of the controller that nobody ran are dropped; all others
 * have been answered. */
struct api *api_free(struct api *a);
DEFINE_FREEP(struct api, api_free)

/* Control loop. Hold the controller's requests back while this broker is not registered, and let them go on:
 * with the epoch of a registration unknown, those for it cannot be told from those for an older one (D2). An
 * api is born holding them back. */
void api_control_pause(struct api *a);
void api_control_resume(struct api *a);

/* Until when (clock_mono_ms()) a stopping broker should stay for clients that have not left it yet. */
int64_t api_linger_until_ms(struct api *a);
/* Whether a quota still pauses a producer with acks=0, whose connection may hold records. [any thread] */
bool api_has_unread_writes(struct api *a);

/* on_request of the net servers (struct net_ops). @userdata: struct api. */
void api_on_request(struct net_request *r, void *userdata);
void api_free_session(void *session);              /* their free_session */
bool api_ends_mute(void *session, void *userdata); /* their ends_mute */
