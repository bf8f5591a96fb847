/* What a listener proves itself by, and what it asks of clients: certificate, key, CAs of clients, token.
 *
 * One generation of it, read whole from its files or not at all. Any thread, but only the server's
 * uses the token. GnuTLS inside, as libmicrohttpd's TLS is GnuTLS. Internal to http/. */
#pragma once

#include <gnutls/abstract.h>

#include "http/http_server.h"

struct http_secrets;

/* -errno and a sentence naming the file. */
int http_secrets_load(const struct http_files *files, struct http_secrets **ret, char **ret_error) must_check;
struct http_secrets *http_secrets_free(struct http_secrets *s); /* wipes what is secret */
DEFINE_FREEP(struct http_secrets, http_secrets_free)

int64_t http_secrets_expiry_s(const struct http_secrets *s); /* the earliest of its chain, since 1970 */
/* -EINVAL with a sentence if clients that accept @old would reject @fresh. @host may be NULL. */
int http_secrets_check_renewal(const struct http_secrets *old, const struct http_secrets *fresh,
                               const char *host, char **ret_error) must_check;
/* For GnuTLS' certificate callback; the pointers live as long as @s. */
int http_secrets_present(const struct http_secrets *s, gnutls_session_t session, gnutls_pcert_st **ret_chain,
                         unsigned *ret_n, gnutls_privkey_t *ret_key);
/* Reads the token's file again. If that has no valid token, as while it is written, the previous one stays.
 */
void http_secrets_renew_token(struct http_secrets *s, const struct http_files *files);
/* Is there a token, or a CA of clients? */
bool http_secrets_ask_for_credentials(const struct http_secrets *s);
/* Has this client valid credentials? @authorization: its header, or NULL; @session: NULL without TLS. */
bool http_secrets_allow(const struct http_secrets *s, const char *authorization, gnutls_session_t session);
/* Is a bearer token asked for (RFC 6750)? */
bool http_secrets_has_token(const struct http_secrets *s);
