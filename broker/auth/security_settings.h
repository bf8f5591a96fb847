/* Kafka's TLS and SASL settings of one listener or client, and the text formats they come in. The strings
 * are borrowed. Any thread. */
#pragma once

#include "auth/jaas.h"
#include "transport/tls.h"
#include "wire/types.h"

/* Kafka's numbers. Bit 0 means TLS and bit 1 SASL. */
enum security_protocol { PROTOCOL_PLAINTEXT, PROTOCOL_SSL, PROTOCOL_SASL_PLAINTEXT, PROTOCOL_SASL_SSL };
#define PROTOCOL_HAS_TLS(p)  (((p) & 1) != 0)
#define PROTOCOL_HAS_SASL(p) (((p) & 2) != 0)
/* The SCRAM numbers are those of the credential APIs. */
enum sasl_mechanism {
        SASL_PLAIN,
        SASL_SCRAM_SHA_256,
        SASL_SCRAM_SHA_512,
        SASL_OAUTHBEARER,
        N_SASL_MECHANISMS
};
#define SASL_SCRAM_BITS (1U << SASL_SCRAM_SHA_256 | 1U << SASL_SCRAM_SHA_512)

extern const char *const security_protocol_names[], *const sasl_mechanism_names[];
/* The index in NULL-terminated @names, ignoring case; -1 if absent. */
int find_name(const char *const *names, struct wire_str name);
/* The next non-empty item of a list, without the white space around it. */
bool list_next_item(const char **list, char separator, struct wire_str *ret);
bool list_has(const char *list, char separator, const char *item);

struct bearer_settings { /* sasl.oauthbearer.* of a listener */
        char *jwks_url, *refresh_ms, *backoff_ms, *backoff_max_ms;
        char *issuer, *audiences, *user_claim, *skew_s;
        char *token_url; /* for the broker's own logins */
};

struct security_settings {
        struct tls_settings tls;
        struct bearer_settings bearer;
        char *keystore_type, *truststore_type;
        char *enabled_mechanisms, *max_reauth_ms, *mapping_rules;
        char *jaas, *mechanism_jaas[N_SASL_MECHANISMS], *mechanism_reauth_ms[N_SASL_MECHANISMS];
        char *protocol, *mechanism, *username, *password; /* of clients */
};

/* The member for @key; NULL if it is not a setting of a listener, or with @client of a client. */
char **security_setting(struct security_settings *s, const char *key, bool client);
const char *security_jaas(const struct security_settings *s, enum sasl_mechanism m);
int security_settings_check(const struct security_settings *s, struct reason *why) must_check;
/* The path of a file: URL. Any other text is returned as it is. */
const char *without_file_scheme(const char *location);
