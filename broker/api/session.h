/* Who is on a connection. The identity never changes once it is set, so any thread that holds a request may
 * read it; the SASL state belongs to the connection's loop. */
#pragma once

#include "api/remedy/client_library_core.h"
#include "api/rights_check.h"
#include "auth/sasl.h"

enum session_state { SESSION_NEW, SESSION_EXCHANGING, SESSION_EXCHANGING_RAW, SESSION_AUTHENTICATED };

struct api_session {
        struct acl_identity identity;
        bool unrestricted; /* a super user, or there is no authorizer */
        _Atomic uint64_t
                fetch_grant; /* the ACL version, and the fetch session that was authorized under it */
        enum session_state state;
        enum sasl_mechanism mechanism;
        struct sasl_users users;
        struct sasl_exchange *exchange; /* of PLAIN and SCRAM */
        const char *problem;            /* why the login has failed */
        uint32_t users_version;         /* under which its SCRAM user was last found */
        struct rights_check rights;
        int64_t expires_ms;         /* 0: never */
        _Atomic bool fetch_metered; /* a quota has applied to one of its fetches */
        atomic_bool paused_silent;  /* a quota has paused a Produce with acks=0 */
        _Atomic int n_silent;       /* Produce requests with acks=0 that have not ended */
        bool produces_in_turn;      /* one of them has outlasted its handler; connection's loop */
        atomic_bool has_validated;  /* it is a consumer's: admin clients send no OffsetForLeaderEpoch */
        _Atomic enum client_library library; /* as its ApiVersions request names it */
        _Atomic int16_t handshake_version;   /* of that request */
};

/* Creates the session if needed. false: the frame is no Kafka request, or cannot be served, and is dealt
 * with. */
bool session_begin(struct api *a, struct net_request *net);
/* Why the connection may not send this API now; NULL if it may. */
const char *session_objection(const struct net_request *net, int16_t key);
/* [any thread] Whether a change in ZooKeeper can take rights from the connection's user. */
bool session_is_revocable(const struct api_session *s);
/* [any thread] Whether its SCRAM credential was deleted after that version of the users. */
bool session_was_deleted(const struct api_session *s, uint32_t users_version);
void session_metrics_register(void);

void api_handle_sasl_handshake(struct api_request *r);
void api_handle_sasl_authenticate(struct api_request *r);
