/* Predicts why peers would reject this process's own certificate. Any thread. */
#pragma once

#include <gnutls/gnutls.h>

#include "base/reason.h"

enum certificate_fault {
        CERTIFICATE_UNTRUSTED = 1 << 0, /* by its own trust store, whatever the dates */
        CERTIFICATE_EXPIRED = 1 << 1,
        CERTIFICATE_EARLY = 1 << 2,
        CERTIFICATE_MISNAMED = 1 << 3,
        CERTIFICATE_NOT_FOR_SERVERS = 1 << 4,
        CERTIFICATE_NOT_FOR_CLIENTS = 1 << 5,
};

/* A set of enum certificate_fault. @host NULL: any name will do. A missing certificate is untrusted. */
unsigned own_certificate_faults(gnutls_certificate_credentials_t own, const char *host);
/* Those that a certificate shows without its chain: its dates and its names. */
unsigned own_certificate_leaf_faults(gnutls_x509_crt_t leaf, const char *host);

/* Returns 0 if there are no @faults. Otherwise describes one with its fix, and returns -EINVAL. */
int own_certificate_explain(unsigned faults, const char *host, struct reason *why) must_check;
/* The same for the faults that a renewal would add to those of the certificate in use. */
int own_certificate_check_renewal(unsigned known, unsigned fresh, const char *host, struct reason *why)
        must_check;
