#include "cli/credentials/authority.h"

#include <arpa/inet.h>
#include <gnutls/crypto.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"

#define DAY_S              (24 * 3600)
#define AUTHORITY_LIFE_S   (3650 * DAY_S)
#define CERTIFICATE_LIFE_S (365 * DAY_S)
#define RENEWAL_S          (60 * DAY_S)
#define CLOCK_SKEW_S       3600
#define PEM_MAX_BYTES      (1024 * 1024)
#define COMMON_NAME_MAX    64

/* ZooKeeper trusts only one certificate per subject (ZOOKEEPER-4992), so each CA has a name of its own. The
 * name precedes the key in its file, because a certificate that is created again must keep it. A key without
 * one has the plain name. */
#define AUTHORITY_NAME "Stepdown cluster CA"

static void certificate_freep(gnutls_x509_crt_t *c)
{
        gnutls_x509_crt_deinit(*c);
}

static void key_freep(gnutls_x509_privkey_t *k)
{
        gnutls_x509_privkey_deinit(*k);
}

/* --- files --- */

/* 1 if it has read the file, 0 if there is none. */
static int read_pem(const char *path, struct buf *content, struct reason *why)
{
        int r = fs_read_file(path, PEM_MAX_BYTES, content);

        return r == 0 ? 1 : r == -ENOENT ? 0 : reason_set(why, "cannot read %s: %s", path, strerror(-r));
}

static int imported(int r, const char *path, struct reason *why)
{
        return r < 0 ? reason_set(why, "%s is not in unencrypted PEM format; restore it (%s)", path,
                                  gnutls_strerror(r))
                     : 1;
}

static int load_certificate(const char *path, gnutls_x509_crt_t *ret, struct reason *why)
{
        cleanup_with(buf_donep) struct buf pem = {0};
        int r = read_pem(path, &pem, why);
        const gnutls_datum_t text = {pem.data, (unsigned)pem.len};

        return r <= 0 ? r
                      : imported(gnutls_x509_crt_init(ret)
                                         ?: gnutls_x509_crt_import(*ret, &text, GNUTLS_X509_FMT_PEM),
                                 path, why);
}

static int load_key(const char *path, gnutls_x509_privkey_t *ret, struct reason *why)
{
        cleanup_with(buf_donep) struct buf pem = {0};
        int r = read_pem(path, &pem, why);
        const gnutls_datum_t text = {pem.data, (unsigned)pem.len};

        return r <= 0 ? r
                      : imported(gnutls_x509_privkey_init(ret)
                                         ?: gnutls_x509_privkey_import(*ret, &text, GNUTLS_X509_FMT_PEM),
                                 path, why);
}

/* @r is the result of making @pem, which this frees. */
static int store(int r, gnutls_datum_t pem, const char *path, bool is_secret, struct reason *why)
{
        if (r < 0)
                return reason_set(why, "cannot create %s: %s", path, gnutls_strerror(r));
        r = (is_secret ? fs_write_private : fs_write_atomic)(path, pem.data, pem.size);
        gnutls_free(pem.data);
        return r < 0 ? reason_set(why, "cannot write %s: %s", path, strerror(-r)) : 1;
}

/* Returns GnuTLS's error codes. */
static int prepend_name(gnutls_x509_privkey_t key, gnutls_datum_t *pem)
{
        unsigned char id[64];
        size_t size = sizeof(AUTHORITY_NAME " 0123456789ab\n") + pem->size;
        int r = gnutls_x509_privkey_get_key_id(key, 0, id, &(size_t){sizeof(id)});
        char *text = r == 0 ? gnutls_malloc(size) : NULL;

        if (text)
                size = (size_t)snprintf(text, size, AUTHORITY_NAME " %02x%02x%02x%02x%02x%02x\n%.*s", id[0],
                                        id[1], id[2], id[3], id[4], id[5], (int)pem->size, pem->data);
        gnutls_free(pem->data);
        *pem = (gnutls_datum_t){(unsigned char *)text, (unsigned)size};
        return text ? 0 : r ?: GNUTLS_E_MEMORY_ERROR;
}

