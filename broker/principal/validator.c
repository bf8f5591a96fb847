#include "principal/validator.h"

#include <pthread.h>

#include "base/clock.h"
#include "base/loop.h"
#include "base/metrics.h"
#include "base/parse.h"
#include "base/slog.h"
#include "client/oauth_token.h"

#define PREFIX            "sasl.oauthbearer."
#define KEY_SET_MAX_BYTES ((size_t)1 << 20)
#define FILE_INTERVAL_MS  INT64_C(10000)
/* Unauthenticated clients can cause reloads, and must not be able to flood the provider through the broker.
 */
#define RELOAD_SPACING_MS 3000
#define MESSAGE_MAX_BYTES 16384
#define MISSING_KEYS_MAX  16

METRIC_COUNTER(load_failures, "stepdown_oauth_key_load_failures_total",
               "Failed attempts to reload an identity provider's keys");

struct missing_key {
        char id[TOKEN_TEXT_SIZE];
        int64_t since_us;
};

struct validator {
        const char *listener, *url;
        struct token_rules rules;
        struct oauth_settings provider;
        struct arena strings;
        int64_t refresh_ms, backoff_ms, backoff_max_ms;

        struct loop *loop;
        struct loop_timer *timer;
        struct loop_task reload_task;
        int64_t retry_ms; /* the current backoff; 0 after a success */
        _Atomic bool reload_posted, stopping;
        bool started;

        pthread_mutex_t lock; /* the members below; never held during I/O */
        struct key_set *keys;
        int64_t requested_us;                         /* when the request that returned the keys began */
        struct missing_key missing[MISSING_KEYS_MAX]; /* a ring */
        size_t n_missing;
};

DEFINE_FREEP(struct validator, validator_free)

static int load(struct validator *v, struct reason *why)
{
        cleanup_with(buf_donep) struct buf text = {.ceiling = KEY_SET_MAX_BYTES};
        struct key_set *fresh, *old = v->keys;
        int64_t began_us = clock_mono_us();
        struct reason cause;

        if (oauth_download(v->url, &v->provider.trust, &v->stopping, &text, &cause) < 0 ||
            key_set_parse((char *)text.data, text.len, &fresh, &cause) < 0)
                return reason_set(why, "cannot load " PREFIX "jwks.endpoint.url: %.600s", cause.text);
        /* Even an empty set replaces the old one, because that is how a provider revokes its keys. */
        pthread_mutex_lock(&v->lock);
        v->keys = fresh;
        v->requested_us = began_us;
        pthread_mutex_unlock(&v->lock);
        key_set_free(old);
        return key_set_count(fresh) > 0
                       ? 0
                       : reason_set(why, PREFIX "jwks.endpoint.url has no EC key, and no RSA key of at least "
                                                "2048 bits, for signatures");
}

static int on_timer(struct loop *l, void *userdata)
{
        struct validator *v = userdata;
        struct reason why;

        (void)l;
        if (load(v, &why) == 0) {
                v->retry_ms = 0;
        } else if (!v->stopping) {
                v->retry_ms = MIN(MAX(2 * v->retry_ms, v->backoff_ms), v->backoff_max_ms);
                metric_add(&load_failures, 1);
                slog_warning("oauth-keys-load-failed",
                             "cannot refresh the identity provider's keys; retrying",
                             SL_STR("listener", v->listener), SL_STR("why", why.text));
        }
        loop_timer_arm(v->timer, v->retry_ms > 0 ? v->retry_ms : v->refresh_ms, 0);
        return 0;
}

static void reload_soon(void *userdata)
{
        struct validator *v = userdata;
        int64_t due_ms = v->requested_us / 1000 + MIN((int64_t)RELOAD_SPACING_MS, v->refresh_ms);

        v->reload_posted = false;
        if (v->retry_ms == 0)
                loop_timer_arm(v->timer, MAX(due_ms - clock_mono_ms(), INT64_C(0)), 0);
}

/* Was the key set requested after this key was first missed? Under the lock. */
static bool is_known_missing(struct validator *v, const char id[TOKEN_TEXT_SIZE])
{
        struct missing_key *m;

        for (m = v->missing; m < v->missing + MIN(v->n_missing, (size_t)MISSING_KEYS_MAX); m++)
                if (strcmp(m->id, id) == 0)
                        return m->since_us < v->requested_us;
        m = &v->missing[v->n_missing++ % MISSING_KEYS_MAX];
        memcpy(m->id, id, sizeof(m->id));
        m->since_us = clock_mono_us();
        return false;
}

