#include "client/identity.h"

#include <pthread.h>

#include "base/clock.h"
#include "base/slog.h"

#define DEFER_MS  60000
#define FORGET_MS ((int64_t)7 * 24 * 3600 * 1000)

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct identities known; /* lock; the newest first */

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
        while (id && atomic_fetch_sub(&id->refs, 1) == 1) {
                struct identity *origin = id->origin ?: id->lender; /* none has both */

                if (id->sasl && !id->origin)
                        id->sasl->free(id->sasl);
                if (!id->lender)
                        tls_context_free(id->tls);
                arena_done(&id->strings);
                free(id);
                id = origin;
        }
        return NULL;
}

struct identity *identity_ref(struct identity *id)
{
        id->refs++;
        return id;
}

void identities_done(struct identities *list)
{
        while (list->n > 0)
                identity_unref(list->items[--list->n]);
}

static bool is_forgotten(const struct identity *id, int64_t now_ms)
{
        return id->forget_ms > 0 && now_ms >= id->forget_ms;
}

void identity_install(struct identity *id, bool keep_previous)
{
        cleanup_with(identities_done) struct identities old = {0};

        pthread_mutex_lock(&lock);
        old = known;
        known = (struct identities){{id}, id != NULL};
        if (id) {
                id->current = true;
                id->worked = !keep_previous;
        }
        for (size_t i = 0; keep_previous && i < old.n && known.n < IDENTITIES_MAX; i++) {
                old.items[i]->current = false;
                if (old.items[i]->worked)
                        known.items[known.n++] = TAKE_PTR(old.items[i]);
        }
        pthread_mutex_unlock(&lock);
}

/* The successor shares the SASL login, and so keeps its token or ticket. */
int identity_renew_stores(struct identity *id, struct reason *why)
{
        struct identity *next;
        struct tls_context *tls;
        int r = id->tls ? tls_context_renew(id->tls, &tls, why) : 0;

        if (r <= 0)
                return r;
        next = malloc(sizeof(*next));
        if (!next) {
                tls_context_free(tls);
                return reason_set(why, "out of memory");
        }
        *next = (struct identity){.refs = 1,
                                  .protocol = id->protocol,
                                  .tls = tls,
                                  .sasl = id->sasl,
                                  .origin = identity_ref(id->origin ?: id),
                                  .refresh = id->refresh};
        identity_install(next, true);
        return 0;
}

void identities_for_login(struct identities *ret)
{
        const int64_t now_ms = clock_boot_ms();

        ret->n = 0;
        pthread_mutex_lock(&lock);
        for (int deferred = 0; deferred <= 1; deferred++)
                for (size_t i = 0; i < known.n; i++)
                        if (!is_forgotten(known.items[i], now_ms) &&
                            (now_ms < known.items[i]->deferred_ms) == deferred)
                                ret->items[ret->n++] = identity_ref(known.items[i]);
        pthread_mutex_unlock(&lock);
}

/* A withdrawn CA must not stay trusted for ever. Its time starts when the rotation has reached a broker,
 * because the new files may have been written long before. */
static void start_forgetting(int64_t now_ms)
{
        for (size_t i = 0; i < known.n; i++)
                if (!known.items[i]->current && known.items[i]->forget_ms == 0)
                        known.items[i]->forget_ms = now_ms + FORGET_MS;
}

void identity_record(struct identity *id, bool accepted)
{
        static struct slog_gate gate;
        const int64_t now_ms = clock_boot_ms();
        int64_t suppressed;
        bool fell_back;

        pthread_mutex_lock(&lock);
        id->worked |= accepted;
        id->deferred_ms = accepted ? 0 : now_ms + DEFER_MS;
        fell_back = accepted && !id->current;
        if (accepted && id->current)
                start_forgetting(now_ms);
        pthread_mutex_unlock(&lock);
        if (fell_back && slog_gate_pass(&gate, clock_mono_ms(), &suppressed))
                slog_warning("client-settings-rejected",
                             "a login with the changed client settings failed; using the previous ones");
}

struct identity *identity_get(void)
{
        struct identity *id;

        pthread_mutex_lock(&lock);
        id = known.n > 0 ? identity_ref(known.items[0]) : NULL;
        pthread_mutex_unlock(&lock);
        return id;
}
