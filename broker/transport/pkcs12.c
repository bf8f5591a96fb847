/* RFC 7292, with the ciphers that Java and OpenSSL use. */
#include "transport/pkcs12.h"

#include <errno.h>
#include <gnutls/crypto.h>

#include "transport/java_password.h"

#define ITERATIONS_MAX 1000000
#define SHA1_BYTES     20
#define SHA1_BLOCK     64

#define OID_PKCS        "\x2a\x86\x48\x86\xf7\x0d\x01"
#define OID_KEY_BAG     OID_PKCS "\x0c\x0a\x01\x02"
#define OID_CERT_BAG    OID_PKCS "\x0c\x0a\x01\x03"
#define OID_KEY_ID      OID_PKCS "\x09\x15"
#define OID_TRUSTED     "\x60\x86\x48\x01\x86\xf9\x66\xad\xca\x7b\x01\x01"
#define OID_PBES2       OID_PKCS "\x05\x0d"
#define OID_SHA1_3DES   OID_PKCS "\x0c\x01\x03"
#define OID_SHA1_RC2_40 OID_PKCS "\x0c\x01\x06"
#define OID_HMAC        "\x2a\x86\x48\x86\xf7\x0d\x02"
#define OID_AES         "\x60\x86\x48\x01\x65\x03\x04\x01"

struct cipher {
        gnutls_cipher_algorithm_t algorithm;
        uint8_t key[32], iv[16];
};

/* SEQUENCE { OID, element with @tag }, the form of a ContentInfo, a bag and an algorithm. */
static bool take_typed(struct bytes *in, uint8_t tag, struct bytes *ret_oid, struct bytes *ret)
{
        struct bytes pair;

        return der_take(in, DER_SEQUENCE, &pair) && der_take(&pair, DER_OID, ret_oid) &&
               der_take(&pair, tag, ret);
}

static bool take_salt(struct bytes *in, struct bytes *ret_salt, uint32_t *ret_iterations)
{
        struct bytes number;

        return der_take(in, DER_OCTETS, ret_salt) && ret_salt->len > 0 &&
               der_take(in, DER_INTEGER, &number) && bytes_take_number(&number, number.len, ret_iterations) &&
               *ret_iterations > 0 && *ret_iterations <= ITERATIONS_MAX;
}

static bool append_blocks(struct buf *out, struct bytes pattern)
{
        for (size_t i = 0; i < pattern.len || i % SHA1_BLOCK != 0; i++)
                if (buf_append(out, &pattern.data[i % pattern.len], 1) < 0)
                        return false;
        return true;
}

/* RFC 7292, appendix B.2. @purpose is 1 for a key and 2 for an IV. */
static bool derive(uint8_t purpose, struct bytes password, struct bytes salt, uint32_t iterations,
                   uint8_t *out, size_t len)
{
        cleanup_with(buf_donep) struct buf in = {0};
        uint8_t hash[SHA1_BYTES];

        if (!append_blocks(&in, (struct bytes){&purpose, 1}) || !append_blocks(&in, salt) ||
            !append_blocks(&in, password))
                return false;
        for (size_t done = 0; done < len; done += SHA1_BYTES) {
                if (gnutls_hash_fast(GNUTLS_DIG_SHA1, in.data, in.len, hash) < 0)
                        return false;
                for (uint32_t i = 1; i < iterations; i++)
                        if (gnutls_hash_fast(GNUTLS_DIG_SHA1, hash, sizeof(hash), hash) < 0)
                                return false;
                memcpy(out + done, hash, MIN(len - done, sizeof(hash)));
                /* Each block after the first grows by the repeated hash plus one. */
                for (size_t block = SHA1_BLOCK; block < in.len; block += SHA1_BLOCK)
                        for (int i = SHA1_BLOCK - 1, carry = 1; i >= 0; i--, carry >>= 8) {
                                carry += in.data[block + i] + hash[i % SHA1_BYTES];
                                in.data[block + i] = (uint8_t)carry;
                        }
        }
        return true;
}