int validator_check(struct validator *v, struct wire_bytes message, struct token_verdict *verdict)
{
        struct wire_str authzid, token;
        int r;

        /* A first login has this limit already. Re-authentication must not hold the lock for longer. */
        if (message.len > MESSAGE_MAX_BYTES ||
            token_unwrap(wire_bytes_as_str(message), &authzid, &token) < 0) {
                *verdict = (struct token_verdict){
                        .problem = "the OAUTHBEARER message is malformed or exceeds 16 KiB"};
                return -EACCES;
        }
        pthread_mutex_lock(&v->lock);
        r = token_verify(v->keys, &v->rules, token, clock_real_ms(), verdict);
        if (r == -ENOKEY) {
                /* Clients treat a rejection as final, so it needs proof that this is no key rotation. */
                r = is_known_missing(v, verdict->key_id) ? -EACCES : -EAGAIN;
                if (!atomic_exchange(&v->reload_posted, true))
                        loop_post_task(v->loop, &v->reload_task);
        }
        pthread_mutex_unlock(&v->lock);
        if (r == -EAGAIN)
                verdict->problem =
                        "the token's key is new; closing the connection while the key set is reloaded";
        /* Kafka has no way to act for another user. */
        if (r == 0 && authzid.len > 0 && !wire_str_equal(authzid, verdict->user)) {
                verdict->problem = "the authorization ID is not the token's user; leave it empty";
                return -EACCES;
        }
        return r;
}

static int read_durations(struct validator *v, const struct bearer_settings *s, struct reason *why)
{
        const struct {
                const char *key, *text;
                int64_t unit_ms, min_ms, *member;
        } rows[] = {
                {"clock.skew.seconds", s->skew_s, 1000, 0, &v->rules.skew_ms},
                {"jwks.endpoint.refresh.ms", s->refresh_ms, 1, 1, &v->refresh_ms},
                {"jwks.endpoint.retry.backoff.ms", s->backoff_ms, 1, 1, &v->backoff_ms},
                {"jwks.endpoint.retry.backoff.max.ms", s->backoff_max_ms, 1, 1, &v->backoff_max_ms},
        };

        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                if (parse_duration_ms(rows[i].text, rows[i].unit_ms, rows[i].member) < 0 ||
                    *rows[i].member < rows[i].min_ms || *rows[i].member > INT32_MAX)
                        return reason_set(why, PREFIX "%s must be a duration from %d ms to 24 days",
                                          rows[i].key, (int)rows[i].min_ms);
        if (without_file_scheme(v->url) != v->url)
                v->refresh_ms = MIN(v->refresh_ms, FILE_INTERVAL_MS);
        return 0;
}

static int start_thread(struct validator *v)
{
        int r = loop_new("oauth-keys", &v->loop);

        if (r == 0)
                r = loop_add_timer(v->loop, on_timer, v, &v->timer);
        if (r < 0)
                return r;
        loop_timer_arm(v->timer, v->refresh_ms, 0);
        r = loop_thread_start(v->loop);
        v->started = r == 0;
        return r;
}

int validator_new(const char *listener, const struct security_settings *s, struct validator **ret,
                  struct reason *why)
{
        cleanup_with(validator_freep) struct validator *v = malloc(sizeof(*v));

        if (!v)
                return reason_set(why, "out of memory");
        *v = (struct validator){.listener = listener,
                                .url = s->bearer.jwks_url,
                                .rules = {s->bearer.issuer, s->bearer.audiences, s->bearer.user_claim, 0},
                                .reload_task = {.fn = reload_soon, .userdata = v},
                                .lock = PTHREAD_MUTEX_INITIALIZER};
        /* Without a key set Kafka accepts unsigned tokens, which anyone can write. */
        if (!oauth_is_http(v->url) && without_file_scheme(v->url) == v->url)
                return reason_set(why, "OAUTHBEARER needs " PREFIX
                                       "jwks.endpoint.url, starting with https://, http:// or file:");
        /* A provider may sign for many tenants with the same keys, and they choose their own audiences. */
        if (!is_set(s->bearer.issuer))
                return reason_set(why, "OAUTHBEARER needs " PREFIX
                                       "expected.issuer: set it to the iss claim of your tokens, or the "
                                       "provider's other tenants could log in");
        if (read_durations(v, &s->bearer, why) < 0 ||
            oauth_settings_of_listener(s, &v->strings, &v->provider, why) < 0)
                return -EINVAL;
        /* A broker that led partitions without keys would lock their clients out, and a roll would continue.
         */
        if (load(v, why) < 0)
                return -EINVAL;
        metrics_register(&load_failures);
        if (start_thread(v) < 0)
                return reason_set(why, "cannot start a thread");
        *ret = TAKE_PTR(v);
        return 0;
}

struct validator *validator_free(struct validator *v)
{
        if (!v)
                return NULL;
        v->stopping = true;
        if (v->started) {
                loop_stop(v->loop);
                loop_thread_join(v->loop);
        }
        loop_free(v->loop);
        key_set_free(v->keys);
        arena_done(&v->strings);
        free(v);
        return NULL;
}
