/* A certificate authority in two PEM files, and the certificates that it issues. Main thread.
 *
 * Every file is replaced atomically, and no key is ever replaced, so an interrupted run can be repeated. The
 * functions return 1 if they have written a certificate, 0 if not, or -EINVAL with a reason. */
#pragma once

#include <gnutls/x509.h>

#include "base/reason.h"

struct authority {
        const char *certificate_path, *key_path; /* the caller sets these */
        bool is_long_lived; /* its certificates last as long as it does, instead of a year */
        gnutls_x509_crt_t certificate;
};

/* Loads the certificate, or creates it if it is missing. Only issuing needs the key of an existing one. */
int authority_open(struct authority *ca, struct reason *why) must_check;
void authority_done(struct authority *ca);
/* A short fingerprint of its key, which an extension of the certificate keeps. */
uint32_t authority_id(const struct authority *ca);

/* Ensures that @dir has a tls.key, and a tls.crt that covers the DNS names and addresses in the
 * NULL-terminated @names, for servers and clients. A renewal keeps the previous certificate's names. */
int authority_provide(const struct authority *ca, const char *dir, char *const *names, struct reason *why)
        must_check;