static int read_name(const char *key_path, char name[COMMON_NAME_MAX + 1], struct reason *why)
{
        cleanup_with(buf_donep) struct buf pem = {0};
        int r = read_pem(key_path, &pem, why);
        const char *text = r > 0 ? buf_cstr(&pem) : NULL;

        if (!text)
                return r < 0 ? r : reason_set(why, "cannot read %s", key_path);
        if (strncmp(text, AUTHORITY_NAME, strlen(AUTHORITY_NAME)) != 0)
                text = AUTHORITY_NAME;
        (void)snprintf(name, COMMON_NAME_MAX + 1, "%.*s",
                       (int)MIN(strcspn(text, "\r\n"), (size_t)COMMON_NAME_MAX), text);
        return 0;
}

static int provide_key(const char *path, bool is_authority, gnutls_x509_privkey_t *ret, struct reason *why)
{
        gnutls_datum_t pem = {0};
        int r = load_key(path, ret, why);

        if (r != 0)
                return r;
        r = gnutls_x509_privkey_init(ret);
        r = r
                    ?: gnutls_x509_privkey_generate(*ret, GNUTLS_PK_ECDSA,
                                                    GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1), 0);
        /* Java, and so ZooKeeper, reads only PKCS #8. */
        r = r ?: gnutls_x509_privkey_export2_pkcs8(*ret, GNUTLS_X509_FMT_PEM, NULL, GNUTLS_PKCS_PLAIN, &pem);
        if (r == 0 && is_authority)
                r = prepend_name(*ret, &pem);
        return store(r, pem, path, true, why);
}

/* --- contents; these return GnuTLS's error codes --- */

static int begin_certificate(gnutls_x509_privkey_t key, const char *name, time_t expiry,
                             gnutls_x509_crt_t *ret)
{
        unsigned char serial[16] = {1}, id[64]; /* a serial number must be positive */
        size_t id_len = sizeof(id);
        int r = gnutls_x509_crt_init(ret);

        r = r ?: gnutls_rnd(GNUTLS_RND_NONCE, serial + 1, sizeof(serial) - 1);
        r = r ?: gnutls_x509_crt_set_serial(*ret, serial, sizeof(serial));
        r = r ?: gnutls_x509_crt_set_version(*ret, 3);
        r = r ?: gnutls_x509_crt_set_key(*ret, key);
        r = r ?: gnutls_x509_crt_get_key_id(*ret, 0, id, &id_len);
        r = r ?: gnutls_x509_crt_set_subject_key_id(*ret, id, id_len);
        r = r
                    ?: gnutls_x509_crt_set_dn_by_oid(*ret, GNUTLS_OID_X520_COMMON_NAME, 0, name,
                                                     (unsigned)strnlen(name, COMMON_NAME_MAX));
        r = r ?: gnutls_x509_crt_set_activation_time(*ret, time(NULL) - CLOCK_SKEW_S);
        return r ?: gnutls_x509_crt_set_expiration_time(*ret, expiry);
}

static int sign(gnutls_x509_crt_t c, gnutls_x509_crt_t issuer, gnutls_x509_privkey_t key, gnutls_datum_t *ret)
{
        unsigned char id[64];
        size_t id_len = sizeof(id);
        int r = 0;

        if (gnutls_x509_crt_get_subject_key_id(issuer, id, &id_len, NULL) == 0)
                r = gnutls_x509_crt_set_authority_key_id(c, id, id_len);
        r = r ?: gnutls_x509_crt_sign2(c, issuer, key, GNUTLS_DIG_SHA256, 0);
        return r ?: gnutls_x509_crt_export2(c, GNUTLS_X509_FMT_PEM, ret);
}