static bool prepare_legacy(struct bytes parameters, const char *password, struct cipher *c)
{
        cleanup_with(buf_donep) struct buf wide = {0};
        struct bytes salt, secret;
        uint32_t iterations;

        if (!take_salt(&parameters, &salt, &iterations) || java_password_encode(password, &wide) < 0 ||
            buf_append(&wide, "\0", 2) < 0)
                return false;
        secret = (struct bytes){wide.data, wide.len};
        return derive(1, secret, salt, iterations, c->key, gnutls_cipher_get_key_size(c->algorithm)) &&
               derive(2, secret, salt, iterations, c->iv, gnutls_cipher_get_block_size(c->algorithm));
}

/* RFC 8018, appendices A.2 and A.4. */
static bool prepare_pbes2(struct bytes parameters, const char *password, struct cipher *c)
{
        const gnutls_datum_t secret = {(uint8_t *)password, (unsigned)strlen(password)};
        gnutls_mac_algorithm_t mac = GNUTLS_MAC_SHA1;
        struct bytes kdf, oid, salt, iv, optional;
        gnutls_datum_t seed;
        uint32_t iterations;

        if (!take_typed(&parameters, DER_SEQUENCE, &oid, &kdf) || !take_salt(&kdf, &salt, &iterations))
                return false;
        if (der_take(&kdf, DER_INTEGER, &optional) && optional.len != 1) /* the key's length */
                return false;
        if (der_take(&kdf, DER_SEQUENCE, &optional) && der_take(&optional, DER_OID, &oid))
                mac = DER_OID_IS(oid, OID_HMAC "\x09")   ? GNUTLS_MAC_SHA256
                      : DER_OID_IS(oid, OID_HMAC "\x0a") ? GNUTLS_MAC_SHA384
                      : DER_OID_IS(oid, OID_HMAC "\x0b") ? GNUTLS_MAC_SHA512
                                                         : GNUTLS_MAC_SHA1;
        if (!take_typed(&parameters, DER_OCTETS, &oid, &iv) || iv.len != sizeof(c->iv))
                return false;
        if (DER_OID_IS(oid, OID_AES "\x02"))
                c->algorithm = GNUTLS_CIPHER_AES_128_CBC;
        else if (DER_OID_IS(oid, OID_AES "\x2a"))
                c->algorithm = GNUTLS_CIPHER_AES_256_CBC;
        else
                return false;
        memcpy(c->iv, iv.data, iv.len);
        seed = *BYTES_DATUM(salt);
        return gnutls_pbkdf2(mac, &secret, &seed, iterations, c->key,
                             gnutls_cipher_get_key_size(c->algorithm)) == 0;
}

/* @in: an algorithm, then the ciphertext under @tag. The padding stays, behind the DER element. */
static bool decrypt(struct bytes in, uint8_t tag, const char *password, struct buf *out)
{
        struct bytes oid, parameters;
        gnutls_datum_t key, iv;
        gnutls_cipher_hd_t h;
        struct cipher c;
        bool ok;

        if (!take_typed(&in, DER_SEQUENCE, &oid, &parameters) || !der_take(&in, tag, &in))
                return false;
        c.algorithm = DER_OID_IS(oid, OID_SHA1_3DES) ? GNUTLS_CIPHER_3DES_CBC : GNUTLS_CIPHER_RC2_40_CBC;
        if (DER_OID_IS(oid, OID_SHA1_3DES) || DER_OID_IS(oid, OID_SHA1_RC2_40))
                ok = prepare_legacy(parameters, password, &c);
        else
                ok = DER_OID_IS(oid, OID_PBES2) && prepare_pbes2(parameters, password, &c);
        key = (gnutls_datum_t){c.key, (unsigned)gnutls_cipher_get_key_size(c.algorithm)};
        iv = (gnutls_datum_t){c.iv, gnutls_cipher_get_block_size(c.algorithm)};
        if (!ok || in.len == 0 || in.len % iv.size != 0 || buf_append(out, in.data, in.len) < 0 ||
            gnutls_cipher_init(&h, c.algorithm, &key, &iv) < 0)
                return false;
        ok = gnutls_cipher_decrypt(h, out->data, out->len) == 0;
        gnutls_cipher_deinit(h);
        return ok;
}

