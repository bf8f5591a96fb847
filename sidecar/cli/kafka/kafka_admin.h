/* What several verbs ask a cluster over Kafka's protocol: find a broker that answers, and the controller. */
#pragma once

#include "base/arena.h"
#include "client/kpool.h"
#include "wire/codec.h"
#include "wire/metadata.h"

/* What kafka_admin_ask_controller() records for a request that is not idempotent. */
struct kafka_admin_attempts {
        const char *topic;
        const struct metadata_response *before; /* of that topic, just before the first attempt */
        int sent;
};

struct kafka_admin {
        struct kafka_admin_attempts *attempts; /* NULL: not recorded */

        const char *bootstrap; /* "h:p,h:p": tried in order */
        bool guessed;          /* nobody said where */
        int64_t timeout_ms;    /* a request */
        struct arena arena;    /* answers live here until kafka_admin_done() */
        struct loop *loop;
        struct kpool *pool; /* NULL until the first request */
        char error[512];    /* after a failure: a sentence that names what was tried */
};

/* NULL: 127.0.0.1:9092. */
void kafka_admin_init(struct kafka_admin *k, const char *bootstrap, int64_t timeout_ms);
void kafka_admin_done(struct kafka_admin *k);
static inline void kafka_admin_donep(struct kafka_admin *k)
{
        kafka_admin_done(k);
}

/* Whether this process's connections log in with that enum sasl_mechanism. */
bool kafka_admin_logs_in_with(int mechanism);

/* Creates `pool` unless it exists. */
int kafka_admin_open_pool(struct kafka_admin *k) must_check;

/* Metadata of all topics (@topic NULL) or of one, from the first bootstrap broker that answers; never creates
 * a topic. Waits for brokers that have no metadata yet, up to the timeout. -errno with k->error set. */
int kafka_admin_metadata(struct kafka_admin *k, const char *topic, struct metadata_response **ret) must_check;
/* Send @body to the active controller; @is_moved (may be NULL) says of a response that it came from a broker
 * that is not the controller any more: then the controller is looked up again. The lookups, the request and
 * its retries share one deadline, timeout_ms from now. */
int kafka_admin_ask_controller(struct kafka_admin *k, const struct wire_api *api, int16_t max_version,
                               const void *body, bool (*is_moved)(const void *response), void **ret_response)
        must_check;
/* @is_moved for a CreateTopics and a DeleteTopics request with one topic. */
bool kafka_admin_creation_moved(const void *response);
bool kafka_admin_deletion_moved(const void *response);
/* Where the active controller listens, by Metadata. -EAGAIN: there is none now. */
int kafka_admin_controller(struct kafka_admin *k, int32_t *ret_id, char host[256], uint16_t *ret_port)
        must_check;
/* Send @body to broker @b of a Metadata answer, at the highest version that both know. */
int kafka_admin_ask_broker(struct kafka_admin *k, const struct metadata_response_broker *b,
                           const struct wire_api *api, int16_t max_version, const void *body,
                           void **ret_response) must_check;
/* Sends @calls[i] to the i-th broker of @m, all concurrently, and skips those without a body. The caller sets
 * `api`, the versions and `body`. Afterwards `response` is NULL where there is none, and k->error has the
 * last cause. @m must have come from @k. -ENOMEM. */
int kafka_admin_ask_each(struct kafka_admin *k, const struct metadata_response *m, struct kpool_call *calls,
                         int64_t timeout_ms) must_check;
/* One request to one broker at a version that is not negotiated: for APIs that brokers serve to each other
 * and do not advertise. */
int kafka_admin_ask_at(struct kafka_admin *k, const char *host, uint16_t port, const struct wire_api *api,
                       int16_t version, const void *body, void **ret_response) must_check;
