/* Reads PKCS#12 stores as Java writes them, for the two cases in which GnuTLS 3.7 cannot: it silently stops
 * at the 32nd element of a bag, and it rejects an elliptic-curve key without its public point. Any thread. */
#pragma once

#include "transport/der.h"

/* Receives a certificate, or with @is_key a decrypted key in PKCS#8. @der is valid only during the call. */
typedef int (*pkcs12_fn)(bool is_key, struct bytes der, void *userdata);

/* Calls @fn in the order of the file. Returns its first negative result, or -EBADMSG for a wrong password,
 * damage or an unknown cipher. */
int pkcs12_read(struct bytes store, const char *password, pkcs12_fn fn, void *userdata) must_check;
