#include "auth/scram.h"

#include <gnutls/crypto.h>
#include <sasl/saslutil.h>

#include "base/parse.h"

static gnutls_mac_algorithm_t mac_of(enum sasl_mechanism m)
{
        return m == SASL_SCRAM_SHA_256 ? GNUTLS_MAC_SHA256 : GNUTLS_MAC_SHA512;
}

size_t scram_key_bytes(enum sasl_mechanism m)
{
        return gnutls_hmac_get_len(mac_of(m));
}

int scram_salt_password(enum sasl_mechanism m, const char *password, struct wire_bytes salt,
                        int32_t iterations, uint8_t out[SCRAM_KEY_MAX_BYTES])
{
        const gnutls_datum_t key = {(uint8_t *)password, (unsigned)strlen(password)},
                             seed = {(uint8_t *)salt.data, salt.len};

        return gnutls_pbkdf2(mac_of(m), &key, &seed, iterations, out, scram_key_bytes(m)) < 0 ? -EINVAL : 0;
}

/* RFC 5802, section 3. */
static bool derive_keys(enum sasl_mechanism m, struct wire_bytes salted_password, char *client, char *stored,
                        char *server)
{
        return gnutls_hmac_fast(mac_of(m), salted_password.data, salted_password.len, "Client Key", 10,
                                client) == 0 &&
               gnutls_hmac_fast(mac_of(m), salted_password.data, salted_password.len, "Server Key", 10,
                                server) == 0 &&
               gnutls_hash_fast((gnutls_digest_algorithm_t)mac_of(m), client, scram_key_bytes(m), stored) ==
                       0;
}

int scram_sign(enum sasl_mechanism m, const uint8_t *salted_password, struct wire_bytes message,
               char proof[SCRAM_KEY_TEXT_SIZE], char server_signature[SCRAM_KEY_TEXT_SIZE])
{
        char client[SCRAM_KEY_MAX_BYTES], stored[SCRAM_KEY_MAX_BYTES], server[SCRAM_KEY_MAX_BYTES];
        char by_client[SCRAM_KEY_MAX_BYTES], by_server[SCRAM_KEY_MAX_BYTES];
        unsigned n = (unsigned)scram_key_bytes(m);

        if (!derive_keys(m, (struct wire_bytes){salted_password, (int32_t)n}, client, stored, server) ||
            gnutls_hmac_fast(mac_of(m), stored, n, message.data, message.len, by_client) < 0 ||
            gnutls_hmac_fast(mac_of(m), server, n, message.data, message.len, by_server) < 0)
                return -EINVAL;
        for (unsigned i = 0; i < n; i++)
                by_client[i] = (char)(by_client[i] ^ client[i]);
        if (sasl_encode64(by_client, n, proof, SCRAM_KEY_TEXT_SIZE, NULL) != SASL_OK ||
            sasl_encode64(by_server, n, server_signature, SCRAM_KEY_TEXT_SIZE, NULL) != SASL_OK)
                return -EINVAL;
        return 0;
}

int scram_format(enum sasl_mechanism m, struct wire_bytes salt, struct wire_bytes salted_password,
                 int32_t iterations, char out[SCRAM_TEXT_SIZE])
{
        char client[SCRAM_KEY_MAX_BYTES], stored[SCRAM_KEY_MAX_BYTES], server[SCRAM_KEY_MAX_BYTES];
        unsigned n = (unsigned)scram_key_bytes(m);
        struct scram_credential c;

        if (salt.len <= 0 || salt.len > 256 || salted_password.len <= 0 ||
            !derive_keys(m, salted_password, client, stored, server) ||
            sasl_encode64((const char *)salt.data, salt.len, c.salt, sizeof(c.salt), NULL) != SASL_OK ||
            sasl_encode64(stored, n, c.stored_key, sizeof(c.stored_key), NULL) != SASL_OK ||
            sasl_encode64(server, n, c.server_key, sizeof(c.server_key), NULL) != SASL_OK)
                return -EINVAL;
        (void)snprintf(out, SCRAM_TEXT_SIZE, "salt=%s,stored_key=%s,server_key=%s,iterations=%d", c.salt,
                       c.stored_key, c.server_key, iterations);
        return 0;
}

int scram_parse(const char *text, struct scram_credential *ret)
{
        char iterations[12];

        if (!text || sscanf(text, "salt=%347[^,],stored_key=%91[^,],server_key=%91[^,],iterations=%11s",
                            ret->salt, ret->stored_key, ret->server_key, iterations) != 4)
                return -EINVAL;
        return parse_int32(iterations, 1, INT32_MAX, &ret->iterations) < 0 ? -EINVAL : 0;
}
