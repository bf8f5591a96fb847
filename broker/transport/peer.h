/* Judges a peer's certificate as Java's trust manager does. Where it is stricter, its message says so. Any
 * thread. */
#pragma once

#include <gnutls/gnutls.h>
#include <stdbool.h>

/* NULL if the certificate is acceptable, else a literal that continues "the certificate ...". @host NULL: any
 * name is accepted. */
const char *peer_certificate_problem(gnutls_session_t s, gnutls_certificate_credentials_t trust,
                                     bool is_client, const char *host);
/* The result for an expired certificate that Java rejects too. Compare the pointer. */
extern const char peer_has_expired[];
