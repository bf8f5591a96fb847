#include "client/identity.h"

#include <pthread.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct identity *current; /* lock */

int identity_new(const struct security_settings *s, struct identity **ret, struct reason *why)
{
        cleanup_with(identity_unrefp) struct identity *id = calloc(1, sizeof(*id));
        int protocol = is_set(s->protocol) ? find_name(security_protocol_names, wire_str(s->protocol))
                                           : PROTOCOL_PLAINTEXT;

        if (!id)
                return reason_set(why, "out of memory");
        id->refs = 1;
        if (protocol < 0)
                return reason_set(why, "set security.protocol to PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
        id->protocol = protocol;
        if (security_settings_check(s, why) < 0 ||
            (PROTOCOL_HAS_TLS(protocol) && tls_context_new(&s->tls, false, &id->tls, why) < 0))
                return -EINVAL;
        *ret = TAKE_PTR(id);
        return 0;
}

struct identity *identity_unref(struct identity *id)
{
        if (!id || atomic_fetch_sub(&id->refs, 1) > 1)
                return NULL;
        if (id->sasl)
                id->sasl->free(id->sasl);
        tls_context_free(id->tls);
        arena_done(&id->strings);
        free(id);
        return NULL;
}

void identity_install(struct identity *id)
{
        struct identity *old;

        pthread_mutex_lock(&lock);
        old = current;
        current = id;
        pthread_mutex_unlock(&lock);
        identity_unref(old);
}

struct identity *identity_get(void)
{
        struct identity *id;

        pthread_mutex_lock(&lock);
        id = current;
        if (id)
                id->refs++;
        pthread_mutex_unlock(&lock);
        return id;
}
