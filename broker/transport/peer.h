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
/* Whether @c itself is in the trust list. */
bool certificate_is_pinned(gnutls_x509_crt_t c, gnutls_certificate_credentials_t trust);
/* Whether @c has the extended key usage with the OID @purpose. One without that extension has them all. */
bool certificate_has_purpose(gnutls_x509_crt_t c, const char *purpose);
