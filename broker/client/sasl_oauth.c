/* A token is reused for the first half of its life, so that a session never starts shortly before its end.
 * During the second half it is used only if its source fails.
 *
 * Connections are retried many times per second, so requests to an endpoint or a command have two backoffs of
 * their own: one for a source that fails, and one for tokens that a broker rejects. */
#include "client/sasl_oauth.h"

#include <poll.h>
#include <pthread.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/text.h"
#include "client/oauth_token.h"

#define EXTENSION_PREFIX "extension_"
#define LETTERS          "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

#define BACKOFF_MS         100 /* this and the next are Kafka's defaults */
#define BACKOFF_MAX_MS     10000
#define LOGIN_PAUSE_MAX_MS 1000 /* the longest backoff that a login waits for */
#define REJECTED_MS        2000
#define REJECTED_MAX_MS    60000

struct oauth_login {
        struct sasl_login base;
        struct oauth_settings settings;
        struct buf extensions; /* each ends with \1 */

        pthread_mutex_t fetch_lock; /* lets one login at a time use the source; guards the next three */
        struct oauth_failure failure;
        int64_t backoff_ms, retry_ms;

        pthread_mutex_t lock; /* of the members below; never held while blocking */
        char *token;
        int64_t fetched_ms, renew_ms, expiry_ms;
        bool rejected;
        int64_t hold_ms; /* how long after its fetch the token is kept even if it is rejected */
};

/* A copy of the token, if the time is before *@limit_ms; else NULL. */
static char *copy_token(struct oauth_login *o, const int64_t *limit_ms)
{
        char *copy;

        pthread_mutex_lock(&o->lock);
        copy = o->token && clock_boot_ms() < *limit_ms ? strdup(o->token) : NULL;
        pthread_mutex_unlock(&o->lock);
        return copy;
}

static void store_token(struct oauth_login *o, const char *token, int64_t lifetime_ms)
{
        pthread_mutex_lock(&o->lock);
        free(o->token);
        o->token = strdup(token);
        o->hold_ms = o->rejected ? MIN(MAX(2 * o->hold_ms, REJECTED_MS), REJECTED_MAX_MS) : 0;
        o->rejected = false;
        o->fetched_ms = clock_boot_ms();
        o->renew_ms = o->fetched_ms + lifetime_ms / 2;
        o->expiry_ms = o->fetched_ms + lifetime_ms;
        pthread_mutex_unlock(&o->lock);
}

/* The token may be revoked, or signed with a withdrawn key, so it is replaced. If its replacement is rejected
 * too, the broker is the likelier cause, and the other brokers still accept the token. */
static void note_rejection(struct oauth_login *o, const char *token)
{
        pthread_mutex_lock(&o->lock);
        if (o->token && strcmp(o->token, token) == 0) {
                bool lifetime_is_unknown = o->expiry_ms == o->fetched_ms;

                o->rejected = true;
                if (lifetime_is_unknown || o->fetched_ms + o->hold_ms < o->renew_ms)
                        o->renew_ms = o->fetched_ms + o->hold_ms;
        }
        pthread_mutex_unlock(&o->lock);
}

/* A source that hangs must not hold up logins while the old token is valid. Only this login waits for it. */
static void postpone_renewal(struct oauth_login *o)
{
        pthread_mutex_lock(&o->lock);
        o->renew_ms = clock_boot_ms() + (o->expiry_ms - clock_boot_ms()) / 2;
        pthread_mutex_unlock(&o->lock);
}

/* NULL: see `failure`, which stands until the backoff has passed. */
static char *fetch_token(struct oauth_login *o)
{
        struct oauth_token fresh;

        if (clock_boot_ms() < o->retry_ms)
                return NULL;
        postpone_renewal(o);
        if (oauth_token_fetch(&o->settings, &fresh, &o->failure) < 0) {
                o->backoff_ms = MIN(MAX(2 * o->backoff_ms, BACKOFF_MS), BACKOFF_MAX_MS);
                if (!oauth_token_is_local(&o->settings))
                        o->retry_ms = clock_boot_ms() + MAX(o->backoff_ms, o->failure.retry_after_ms);
                return NULL;
        }
        o->backoff_ms = 0;
        if (!oauth_token_is_local(&o->settings))
                store_token(o, fresh.text, fresh.lifetime_ms);
        return fresh.text;
}

static char *renew_token(struct oauth_login *o, struct sasl_channel *ch)
{
        char *token = copy_token(o, &o->renew_ms); /* another login may have been faster */

        while (!token && !ch->cancelled) {
                bool retries_soon;

                token = fetch_token(o) ?: copy_token(o, &o->expiry_ms);
                if (token)
                        break;
                ch->why = o->failure.why;
                /* In a longer outage, logins fail immediately and report its cause instead of a timeout. */
                retries_soon = MAX(o->backoff_ms, o->failure.retry_after_ms) <= LOGIN_PAUSE_MAX_MS;
                if (!o->failure.transient || !retries_soon)
                        break;
                (void)poll(NULL, 0, BACKOFF_MS / 2);
        }
        return token;
}

