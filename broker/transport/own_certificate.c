#include "transport/own_certificate.h"

#include <gnutls/x509.h>
#include <time.h>

#include "transport/peer.h"

static unsigned verify(gnutls_certificate_credentials_t own, gnutls_x509_crt_t *chain, unsigned n,
                       unsigned flags)
{
        gnutls_x509_trust_list_t list;
        unsigned status;

        if (certificate_is_pinned(chain[0], own))
                return 0;
        gnutls_certificate_get_trust_list(own, &list);
        return gnutls_x509_trust_list_verify_crt(list, chain, n, flags, &status, NULL) < 0
                       ? GNUTLS_CERT_INVALID
                       : status;
}

unsigned own_certificate_leaf_faults(gnutls_x509_crt_t leaf, const char *host)
{
        return (gnutls_x509_crt_get_expiration_time(leaf) < time(NULL) ? CERTIFICATE_EXPIRED : 0) |
               (gnutls_x509_crt_get_activation_time(leaf) > time(NULL) ? CERTIFICATE_EARLY : 0) |
               (host && !gnutls_x509_crt_check_hostname(leaf, host) ? CERTIFICATE_MISNAMED : 0);
}

unsigned own_certificate_faults(gnutls_certificate_credentials_t own, const char *host)
{
        gnutls_x509_crt_t *chain;
        unsigned n, status, faults = 0;

        if (gnutls_certificate_get_x509_crt(own, 0, &chain, &n) < 0)
                return CERTIFICATE_UNTRUSTED;
        status = verify(own, chain, n, GNUTLS_VERIFY_DISABLE_TRUSTED_TIME_CHECKS);
        if (verify(own, chain, n, GNUTLS_VERIFY_DISABLE_TIME_CHECKS) != 0)
                faults |= CERTIFICATE_UNTRUSTED;
        if (status & GNUTLS_CERT_EXPIRED)
                faults |= CERTIFICATE_EXPIRED;
        if (status & GNUTLS_CERT_NOT_ACTIVATED)
                faults |= CERTIFICATE_EARLY;
        /* The dates of the leaf count even if it is pinned, or if its chain cannot be followed. */
        faults |= own_certificate_leaf_faults(chain[0], host);
        if (!certificate_is_pinned(chain[0], own)) { /* otherwise peers ignore its purposes */
                if (!certificate_has_purpose(chain[0], GNUTLS_KP_TLS_WWW_SERVER))
                        faults |= CERTIFICATE_NOT_FOR_SERVERS;
                if (!certificate_has_purpose(chain[0], GNUTLS_KP_TLS_WWW_CLIENT))
                        faults |= CERTIFICATE_NOT_FOR_CLIENTS;
        }
        for (unsigned i = 0; i < n; i++)
                gnutls_x509_crt_deinit(chain[i]);
        gnutls_free(chain);
        return faults;
}

int own_certificate_explain(unsigned faults, const char *host, struct reason *why)
{
        if (faults & CERTIFICATE_UNTRUSTED)
                return reason_set(
                        why, "the trust store does not accept this broker's certificate; add its CA there, "
                             "or reissue it if it is signed with SHA-1");
        if (faults & CERTIFICATE_MISNAMED)
                return reason_set(why,
                                  "the certificate lacks the advertised host %.256s; add that to its subject "
                                  "alternative names",
                                  host);
        if (faults & (CERTIFICATE_NOT_FOR_SERVERS | CERTIFICATE_NOT_FOR_CLIENTS))
                return reason_set(why,
                                  "the certificate lacks the extended key usage %s; reissue it with that",
                                  faults & CERTIFICATE_NOT_FOR_SERVERS ? "serverAuth" : "clientAuth");
        if (faults & CERTIFICATE_EXPIRED)
                return reason_set(why, "the certificate or its issuer has expired; renew it");
        if (faults & CERTIFICATE_EARLY)
                return reason_set(
                        why, "the certificate or its issuer is not valid yet; wait, or check the clocks");
        return 0;
}

int own_certificate_check_renewal(unsigned known, unsigned fresh, const char *host, struct reason *why)
{
        /* Nothing is worse than an expired certificate. Peers evidently tolerate the other known faults. */
        return known & CERTIFICATE_EXPIRED ? 0 : own_certificate_explain(fresh & ~known, host, why);
}
