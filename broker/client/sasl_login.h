/* The client side of a SASL mechanism, with its credentials. Several login threads may run it concurrently,
 * and it may block. */
#pragma once

#include <stdatomic.h>

#include "auth/scram.h"

/* One connection, after its SaslHandshake. */
struct sasl_channel {
        const char *host;
        /* Sends a token and receives the broker's, which stays valid until the login ends. Sets `why` on
         * failure: -EACCES if the broker rejected the login, else -EINVAL. */
        int (*exchange)(struct sasl_channel *ch, struct wire_bytes token, struct wire_bytes *ret);
        atomic_bool cancelled;
        const char *_Atomic stall; /* a literal: what to report if the login times out now; NULL: nothing */
        struct reason why;
};

struct sasl_login {
        const char *mechanism;
        int (*run)(struct sasl_login *self, struct sasl_channel *ch); /* negative: see ch->why */
        void (*free)(struct sasl_login *self);
};

/* Leaves *@ret unchanged unless @s logs in with SCRAM. */
void sasl_find_scram_account(const struct security_settings *s, struct scram_account *ret);
/* PLAIN and SCRAM. Copies what it needs. -EINVAL with a reason. */
int sasl_password_new(const struct security_settings *s, struct sasl_login **ret, struct reason *why)
        must_check;
