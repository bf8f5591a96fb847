/* SASL/OAUTHBEARER (RFC 7628), with a token from a command, a file or the client credentials grant. */
#pragma once

#include "client/sasl_login.h"

/* NULL or "" is unset. The first of `command`, `token`, `token_file` and `url` that is set is the source. */
struct oauth_settings {
        char *command, *token, *token_file, *url;
        char *client_id, *client_secret, *scope, *audience, *urlencode;
        struct tls_settings trust; /* for `url` */
        char *extensions;          /* NAME=VALUE,... */
        const char *jaas;          /* for its options extension_NAME */
};

/* The strings must outlive the login. It fetches no token. One thread at a time. -EINVAL with a reason. */
int sasl_oauth_new(const struct oauth_settings *s, struct sasl_login **ret, struct reason *why) must_check;
