/* Who this process is to the brokers. It talks to one listener under one identity, so the settings are
 * process-wide. Any thread.
 *
 * The settings on disk need not be those that a broker accepts: Kafka uses a new password or store only after
 * its restart, which may be waiting for this process. So earlier identities that worked are kept, and a login
 * that fails continues with the next candidate. */
#pragma once

#include "base/arena.h"
#include "client/sasl_login.h"

#define IDENTITIES_MAX 6

struct identity {
        _Atomic int refs;
        enum security_protocol protocol;
        struct tls_context *tls; /* NULL without TLS */
        struct sasl_login *sasl; /* NULL without SASL */
        struct arena strings;    /* what `tls` and `sasl` borrow */
        struct identity *origin; /* if set, it owns `sasl` and the strings */
        struct identity *lender; /* a reference; if set, it owns `tls` */
        /* If set, a login thread calls it first. It may block, and may install a newer identity. */
        void (*refresh)(void);

        /* Private to identity.c, under its lock. Times are 0 if they do not apply. */
        bool current;        /* it has the latest valid files */
        bool worked;         /* a broker accepted it, or the process started with it */
        int64_t deferred_ms; /* it failed, and is tried last until then */
        int64_t forget_ms;
};

/* Each item is a reference. */
struct identities {
        struct identity *items[IDENTITIES_MAX];
        size_t n;
};

void identities_done(struct identities *list);

/* Sets up everything but `sasl`. The strings of @s must stay valid while `tls` is reloaded. -EINVAL. */
int identity_new(const struct security_settings *s, struct identity **ret, struct reason *why) must_check;
struct identity *identity_ref(struct identity *id);
struct identity *identity_unref(struct identity *id);
DEFINE_FREEP(struct identity, identity_unref)

/* Takes over the caller's reference. Connections that are already open stay as they are. With @keep_previous,
 * the earlier identities that worked remain as fallbacks. */
void identity_install(struct identity *id, bool keep_previous);
/* If the stores of @id, the newest identity, have changed, installs a successor with the new content. One
 * thread at a time. -EINVAL, once per change. */
int identity_renew_stores(struct identity *id, struct reason *why) must_check;
/* The identities to try, in order. The caller records each result. */
void identities_for_login(struct identities *ret);
void identity_record(struct identity *id, bool accepted);
struct identity *identity_get(void); /* a reference to the newest; NULL if none is installed */
