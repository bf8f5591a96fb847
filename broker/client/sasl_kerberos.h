/* SASL/GSSAPI through Cyrus SASL and MIT Kerberos. */
#pragma once

#include "client/sasl_login.h"

/* The options of Java's Krb5LoginModule; NULL or "" is unset. */
struct kerberos_settings {
        char *service, *principal;
        char *keytab, *use_keytab;
        char *ticket_cache, *use_ticket_cache;
};

/* The strings must outlive the login. It contacts no KDC. One thread at a time. -EINVAL with a reason. */
int sasl_kerberos_new(const struct kerberos_settings *s, struct sasl_login **ret, struct reason *why)
        must_check;
