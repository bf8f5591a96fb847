/* Reads key stores and trust stores in JKS, PKCS#12 or PEM format. Any thread. -EINVAL with a reason. */
#pragma once

#include "base/buf.h"
#include "transport/tls.h"

/* Returns 0 if no certificate is configured, else 1. */
int stores_load_identity(const struct tls_settings *s, gnutls_certificate_credentials_t to,
                         struct reason *why) must_check;
/* Returns the number of CAs, 0 if no trust store is configured. */
int stores_load_trust(const struct tls_settings *s, gnutls_certificate_credentials_t to, struct reason *why)
        must_check;
/* Appends the CAs in PEM, for libcurl; nothing if no trust store is configured. */
int stores_export_trust(const struct tls_settings *s, struct buf *out, struct reason *why) must_check;
/* A number that changes with any file of @s, including those in a directory of CA certificates. */
uint64_t stores_stamp(const struct tls_settings *s);
