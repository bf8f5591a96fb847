/* Who this process is to the brokers. It talks to one listener under one identity, so the settings are
 * process-wide. A login keeps the identity that it started with. Any thread. */
#pragma once

#include "base/arena.h"
#include "client/sasl_login.h"

struct identity {
        _Atomic int refs;
        enum security_protocol protocol;
        struct tls_context *tls; /* NULL without TLS */
        struct sasl_login *sasl; /* NULL without SASL */
        struct arena strings;    /* what `tls` and `sasl` borrow */
        /* If set, a login thread calls it first. It may block, and may install a newer identity. */
        void (*refresh)(void);
};

/* Sets up everything but `sasl`. The strings of @s must stay valid while `tls` is reloaded. -EINVAL. */
int identity_new(const struct security_settings *s, struct identity **ret, struct reason *why) must_check;
struct identity *identity_unref(struct identity *id);
DEFINE_FREEP(struct identity, identity_unref)

/* Takes over the caller's reference. Connections that are already open stay as they are. */
void identity_install(struct identity *id);
struct identity *identity_get(void); /* a new reference; NULL if none is installed */
