/* Judges a peer's certificate as Java's trust manager does. Where it is stricter, its message says so. Any
 * thread. */
#pragma once

#include <gnutls/gnutls.h>
#include <stdbool.h>

/* NULL if the certificate is acceptable, else a literal that continues "the certificate ...". @host NULL: any
 * name is accepted. */
const char *peer_certificate_problem(gnutls_session_t s, gnutls_certificate_credentials_t trust,
                                     bool is_client, const char *host);
/* Whether such a result is an expiry for which Java rejects the certificate too. */
bool peer_problem_is_expiry(const char *problem);
/* Whether the certificate in @own is in its trust list, or has a valid chain to a CA there. */
bool own_certificate_is_trusted(gnutls_certificate_credentials_t own);
