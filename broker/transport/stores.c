#include "transport/stores.h"

#include <dirent.h>
#include <fnmatch.h>
#include <gnutls/pkcs12.h>
#include <gnutls/x509.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "transport/jks.h"
#include "transport/pkcs12.h"

#define STORE_MAX_BYTES (4 << 20)
#define GNUTLS_BAG_MAX  32

static gnutls_datum_t *datum(const struct buf *b, gnutls_datum_t *d)
{
        *d = (gnutls_datum_t){b->data, (unsigned)b->len};
        return d;
}
#define DATUM(b) datum((b), &(gnutls_datum_t){0})

static struct bytes bytes_of(const struct buf *b)
{
        return (struct bytes){b->data, b->len};
}

static bool is_pem(const struct buf *b)
{
        return b->data && memmem(b->data, b->len, "-----BEGIN", 10);
}

static int read_store(const char *path, const char *pem, struct buf *out, struct reason *why)
{
        int r = is_set(pem)    ? buf_append_str(out, pem)
                : is_set(path) ? fs_read_file(path, STORE_MAX_BYTES, out)
                               : 0;

        if (r < 0 || (is_set(path) && out->len == 0))
                return reason_set(why, "cannot read %.200s: %s", path,
                                  r < 0 ? strerror(-r) : "the file is empty");
        if (is_set(path) && out->len > 4 && memcmp(out->data, "\xce\xce\xce\xce", 4) == 0)
                return reason_set(why,
                                  "%.200s is a JCEKS file; convert it with: keytool -importkeystore "
                                  "-srckeystore '%.200s' -destkeystore store.p12 -deststoretype PKCS12",
                                  path, path);
        return 0;
}

