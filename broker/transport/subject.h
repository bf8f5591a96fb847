/* The subject of a certificate as text. ACLs compare it byte by byte, so it must be spelled exactly as Kafka
 * spells it: the RFC 2253 form of Java's X500Principal.getName(). Any thread. */
#pragma once

#include <gnutls/gnutls.h>

#include "base/buf.h"

struct tls_subject {
        char *name; /* "" for a certificate that has only alternative names */
        /* GnuTLS's spelling, which stored ACLs of format version 2 use; NULL if it is the same. */
        char *legacy_name;
};

/* Appends the text of @der, an encoded X.501 Name. The text contains no NUL. -EBADMSG, -ENOMEM. */
int subject_format(const uint8_t *der, size_t len, struct buf *out) must_check;
/* @s is zeroed before and needs subject_done() either way. -EBADMSG, -ENOMEM. */
int subject_read(const gnutls_datum_t *certificate_der, struct tls_subject *s) must_check;
void subject_done(struct tls_subject *s);