static int add_name(gnutls_x509_crt_t c, const char *name)
{
        struct in6_addr address;
        unsigned len = inet_pton(AF_INET, name, &address) > 0    ? 4
                       : inet_pton(AF_INET6, name, &address) > 0 ? 16
                                                                 : 0;

        if (len > 0)
                return gnutls_x509_crt_set_subject_alt_name(c, GNUTLS_SAN_IPADDRESS, &address, len,
                                                            GNUTLS_FSAN_APPEND);
        return gnutls_x509_crt_set_subject_alt_name(c, GNUTLS_SAN_DNSNAME, name, (unsigned)strlen(name),
                                                    GNUTLS_FSAN_APPEND);
}

/* Clients may depend on a name that only an earlier run was given. @previous may be NULL. */
static int add_names(gnutls_x509_crt_t c, gnutls_x509_crt_t previous, char *const *names)
{
        gnutls_datum_t kept = {0};
        int r = 0;

        if (previous &&
            gnutls_x509_crt_get_extension_by_oid2(previous, GNUTLS_X509EXT_OID_SAN, 0, &kept, NULL) == 0)
                r = gnutls_x509_crt_set_extension_by_oid(c, GNUTLS_X509EXT_OID_SAN, kept.data, kept.size, 0);
        for (; r == 0 && *names; names++)
                if (!kept.data || !gnutls_x509_crt_check_hostname(previous, *names))
                        r = add_name(c, *names);
        gnutls_free(kept.data);
        return r;
}

/* --- decisions --- */

static bool is_pair(gnutls_x509_crt_t c, gnutls_x509_privkey_t key)
{
        unsigned char a[64] = {0}, b[64] = {0};

        return gnutls_x509_crt_get_key_id(c, 0, a, &(size_t){sizeof(a)}) == 0 &&
               gnutls_x509_privkey_get_key_id(key, 0, b, &(size_t){sizeof(b)}) == 0 &&
               memcmp(a, b, sizeof(a)) == 0;
}

static bool expires_soon(gnutls_x509_crt_t c)
{
        return gnutls_x509_crt_get_expiration_time(c) < time(NULL) + RENEWAL_S;
}

static bool is_current(gnutls_x509_crt_t c, gnutls_x509_privkey_t key, char *const *names)
{
        for (; *names; names++)
                if (!gnutls_x509_crt_check_hostname(c, *names))
                        return false;
        return is_pair(c, key) && !expires_soon(c);
}

static int issue(const struct authority *ca, const char *path, gnutls_x509_privkey_t key,
                 gnutls_x509_crt_t previous, char *const *names, struct reason *why)
{
        const time_t life_s = ca->is_long_lived ? AUTHORITY_LIFE_S : CERTIFICATE_LIFE_S;
        const time_t expiry = MIN(time(NULL) + life_s, gnutls_x509_crt_get_expiration_time(ca->certificate));
        cleanup_with(key_freep) gnutls_x509_privkey_t signer = NULL;
        cleanup_with(certificate_freep) gnutls_x509_crt_t c = NULL;
        gnutls_datum_t pem = {0};
        int r = load_key(ca->key_path, &signer, why);

        if (r < 0)
                return r;
        if (r == 0 || !is_pair(ca->certificate, signer))
                return reason_set(why, "issuing %s needs the key of %s; restore it as %s", path,
                                  ca->certificate_path, ca->key_path);
        if (expires_soon(ca->certificate))
                return reason_set(
                        why, "the CA expires within 60 days; delete only %s to extend it with the same key",
                        ca->certificate_path);
        r = begin_certificate(key, names[0], expiry, &c);
        r = r ?: gnutls_x509_crt_set_basic_constraints(c, false, -1);
        r = r ?: gnutls_x509_crt_set_key_usage(c, GNUTLS_KEY_DIGITAL_SIGNATURE);
        r = r ?: gnutls_x509_crt_set_key_purpose_oid(c, GNUTLS_KP_TLS_WWW_SERVER, false);
        r = r ?: gnutls_x509_crt_set_key_purpose_oid(c, GNUTLS_KP_TLS_WWW_CLIENT, false);
        r = r ?: add_names(c, previous, names);
        r = r ?: sign(c, ca->certificate, signer, &pem);
        return store(r, pem, path, false, why);
}

