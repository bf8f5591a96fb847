#include "transport/stores.h"

#include <gnutls/pkcs12.h>
#include <string.h>

#include "base/fs.h"

#define STORE_MAX_BYTES (4 << 20)

static gnutls_datum_t *datum(const struct buf *b, gnutls_datum_t *d)
{
        *d = (gnutls_datum_t){b->data, (unsigned)b->len};
        return d;
}
#define DATUM(b) datum((b), &(gnutls_datum_t){0})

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
        if (is_set(path) && out->len > 4 &&
            (memcmp(out->data, "\xfe\xed\xfe\xed", 4) == 0 || memcmp(out->data, "\xce\xce\xce\xce", 4) == 0))
                return reason_set(why,
                                  "%.200s is a JKS file; convert it with: keytool -importkeystore "
                                  "-srckeystore '%.200s' -destkeystore store.p12 -deststoretype PKCS12",
                                  path, path);
        return 0;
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
        if (is_pem(&chain))
                r = gnutls_certificate_set_x509_key_mem2(
                        to, DATUM(&chain), DATUM(key.len > 0 ? &key : &chain), GNUTLS_X509_FMT_PEM,
                        is_set(s->key_password) ? s->key_password : NULL, 0);
        else
                r = gnutls_certificate_set_x509_simple_pkcs12_mem(to, DATUM(&chain), GNUTLS_X509_FMT_DER,
                                                                  s->keystore_password ? s->keystore_password
                                                                                       : "");
        if (r < 0)
                return reason_set(why, "cannot load the certificate and key of %.200s; check %s: %s",
                                  is_set(path) ? path : "ssl.keystore.certificate.chain",
                                  is_pem(&chain)
                                          ? "ssl.key.location and ssl.key.password"
                                          : "ssl.keystore.password, and that the file is PEM or PKCS#12",
                                  gnutls_strerror(r));
        return 1;
}

static int trust_bag(gnutls_pkcs12_bag_t bag, const char *password, gnutls_certificate_credentials_t to)
{
        int n = gnutls_pkcs12_bag_get_type(bag, 0) == GNUTLS_BAG_ENCRYPTED
                        ? gnutls_pkcs12_bag_decrypt(bag, password)
                        : 0;
        gnutls_datum_t der;

        for (int i = 0; n >= 0 && i < gnutls_pkcs12_bag_get_count(bag); i++)
                if (gnutls_pkcs12_bag_get_type(bag, i) == GNUTLS_BAG_CERTIFICATE &&
                    gnutls_pkcs12_bag_get_data(bag, i, &der) == 0)
                        n += gnutls_certificate_set_x509_trust_mem(to, &der, GNUTLS_X509_FMT_DER) > 0;
        return n;
}

static int trust_pkcs12(const struct buf *data, const char *password, gnutls_certificate_credentials_t to)
{
        gnutls_pkcs12_t store = NULL;
        gnutls_pkcs12_bag_t bag;
        int n = 0, r = gnutls_pkcs12_init(&store);

        if (r == 0)
                r = gnutls_pkcs12_import(store, DATUM(data), GNUTLS_X509_FMT_DER, 0);
        for (int i = 0; r >= 0 && (r = gnutls_pkcs12_bag_init(&bag)) == 0; i++) {
                r = gnutls_pkcs12_get_bag(store, i, bag);
                if (r == 0)
                        r = trust_bag(bag, password ? password : "", to);
                n += MAX(r, 0);
                gnutls_pkcs12_bag_deinit(bag);
        }
        gnutls_pkcs12_deinit(store);
        return r == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE ? n : r;
}

int stores_load_trust(const struct tls_settings *s, gnutls_certificate_credentials_t to, struct reason *why)
{
        cleanup_with(buf_donep) struct buf data = {0};
        int r = read_store(s->truststore_location, s->truststore_pem, &data, why);

        if (r < 0 || data.len == 0)
                return r;
        r = is_pem(&data) ? gnutls_certificate_set_x509_trust_mem(to, DATUM(&data), GNUTLS_X509_FMT_PEM)
                          : trust_pkcs12(&data, s->truststore_password, to);
        if (r <= 0)
                return reason_set(why,
                                  "found no CA certificate in %.200s; check ssl.truststore.password, and "
                                  "that it is PEM or PKCS#12",
                                  is_set(s->truststore_pem) ? "ssl.truststore.certificates"
                                                            : s->truststore_location);
        return r;
}