static enum pkcs12_kind kind_of_certificate(struct bytes attributes)
{
        enum pkcs12_kind kind = PKCS12_OTHER_CERTIFICATE;
        struct bytes oid, values;

        if (!der_take(&attributes, DER_SET, &attributes))
                return kind;
        while (take_typed(&attributes, DER_SET, &oid, &values)) {
                if (DER_OID_IS(oid, OID_TRUSTED))
                        return PKCS12_TRUSTED_CERTIFICATE;
                if (DER_OID_IS(oid, OID_KEY_ID))
                        kind = PKCS12_KEY_CERTIFICATE;
        }
        return kind;
}

/* @in: the bag's type, its value and its attributes. */
static int read_bag(struct bytes in, const char *password, pkcs12_fn fn, void *userdata)
{
        cleanup_with(buf_donep) struct buf key = {0};
        struct bytes type, bag, padding;

        if (!der_take(&in, DER_OID, &type) || !der_take(&in, DER_EXPLICIT_0, &bag))
                return -EBADMSG;
        if (DER_OID_IS(type, OID_CERT_BAG))
                return take_typed(&bag, DER_EXPLICIT_0, &type, &bag) && der_take(&bag, DER_OCTETS, &bag)
                               ? fn(kind_of_certificate(in), bag, userdata)
                               : -EBADMSG;
        /* A key may have another password, which does not matter in a trust store. */
        if (!DER_OID_IS(type, OID_KEY_BAG) || !der_take(&bag, DER_SEQUENCE, &bag) ||
            !decrypt(bag, DER_OCTETS, password, &key))
                return 0;
        padding = (struct bytes){key.data, key.len};
        if (!der_take(&padding, DER_SEQUENCE, &bag))
                return 0;
        return fn(PKCS12_KEY, (struct bytes){key.data, key.len - padding.len}, userdata);
}

/* @in: the content of a ContentInfo, which is either data or an EncryptedData. */
static int read_content(struct bytes in, const char *password, pkcs12_fn fn, void *userdata)
{
        cleanup_with(buf_donep) struct buf plain = {0};
        struct bytes skipped, bag;
        int r = 0;

        if (!der_take(&in, DER_OCTETS, &in)) {
                if (!der_take(&in, DER_SEQUENCE, &in) || !der_take(&in, DER_INTEGER, &skipped) ||
                    !der_take(&in, DER_SEQUENCE, &in) || !der_take(&in, DER_OID, &skipped) ||
                    !decrypt(in, DER_IMPLICIT_0, password, &plain))
                        return -EBADMSG;
                in = (struct bytes){plain.data, plain.len};
        }
        if (!der_take(&in, DER_SEQUENCE, &in))
                return -EBADMSG;
        while (r >= 0 && in.len > 0)
                r = der_take(&in, DER_SEQUENCE, &bag) ? read_bag(bag, password, fn, userdata) : -EBADMSG;
        return MIN(r, 0);
}

int pkcs12_read(struct bytes store, const char *password, pkcs12_fn fn, void *userdata)
{
        struct bytes in, skipped, content;
        int r = 0;

        if (!der_take(&store, DER_SEQUENCE, &in) || !der_take(&in, DER_INTEGER, &skipped) ||
            !take_typed(&in, DER_EXPLICIT_0, &skipped, &in) || !der_take(&in, DER_OCTETS, &in) ||
            !der_take(&in, DER_SEQUENCE, &in))
                return -EBADMSG;
        while (r == 0 && in.len > 0)
                r = take_typed(&in, DER_EXPLICIT_0, &skipped, &content)
                            ? read_content(content, password, fn, userdata)
                            : -EBADMSG;
        return r;
}
