/* The broker's named listeners, resolved from its configuration. No file is read. Any thread. */
#pragma once

#include "auth/security_settings.h"

#define LISTENERS_MAX 8

struct broker_config;

struct listener {
        char host[256]; /* "": every address */
        uint16_t port;
};

struct named_listener {
        char name[64]; /* in upper case */
        enum security_protocol protocol;
        struct listener bound, advertised;
        bool accepts_brokers;
        struct security_settings settings; /* with its overrides; borrowed from the configuration */
        unsigned mechanisms;               /* 1 << enum sasl_mechanism; 0 without SASL */
        int64_t max_reauth_ms[N_SASL_MECHANISMS];
};

struct listeners {
        struct named_listener items[LISTENERS_MAX];
        size_t n, inter_broker;
};

/* "host:port", "[v6]:port", or ":port" for every address. */
int listener_parse_address(const char *s, struct listener *ret) must_check;
int listener_parse(const char *s, struct listener *ret) must_check; /* NAME://address */
/* -EINVAL, with a line per problem added to *@error. */
int listeners_resolve(const struct broker_config *c, struct listeners *ret, char **error) must_check;

/* Whether a client needs SASL or a certificate. */
bool listener_requires_login(const struct named_listener *l);
/* Whether the operator restricts who uses the broker, by an authorizer or by logins. The admin listener then
 * needs credentials, and requires them for queries too. */
bool listeners_are_restricted(const struct broker_config *c);
