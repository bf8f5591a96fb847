/* Reads PKCS#12 stores as Java writes them, where GnuTLS 3.7 cannot: it silently stops at the 32nd element of
 * a bag, rejects an elliptic-curve key without its public point and a store without a MAC, and does not show
 * which certificates are marked as trusted. Any thread. */
#pragma once

#include "transport/der.h"

enum pkcs12_kind {
        PKCS12_KEY,                 /* decrypted, in PKCS#8 */
        PKCS12_KEY_CERTIFICATE,     /* the first of a key's chain */
        PKCS12_TRUSTED_CERTIFICATE, /* keytool's trustedCertEntry */
        PKCS12_OTHER_CERTIFICATE,
};

/* @der is valid only during the call. */
typedef int (*pkcs12_fn)(enum pkcs12_kind kind, struct bytes der, void *userdata);

/* Calls @fn in the order of the file. Returns its first negative result, or -EBADMSG for a wrong password,
 * damage or an unknown cipher. */
int pkcs12_read(struct bytes store, const char *password, pkcs12_fn fn, void *userdata) must_check;
