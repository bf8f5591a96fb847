#include "transport/peer.h"

#include <gnutls/x509.h>
#include <string.h>
#include <time.h>

#include "base/util.h"

static const char leaf_has_expired[] = "has expired; renew it";
static const char issuer_has_expired[] = "depends on a CA certificate that has expired; renew that one";

bool peer_problem_is_expiry(const char *problem)
{
        return problem == leaf_has_expired || problem == issuer_has_expired;
}

static void certificate_freep(gnutls_x509_crt_t *c)
{
        gnutls_x509_crt_deinit(*c);
}

bool certificate_has_purpose(gnutls_x509_crt_t c, const char *purpose)
{
        for (unsigned i = 0;; i++) {
                char oid[256];
                int r = gnutls_x509_crt_get_key_purpose_oid(c, i, oid, &(size_t){sizeof(oid)}, NULL);

                if (r < 0)
                        return i == 0 && r == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE;
                if (strcmp(oid, purpose) == 0 || strcmp(oid, GNUTLS_KP_ANY) == 0)
                        return true;
        }
}

bool certificate_is_pinned(gnutls_x509_crt_t c, gnutls_certificate_credentials_t trust)
{
        gnutls_x509_trust_list_iter_t iterator = NULL;
        gnutls_x509_trust_list_t list;
        gnutls_x509_crt_t trusted;
        bool found = false;

        gnutls_certificate_get_trust_list(trust, &list);
        while (!found && gnutls_x509_trust_list_iter_get_ca(list, &iterator, &trusted) == 0) {
                found = gnutls_x509_crt_equals(c, trusted);
                gnutls_x509_crt_deinit(trusted);
        }
        gnutls_x509_trust_list_iter_deinit(iterator);
        return found;
}

static const char *chain_problem(gnutls_session_t s, gnutls_x509_crt_t leaf, bool is_client)
{
        gnutls_typed_vdata_st purpose = {GNUTLS_DT_KEY_PURPOSE_OID, (unsigned char *)GNUTLS_KP_TLS_WWW_CLIENT,
                                         0};
        unsigned status;

        /* Given a purpose, GnuTLS requires it of the intermediate CAs too. */
        if (gnutls_certificate_verify_peers(s, &purpose, is_client ? 1 : 0, &status) < 0)
                return "has a chain that cannot be read";
        if (status & GNUTLS_CERT_SIGNER_NOT_FOUND)
                return "is not signed by a trusted CA; check ssl.truststore.location, where a private key's "
                       "chain does not count";
        if (!certificate_has_purpose(leaf, is_client ? GNUTLS_KP_TLS_WWW_CLIENT : GNUTLS_KP_TLS_WWW_SERVER))
                return is_client ? "lacks the extended key usage clientAuth"
                                 : "lacks the extended key usage serverAuth";
        if (status & GNUTLS_CERT_INSECURE_ALGORITHM)
                return "or its chain has an insecure signature or key, such as SHA-1, which Stepdown rejects "
                       "even where Java does not; reissue it with SHA-256";
        /* Like Java, the trust list ignores the dates of its own certificates, so this is an intermediate. */
        if (status & GNUTLS_CERT_EXPIRED)
                return issuer_has_expired;
        if (status & GNUTLS_CERT_NOT_ACTIVATED)
                return "depends on a CA certificate that is not valid yet; check the clocks";
        if (status & GNUTLS_CERT_PURPOSE_MISMATCH)
                return "is from a CA that lacks the extended key usage clientAuth, which Stepdown requires "
                       "although Java does not";
        if (status & (GNUTLS_CERT_SIGNER_NOT_CA | GNUTLS_CERT_SIGNER_CONSTRAINTS_FAILURE))
                return "is from an issuer whose constraints forbid it; unlike Java, Stepdown applies those "
                       "of a trusted root too";
        return status != 0 ? "has an invalid or insecure signature" : NULL;
}

const char *peer_certificate_problem(gnutls_session_t s, gnutls_certificate_credentials_t trust,
                                     bool is_client, const char *host)
{
        cleanup_with(certificate_freep) gnutls_x509_crt_t leaf = NULL;
        unsigned n = 0;
        const gnutls_datum_t *chain = gnutls_certificate_get_peers(s, &n);
        const char *problem;

        if (!chain || n == 0 || gnutls_x509_crt_init(&leaf) < 0 ||
            gnutls_x509_crt_import(leaf, chain, GNUTLS_X509_FMT_DER) < 0)
                return "cannot be read";
        if (gnutls_x509_crt_get_expiration_time(leaf) < time(NULL)) {
                bool java_may_accept =
                        certificate_is_pinned(leaf, trust) || gnutls_x509_crt_check_issuer(leaf, leaf);

                return java_may_accept ? "has expired; renew it (unlike Java, Stepdown checks this even if "
                                         "it is in the trust store)"
                                       : leaf_has_expired;
        }
        if (gnutls_x509_crt_get_activation_time(leaf) > time(NULL))
                return "is not valid yet; check the clocks";
        /* The operator trusts this very certificate, so its issuers and its purpose do not matter. */
        problem = chain_problem(s, leaf, is_client);
        if (problem && !certificate_is_pinned(leaf, trust))
                return problem;
        if (host && !gnutls_x509_crt_check_hostname(leaf, host))
                return "does not match the host name; add the advertised host to its subject alternative "
                       "names";
        return NULL;
}
