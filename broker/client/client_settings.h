/* The TLS and SASL settings of a Kafka client.properties, with everything that they refer to. Any thread. */
#pragma once

#include "base/buf.h"
#include "client/config_providers.h"
#include "client/sasl_kerberos.h"
#include "client/sasl_oauth.h"

struct client_settings {
        struct security_settings security; /* `jaas` may come from a JAAS file */
        struct oauth_settings oauth;
        struct kerberos_settings kerberos;
        char *jaas_file, *jaas_sections, *krb5_conf;
        uint8_t digest[32]; /* of all values, to detect a change */
};

/* @java_options: the value of $KAFKA_OPTS, or NULL. The strings live in the arena of @f. -EINVAL. */
int client_settings_read(struct property_file *f, const char *path, const char *java_options,
                         struct client_settings *ret, struct reason *why) must_check;