int authority_provide(const struct authority *ca, const char *dir, char *const *names, struct reason *why)
{
        cleanup_with(certificate_freep) gnutls_x509_crt_t previous = NULL;
        cleanup_with(key_freep) gnutls_x509_privkey_t key = NULL;
        char path[PATH_MAX], key_path[PATH_MAX];

        (void)snprintf(path, sizeof(path), "%s/tls.crt", dir);
        (void)snprintf(key_path, sizeof(key_path), "%s/tls.key", dir);
        if (load_certificate(path, &previous, why) < 0 || provide_key(key_path, false, &key, why) < 0)
                return -EINVAL;
        /* A running cluster may trust only the other CA. */
        if (previous && !gnutls_x509_crt_check_issuer(previous, ca->certificate))
                return reason_set(why,
                                  "%s is from another CA than %s; restore that CA, or delete the certificate",
                                  path, ca->certificate_path);
        return previous && is_current(previous, key, names) ? 0 : issue(ca, path, key, previous, names, why);
}

/* While a CA is being replaced, the file holds two certificates, and the key says which of them issues. */
static void choose_from_bundle(struct authority *ca)
{
        cleanup_with(key_freep) gnutls_x509_privkey_t key = NULL;
        cleanup_with(buf_donep) struct buf pem = {0};
        gnutls_x509_crt_t *all = NULL;
        struct reason ignored; /* issue() reports a key that is missing or wrong */
        unsigned n = 0;

        if (load_key(ca->key_path, &key, &ignored) <= 0 ||
            read_pem(ca->certificate_path, &pem, &ignored) <= 0 ||
            gnutls_x509_crt_list_import2(&all, &n, &(gnutls_datum_t){pem.data, (unsigned)pem.len},
                                         GNUTLS_X509_FMT_PEM, 0) < 0)
                return;
        for (unsigned i = 0; i < n; i++) {
                if (!is_pair(ca->certificate, key) && is_pair(all[i], key)) {
                        gnutls_x509_crt_deinit(ca->certificate);
                        ca->certificate = TAKE_PTR(all[i]);
                }
                gnutls_x509_crt_deinit(all[i]);
        }
        gnutls_free(all);
}

int authority_open(struct authority *ca, struct reason *why)
{
        cleanup_with(certificate_freep) gnutls_x509_crt_t c = NULL;
        cleanup_with(key_freep) gnutls_x509_privkey_t key = NULL;
        gnutls_datum_t pem = {0};
        char name[COMMON_NAME_MAX + 1];
        int r = load_certificate(ca->certificate_path, &ca->certificate, why);

        if (r > 0)
                choose_from_bundle(ca);
        if (r != 0)
                return MIN(r, 0);
        /* With an existing key, the new certificate is that of the same CA. */
        if (provide_key(ca->key_path, true, &key, why) < 0 || read_name(ca->key_path, name, why) < 0)
                return -EINVAL;
        r = begin_certificate(key, name, time(NULL) + AUTHORITY_LIFE_S, &c);
        r = r ?: gnutls_x509_crt_set_basic_constraints(c, true, 0);
        r = r ?: gnutls_x509_crt_set_key_usage(c, GNUTLS_KEY_KEY_CERT_SIGN | GNUTLS_KEY_CRL_SIGN);
        r = r ?: sign(c, c, key, &pem);
        r = store(r, pem, ca->certificate_path, false, why);
        return r < 0 ? r : load_certificate(ca->certificate_path, &ca->certificate, why);
}

void authority_done(struct authority *ca)
{
        gnutls_x509_crt_deinit(TAKE_PTR(ca->certificate));
}

uint32_t authority_id(const struct authority *ca)
{
        uint32_t id[16] = {0};

        (void)gnutls_x509_crt_get_key_id(ca->certificate, 0, (unsigned char *)id, &(size_t){sizeof(id)});
        return ntohl(id[0]);
}
