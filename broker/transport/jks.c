/* Numbers are big-endian. "text" has a 2-byte length and "data" a 4-byte length.
 *
 *   store        FEEDFEED, version (4), count (4), entries, digest (20)
 *   entry        tag (4), alias (text), time (8), then for
 *                  tag 1: protected key (data), count (4), certificates
 *                  tag 2: one certificate
 *   certificate  type (text, only in version 2), DER (data)
 *   digest       SHA-1 of the password, a fixed phrase and all preceding bytes
 *
 * A protected key is an EncryptedPrivateKeyInfo around a salt (20), the ciphertext and a check (20). Each
 * block of the key stream is the SHA-1 of the password and the previous block, beginning with the salt. The
 * check is the SHA-1 of the password and the plaintext. */
#include "transport/jks.h"

#include <assert.h>
#include <errno.h>
#include <gnutls/crypto.h>

#include "transport/java_password.h"

#define MAGIC             "\xfe\xed\xfe\xed"
#define PHRASE            "Mighty Aphrodite"
#define OID_KEY_PROTECTOR "\x2b\x06\x01\x04\x01\x2a\x02\x11\x01\x01"
#define SHA1_BYTES        ((size_t)20)

enum { TAG_KEY = 1, TAG_CERTIFICATE = 2 };

static int hash_after(const struct buf *prefix, struct bytes data, uint8_t out[SHA1_BYTES])
{
        gnutls_hash_hd_t h;
        bool ok;

        if (gnutls_hash_init(&h, GNUTLS_DIG_SHA1) < 0)
                return -ENOMEM;
        ok = gnutls_hash(h, prefix->data, prefix->len) == 0 && gnutls_hash(h, data.data, data.len) == 0;
        gnutls_hash_deinit(h, out);
        return ok ? 0 : -ENOMEM;
}

static int verify(const struct buf *prefix, struct bytes data, const uint8_t *expected)
{
        uint8_t digest[SHA1_BYTES];

        if (hash_after(prefix, data, digest) < 0)
                return -ENOMEM;
        return gnutls_memcmp(digest, expected, SHA1_BYTES) == 0 ? 0 : -EKEYREJECTED;
}

bool jks_detect(struct bytes store)
{
        return store.len >= 4 && memcmp(store.data, MAGIC, 4) == 0;
}

int jks_open(struct bytes store, const char *password, struct jks_reader *ret)
{
        cleanup_with(buf_donep) struct buf prefix = {0};
        struct bytes body, magic;

        if (!jks_detect(store) || store.len < SHA1_BYTES ||
            !bytes_take(&store, store.len - SHA1_BYTES, &body))
                return -EBADMSG;
        ret->rest = body;
        if (!bytes_take(&ret->rest, 4, &magic) || !bytes_take_number(&ret->rest, 4, &ret->version) ||
            !bytes_take_number(&ret->rest, 4, &ret->entries_left) || ret->version < 1 || ret->version > 2)
                return -EBADMSG;
        if (!password)
                return 0;
        if (java_password_encode(password, &prefix) < 0 || buf_append_str(&prefix, PHRASE) < 0)
                return -ENOMEM;
        return verify(&prefix, body, store.data);
}

static bool take_counted(struct bytes *in, size_t width, struct bytes *ret)
{
        uint32_t len;

        return bytes_take_number(in, width, &len) && bytes_take(in, len, ret);
}

int jks_next(struct jks_reader *reader, struct jks_entry *ret)
{
        struct bytes *in = &reader->rest, skipped;
        uint32_t tag, n = 1;

        if (reader->entries_left == 0)
                return 0;
        reader->entries_left--;
        *ret = (struct jks_entry){0};
        if (!bytes_take_number(in, 4, &tag) || (tag != TAG_KEY && tag != TAG_CERTIFICATE) ||
            !take_counted(in, 2, &skipped) || !bytes_take(in, 8, &skipped))
                return -EBADMSG;
        if (tag == TAG_KEY && (!take_counted(in, 4, &ret->protected_key) || ret->protected_key.len == 0 ||
                               !bytes_take_number(in, 4, &n) || n > JKS_CHAIN_MAX))
                return -EBADMSG;
        for (; ret->n_chain < n; ret->n_chain++)
                if ((reader->version == 2 && !take_counted(in, 2, &skipped)) ||
                    !take_counted(in, 4, &ret->chain[ret->n_chain]))
                        return -EBADMSG;
        return 1;
}

int jks_decrypt_key(const struct jks_entry *e, const char *password, struct buf *out)
{
        cleanup_with(buf_donep) struct buf secret = {0};
        struct bytes in = e->protected_key, algorithm, oid;
        uint8_t stream[SHA1_BYTES];

        assert(out->len == 0);
        if (!der_take(&in, DER_SEQUENCE, &in) || !der_take(&in, DER_SEQUENCE, &algorithm) ||
            !der_take(&algorithm, DER_OID, &oid) || !DER_OID_IS(oid, OID_KEY_PROTECTOR) ||
            !der_take(&in, DER_OCTETS, &in) || in.len <= 2 * SHA1_BYTES)
                return -EBADMSG;
        if (java_password_encode(password, &secret) < 0 ||
            buf_append(out, in.data + SHA1_BYTES, in.len - 2 * SHA1_BYTES) < 0)
                return -ENOMEM;
        memcpy(stream, in.data, SHA1_BYTES);
        for (size_t i = 0; i < out->len; i++) {
                if (i % SHA1_BYTES == 0 &&
                    hash_after(&secret, (struct bytes){stream, SHA1_BYTES}, stream) < 0)
                        return -ENOMEM;
                out->data[i] ^= stream[i % SHA1_BYTES];
        }
        return verify(&secret, (struct bytes){out->data, out->len}, in.data + in.len - SHA1_BYTES);
}
