/* Stored SCRAM credentials in Kafka's text format, "salt=…,stored_key=…,server_key=…,iterations=N". The
 * primitives are GnuTLS's. Any thread. */
#pragma once

#include "auth/security_settings.h"

#define SCRAM_ITERATIONS_MIN 4096
#define SCRAM_ITERATIONS_MAX 16384
#define SCRAM_KEY_MAX_BYTES  64
#define SCRAM_KEY_TEXT_SIZE  92
#define SCRAM_TEXT_SIZE      640

struct scram_credential { /* in base64 */
        char salt[348], stored_key[SCRAM_KEY_TEXT_SIZE], server_key[SCRAM_KEY_TEXT_SIZE];
        int32_t iterations;
};

/* With which a broker logs in to the others. */
struct scram_account {
        enum sasl_mechanism mechanism;
        char user[JAAS_WORD_SIZE], password[JAAS_WORD_SIZE]; /* "": it uses no SCRAM */
};

size_t scram_key_bytes(enum sasl_mechanism m);
int scram_salt_password(enum sasl_mechanism m, const char *password, struct wire_bytes salt,
                        int32_t iterations, uint8_t out[SCRAM_KEY_MAX_BYTES]) must_check;
/* A client's proof for @message, the RFC's AuthMessage, and the signature that it expects, in base64. */
int scram_sign(enum sasl_mechanism m, const uint8_t *salted_password, struct wire_bytes message,
               char proof[SCRAM_KEY_TEXT_SIZE], char server_signature[SCRAM_KEY_TEXT_SIZE]) must_check;
/* -EINVAL: the salt is empty or longer than 256 bytes. */
int scram_format(enum sasl_mechanism m, struct wire_bytes salt, struct wire_bytes salted_password,
                 int32_t iterations, char out[SCRAM_TEXT_SIZE]) must_check;
int scram_parse(const char *text, struct scram_credential *ret) must_check; /* -EINVAL; @text may be NULL */