static char *get_token(struct oauth_login *o, struct sasl_channel *ch)
{
        char *token = copy_token(o, &o->renew_ms);

        if (token)
                return token;
        ch->stall = "timed out waiting for an OAuth token; check the token endpoint or command";
        pthread_mutex_lock(&o->fetch_lock);
        token = renew_token(o, ch);
        pthread_mutex_unlock(&o->fetch_lock);
        ch->stall = NULL;
        return token;
}

static int run_oauth(struct sasl_login *self, struct sasl_channel *ch)
{
        struct oauth_login *o = container_of(self, struct oauth_login, base);
        cleanup_with(buf_donep) struct buf message = {0};
        cleanup_with(freep) char *token = NULL;
        struct wire_bytes challenge;
        char raw[300], status[300];
        int r;

        reason_format(&ch->why, "out of memory");
        token = get_token(o, ch);
        if (!token ||
            buf_printf(&message, "n,,\1auth=Bearer %s\1%s\1", token, (char *)o->extensions.data) < 0)
                return -EINVAL;
        r = ch->exchange(ch, (struct wire_bytes){message.data, (int32_t)message.len}, &challenge);
        if (r != -EACCES && (r < 0 || challenge.len <= 0))
                return r;
        note_rejection(o, token);
        if (r < 0)
                return r;
        /* A challenge is an error report. Acknowledging it makes the broker log the failure. */
        (void)snprintf(raw, sizeof(raw), "%.*s", challenge.len, challenge.data);
        text_copy(status, sizeof(status), raw);
        (void)ch->exchange(ch, wire_str_as_bytes(wire_str("\1")), &challenge);
        return reason_set(
                &ch->why,
                "the broker rejected the OAuth token: %s; check its expiry, audience, issuer and scope",
                status);
}

static int add_extension(struct buf *out, const char *name, size_t name_len, struct wire_str value,
                         struct reason *why)
{
        if (name_len == 0 || strspn(name, LETTERS) < name_len || memchr(value.data, '\1', value.len) ||
            (name_len == 4 && memcmp(name, "auth", 4) == 0))
                return reason_set(
                        why, "the SASL extension '%.*s' is invalid; a name has only letters and is not auth",
                        (int)name_len, name);
        return buf_printf(out, "%.*s=%.*s\1", (int)name_len, name, value.len, value.data) < 0
                       ? reason_set(why, "out of memory")
                       : 0;
}

static int collect_extensions(const struct oauth_settings *s, struct buf *out, struct reason *why)
{
        const size_t skip = strlen(EXTENSION_PREFIX);
        const char *jaas = s->jaas ?: "", *list = s->extensions ?: "";
        char name[JAAS_WORD_SIZE], value[JAAS_WORD_SIZE];
        int r = 0;

        for (bool more = jaas_begin_entry(&jaas, name) == 0;
             r == 0 && more && jaas_next_option(&jaas, name, value) > 0;)
                if (strncmp(name, EXTENSION_PREFIX, skip) == 0)
                        r = add_extension(out, name + skip, strlen(name + skip), wire_str(value), why);
        for (struct wire_str item; r == 0 && list_next_item(&list, ',', &item);) {
                const char *equals = memchr(item.data, '=', (size_t)item.len);
                int32_t name_len = equals ? (int32_t)(equals - item.data) : 0;

                r = add_extension(out, item.data, (size_t)name_len,
                                  (struct wire_str){item.data + name_len + 1, item.len - name_len - 1}, why);
        }
        return r < 0 || buf_cstr(out) ? r : reason_set(why, "out of memory");
}

static void oauth_free(struct sasl_login *self)
{
        struct oauth_login *o = container_of(self, struct oauth_login, base);

        buf_done(&o->extensions);
        free(o->token);
        free(o);
}

int sasl_oauth_new(const struct oauth_settings *s, struct sasl_login **ret, struct reason *why)
{
        struct oauth_login *o = malloc(sizeof(*o));

        if (!o)
                return reason_set(why, "out of memory");
        *o = (struct oauth_login){.base = {"OAUTHBEARER", run_oauth, oauth_free},
                                  .settings = *s,
                                  .fetch_lock = PTHREAD_MUTEX_INITIALIZER,
                                  .lock = PTHREAD_MUTEX_INITIALIZER};
        if (oauth_token_prepare(s, why) < 0 || collect_extensions(s, &o->extensions, why) < 0) {
                oauth_free(&o->base);
                return -EINVAL;
        }
        *ret = &o->base;
        return 0;
}
