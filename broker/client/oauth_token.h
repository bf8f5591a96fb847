/* Gets an access token from its source, and keys from an identity provider. Any thread; it may block for 30
 * s. -EINVAL with a reason, which never contains a token or a secret. */
#pragma once

#include "base/arena.h"
#include "base/buf.h"
#include "client/sasl_oauth.h"

struct oauth_token {
        char *text;          /* the caller frees it */
        int64_t lifetime_ms; /* from now; 0 if it is unknown or has passed */
};

struct oauth_failure {
        struct reason why;
        bool transient;         /* the endpoint is unreachable or overloaded */
        int64_t retry_after_ms; /* from its Retry-After header; 0 without one */
};

bool oauth_is_http(const char *url);
/* How a broker reaches its identity provider, from the listener's JAAS options. The strings live in @a and
 * @s. */
int oauth_settings_of_listener(const struct security_settings *s, struct arena *a, struct oauth_settings *ret,
                               struct reason *why) must_check;
/* Reads a provider's document from an HTTP or file: URL, up to the ceiling of @out. Setting *@cancelled ends
 * a request within about a second. The first call must not be concurrent with another use of libcurl. */
int oauth_download(const char *url, const struct tls_settings *trust, _Atomic bool *cancelled,
                   struct buf *out, struct reason *why) must_check;

/* Checks the settings and initializes libcurl. One thread at a time. */
int oauth_token_prepare(const struct oauth_settings *s, struct reason *why) must_check;
/* Whether the token is in a file or in the settings. It then gets no lifetime, because it is cheap to read
 * again. */
bool oauth_token_is_local(const struct oauth_settings *s);
/* One attempt. */
int oauth_token_fetch(const struct oauth_settings *s, struct oauth_token *ret, struct oauth_failure *failure)
        must_check;
/* @text is a bare token, or a token response (RFC 6749, section 5.1). The lifetime is the shorter of its
 * expires_in and a JWT's exp. The token is not verified, which is the broker's job. */
int oauth_token_parse(const char *text, int64_t now_real_ms, struct oauth_token *ret, struct reason *why)
        must_check;