static bool is_directory(const char *path)
{
        struct stat st;

        return is_set(path) && stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

/* The last pattern is that of `openssl rehash`. */
static int is_ca_file(const struct dirent *e)
{
        return fnmatch("*.crt", e->d_name, FNM_PERIOD) == 0 || fnmatch("*.pem", e->d_name, FNM_PERIOD) == 0 ||
               fnmatch("????????.[0-9]", e->d_name, FNM_PERIOD) == 0;
}

/* Stops at the first error of @fn, and returns it. */
static int for_each_ca_file(const char *directory, int (*fn)(const char *path, void *userdata),
                            void *userdata)
{
        cleanup_with(freep) struct dirent **entries = NULL;
        int n = scandir(directory, &entries, is_ca_file, alphasort);
        int r = n < 0 ? -errno : 0;
        char path[PATH_MAX];

        for (int i = 0; i < n; i++) {
                (void)snprintf(path, sizeof(path), "%s/%s", directory, entries[i]->d_name);
                if (r == 0)
                        r = fn(path, userdata);
                free(entries[i]);
        }
        return r;
}

static int append_ca_file(const char *path, void *out)
{
        cleanup_with(buf_donep) struct buf file = {0};
        int r = fs_read_file(path, STORE_MAX_BYTES, &file);

        /* The kubelet removes the link to a Secret's key after the key itself. */
        if (r == -ENOENT)
                return 0;
        if (r < 0 || !is_pem(&file))
                return r;
        return buf_append(out, file.data, file.len) ?: buf_append_str(out, "\n");
}

static int read_trust(const struct tls_settings *s, struct buf *out, struct reason *why)
{
        const char *path = s->truststore_location;
        int r;

        if (is_set(s->truststore_pem) || !is_directory(path))
                return read_store(path, s->truststore_pem, out, why);
        r = for_each_ca_file(path, append_ca_file, out);
        /* Empty output would mean the system's CAs. */
        if (r < 0 || out->len == 0)
                return reason_set(why, "cannot read the CA certificates in %.200s: %s", path,
                                  r < 0 ? strerror(-r) : "it has no PEM file named *.crt or *.pem");
        return 0;
}

static int stamp_file(const char *path, void *userdata)
{
        uint64_t *stamp = userdata;
        struct stat st;

        if (is_set(path) && stat(path, &st) == 0)
                *stamp = 31 * *stamp + st.st_ino + st.st_size + (uint64_t)st.st_ctim.tv_sec * 1000000000 +
                         st.st_ctim.tv_nsec;
        return 0;
}

uint64_t stores_stamp(const struct tls_settings *s)
{
        const char *paths[] = {s->keystore_location, s->certificate_location, s->key_location,
                               s->truststore_location};
        uint64_t stamp = 0;

        for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
                stamp_file(paths[i], &stamp);
        if (is_directory(s->truststore_location))
                (void)for_each_ca_file(s->truststore_location, stamp_file, &stamp); /* a load reports it */
        return stamp;
}

/* @setting: the password that -EKEYREJECTED refers to. */
static int explain_jks(int r, const char *path, const char *setting, struct reason *why)
{
        if (r == -EKEYREJECTED)
                return reason_set(why, "cannot open the JKS store %.200s; check %s", path, setting);
        return reason_set(why, "cannot read the JKS store %.200s: %s", path,
                          r == -EBADMSG ? "it is damaged; check it with keytool -list" : strerror(-r));
}

/* A key in PKCS#8 and its certificates. The functions on it return GnuTLS's error codes. */
struct key_chain {
        struct buf key;
        gnutls_x509_crt_t certificates[JKS_CHAIN_MAX];
        int n;
};

static void key_chain_done(struct key_chain *k)
{
        buf_done(&k->key);
        while (k->n > 0)
                gnutls_x509_crt_deinit(k->certificates[--k->n]);
}

/* Skips a certificate that did not sign the previous one. */
static int key_chain_extend(struct key_chain *k, struct bytes der)
{
        gnutls_x509_crt_t c = NULL;
        int r = gnutls_x509_crt_init(&c);

        if (r == 0)
                r = gnutls_x509_crt_import(c, BYTES_DATUM(der), GNUTLS_X509_FMT_DER);
        if (r == 0 && k->n < JKS_CHAIN_MAX &&
            (k->n == 0 || gnutls_x509_crt_check_issuer(k->certificates[k->n - 1], c)))
                k->certificates[k->n++] = TAKE_PTR(c);
        gnutls_x509_crt_deinit(c);
        return r;
}

/* Java stores an elliptic-curve key without its public point, so that is taken from the certificate. */
static int import_bare_ec_key(const struct key_chain *k, gnutls_x509_privkey_t key)
{
        struct bytes in = bytes_of(&k->key), skipped;
        gnutls_ecc_curve_t curve;
        gnutls_datum_t x, y;
        int r;

        if (!der_take(&in, DER_SEQUENCE, &in) || !der_take(&in, DER_INTEGER, &skipped) ||
            !der_take(&in, DER_SEQUENCE, &skipped) || !der_take(&in, DER_OCTETS, &in) ||
            !der_take(&in, DER_SEQUENCE, &in) || !der_take(&in, DER_INTEGER, &skipped) ||
            !der_take(&in, DER_OCTETS, &in))
                return GNUTLS_E_ASN1_DER_ERROR;
        r = gnutls_x509_crt_get_pk_ecc_raw(k->certificates[0], &curve, &x, &y);
        if (r < 0)
                return r;
        r = gnutls_x509_privkey_import_ecc_raw(key, curve, &x, &y, BYTES_DATUM(in));
        gnutls_free(x.data);
        gnutls_free(y.data);
        return r;
}

static int key_chain_install(struct key_chain *k, gnutls_certificate_credentials_t to)
{
        gnutls_x509_privkey_t key = NULL;
        int r = k->n > 0 && k->key.len > 0 ? gnutls_x509_privkey_init(&key)
                                           : GNUTLS_E_INSUFFICIENT_CREDENTIALS;

        if (r == 0 && gnutls_x509_crt_get_pk_algorithm(k->certificates[0], NULL) == GNUTLS_PK_ECDSA)
                r = import_bare_ec_key(k, key);
        else if (r == 0)
                r = gnutls_x509_privkey_import_pkcs8(key, DATUM(&k->key), GNUTLS_X509_FMT_DER, NULL,
                                                     GNUTLS_PKCS_PLAIN);
        if (r == 0)
                r = gnutls_certificate_set_x509_key(to, k->certificates, k->n, key);
        gnutls_x509_privkey_deinit(key);
        return r;
}

/* Java writes the first key's chain before any other certificate. */
static int collect_identity(enum pkcs12_kind kind, struct bytes der, void *userdata)
{
        struct key_chain *k = userdata;

        if (kind != PKCS12_KEY)
                return key_chain_extend(k, der);
        return k->key.len > 0 ? 0 : buf_append(&k->key, der.data, der.len);
}

static int identity_from_pkcs12(const struct buf *store, const char *password,
                                gnutls_certificate_credentials_t to)
{
        cleanup_with(key_chain_done) struct key_chain k = {0};
        int r = gnutls_certificate_set_x509_simple_pkcs12_mem(to, DATUM(store), GNUTLS_X509_FMT_DER,
                                                              password);

        if (r < 0 && r != GNUTLS_E_MAC_VERIFY_FAILED &&
            pkcs12_read(bytes_of(store), password, collect_identity, &k) == 0)
                return key_chain_install(&k, to);
        return r;
}

/* With several keys, GnuTLS chooses one that the peer accepts. Returns 1 if there is any. */
static int identity_from_jks(const struct tls_settings *s, const char *path, const struct buf *store,
                             gnutls_certificate_credentials_t to, struct reason *why)
{
        const char *store_password = is_set(s->keystore_password) ? s->keystore_password : NULL;
        const char *key_password = is_set(s->key_password) ? s->key_password : store_password;
        struct jks_reader reader;
        struct jks_entry e;
        int found = 0, r = jks_open(bytes_of(store), store_password, &reader);

        while (r >= 0 && (r = jks_next(&reader, &e)) > 0) {
                cleanup_with(key_chain_done) struct key_chain k = {0};

                if (e.protected_key.len == 0 || e.n_chain == 0)
                        continue;
                r = jks_decrypt_key(&e, key_password ? key_password : "", &k.key);
                if (r < 0)
                        return explain_jks(r, path, "ssl.key.password", why);
                for (size_t i = 0; r == 0 && i < e.n_chain; i++)
                        r = key_chain_extend(&k, e.chain[i]);
                if (r == 0)
                        r = key_chain_install(&k, to);
                if (r < 0)
                        return reason_set(why, "cannot load the certificate and key of %.200s: %s", path,
                                          gnutls_strerror(r));
                found = 1;
        }
        return r < 0 ? explain_jks(r, path, "ssl.keystore.password", why) : found;
}

int stores_load_identity(const struct tls_settings *s, gnutls_certificate_credentials_t to,
                         struct reason *why)
{
        const char *path = is_set(s->certificate_location) ? s->certificate_location : s->keystore_location;
        cleanup_with(buf_donep) struct buf chain = {0}, key = {0};
        int r;

        if (is_set(s->certificate_location) + is_set(s->keystore_location) + is_set(s->certificate_pem) > 1)
                return reason_set(why, "set only one of ssl.keystore.location, ssl.certificate.location and "
                                       "ssl.keystore.certificate.chain");
        if (read_store(path, s->certificate_pem, &chain, why) < 0 ||
            read_store(s->key_location, s->key_pem, &key, why) < 0)
                return -EINVAL;
        if (chain.len == 0)
                return 0;
        if (jks_detect(bytes_of(&chain)))
                return identity_from_jks(s, is_set(path) ? path : "", &chain, to, why);
        if (is_pem(&chain))
                r = gnutls_certificate_set_x509_key_mem2(
                        to, DATUM(&chain), DATUM(key.len > 0 ? &key : &chain), GNUTLS_X509_FMT_PEM,
                        is_set(s->key_password) ? s->key_password : NULL, 0);
        else
                r = identity_from_pkcs12(&chain, s->keystore_password ? s->keystore_password : "", to);
        if (r < 0)
                return reason_set(why, "cannot load the certificate and key of %.200s; check %s: %s",
                                  is_set(path) ? path : "ssl.keystore.certificate.chain",
                                  is_pem(&chain)
                                          ? "ssl.key.location and ssl.key.password"
                                          : "ssl.keystore.password, and that it is JKS, PKCS#12 or PEM",
                                  gnutls_strerror(r));
        return 1;
}

struct trust {
        gnutls_certificate_credentials_t to;
        int n;
};

static int collect_trust(enum pkcs12_kind kind, struct bytes der, void *userdata)
{
        struct trust *t = userdata;

        if (kind != PKCS12_KEY && der.len > 0)
                t->n += gnutls_certificate_set_x509_trust_mem(t->to, BYTES_DATUM(der), GNUTLS_X509_FMT_DER) >
                        0;
        return 0;
}

static int find_key_entry(enum pkcs12_kind kind, struct bytes der, void *found)
{
        (void)der;
        *(bool *)found |= kind == PKCS12_KEY || kind == PKCS12_KEY_CERTIFICATE;
        return 0;
}

static int collect_entries(enum pkcs12_kind kind, struct bytes der, void *userdata)
{
        return kind == PKCS12_OTHER_CERTIFICATE ? 0 : collect_trust(kind, der, userdata);
}

static int trust_bag(gnutls_pkcs12_bag_t bag, const char *password, struct trust *t)
{
        int r = gnutls_pkcs12_bag_get_type(bag, 0) == GNUTLS_BAG_ENCRYPTED
                        ? gnutls_pkcs12_bag_decrypt(bag, password)
                        : 0;
        gnutls_datum_t der;

        /* GnuTLS may have dropped the rest of a full bag. */
        if (r == 0 && gnutls_pkcs12_bag_get_count(bag) >= GNUTLS_BAG_MAX)
                return GNUTLS_E_SHORT_MEMORY_BUFFER;
        for (int i = 0; r == 0 && i < gnutls_pkcs12_bag_get_count(bag); i++)
                if (gnutls_pkcs12_bag_get_type(bag, i) == GNUTLS_BAG_CERTIFICATE &&
                    gnutls_pkcs12_bag_get_data(bag, i, &der) == 0)
                        r = collect_trust(PKCS12_TRUSTED_CERTIFICATE, (struct bytes){der.data, der.size}, t);
        return r;
}

static int trust_pkcs12(const struct buf *data, const char *password, gnutls_certificate_credentials_t to)
{
        struct trust t = {to, 0};
        gnutls_pkcs12_t store = NULL;
        gnutls_pkcs12_bag_t bag;
        bool has_key = false;
        int r;

        /* Like Java, it does not trust the CAs behind a key. Without a key, as `openssl pkcs12 -nokeys`
         * writes a store, the certificates can have no other use than to be trusted. */
        if (pkcs12_read(bytes_of(data), password, find_key_entry, &has_key) == 0 && has_key)
                return pkcs12_read(bytes_of(data), password, collect_entries, &t) ?: t.n;
        r = gnutls_pkcs12_init(&store);
        if (r == 0)
                r = gnutls_pkcs12_import(store, DATUM(data), GNUTLS_X509_FMT_DER, 0);
        for (int i = 0; r >= 0 && (r = gnutls_pkcs12_bag_init(&bag)) == 0; i++) {
                r = gnutls_pkcs12_get_bag(store, i, bag);
                if (r == 0)
                        r = trust_bag(bag, password, &t);
                gnutls_pkcs12_bag_deinit(bag);
        }
        gnutls_pkcs12_deinit(store);
        if (r == GNUTLS_E_SHORT_MEMORY_BUFFER)
                r = pkcs12_read(bytes_of(data), password, collect_trust, &t);
        return r == 0 || r == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE ? t.n : r;
}

/* Like Java, trusts the first certificate of a key's chain too, but not the CAs behind it. */
static int trust_jks(const struct buf *store, const char *password, gnutls_certificate_credentials_t to)
{
        struct trust t = {to, 0};
        struct jks_reader reader;
        struct jks_entry e;
        int r = jks_open(bytes_of(store), is_set(password) ? password : NULL, &reader);

        while (r >= 0 && (r = jks_next(&reader, &e)) > 0)
                r = collect_trust(PKCS12_TRUSTED_CERTIFICATE, e.chain[0], &t);
        return r < 0 ? r : t.n;
}

int stores_load_trust(const struct tls_settings *s, gnutls_certificate_credentials_t to, struct reason *why)
{
        const char *name = is_set(s->truststore_pem) ? "ssl.truststore.certificates" : s->truststore_location;
        cleanup_with(buf_donep) struct buf data = {0};
        int r = read_trust(s, &data, why);

        if (r < 0 || data.len == 0)
                return r;
        if (jks_detect(bytes_of(&data))) {
                r = trust_jks(&data, s->truststore_password, to);
                if (r < 0)
                        return explain_jks(r, name, "ssl.truststore.password", why);
        } else if (is_pem(&data)) {
                r = gnutls_certificate_set_x509_trust_mem(to, DATUM(&data), GNUTLS_X509_FMT_PEM);
        } else {
                r = trust_pkcs12(&data, s->truststore_password ? s->truststore_password : "", to);
        }
        if (r <= 0)
                return reason_set(why,
                                  "found no CA certificate in %.200s; check ssl.truststore.password, and "
                                  "that it is JKS, PKCS#12 or PEM",
                                  name);
        return r;
}

static bool append_pem(gnutls_x509_crt_t certificate, struct buf *out)
{
        gnutls_datum_t pem = {0};
        bool ok = gnutls_x509_crt_export2(certificate, GNUTLS_X509_FMT_PEM, &pem) == 0 &&
                  buf_append(out, pem.data, pem.size) == 0;

        gnutls_free(pem.data);
        return ok;
}

int stores_export_trust(const struct tls_settings *s, struct buf *out, struct reason *why)
{
        gnutls_certificate_credentials_t credentials;
        gnutls_x509_trust_list_iter_t iterator = NULL;
        gnutls_x509_trust_list_t list;
        gnutls_x509_crt_t ca;
        int r;

        if (gnutls_certificate_allocate_credentials(&credentials) < 0)
                return reason_set(why, "out of memory");
        r = stores_load_trust(s, credentials, why);
        gnutls_certificate_get_trust_list(credentials, &list);
        while (r > 0 && gnutls_x509_trust_list_iter_get_ca(list, &iterator, &ca) == 0) {
                if (!append_pem(ca, out))
                        r = reason_set(why, "out of memory");
                gnutls_x509_crt_deinit(ca);
        }
        gnutls_x509_trust_list_iter_deinit(iterator);
        gnutls_certificate_free_credentials(credentials);
        /* Empty output would mean the system's CAs. */
        return r > 0 && out->len == 0 ? reason_set(why, "out of memory") : MIN(r, 0);
}
