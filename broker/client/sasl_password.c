/* PLAIN (RFC 4616) and SCRAM (RFC 5802). Cyrus SASL is not used here, because its client looks up the local
 * host's name for every connection. Like Kafka, this does not normalize names or passwords. */
#include <gnutls/crypto.h>
#include <sasl/saslutil.h>

#include "auth/sasl.h"
#include "base/buf.h"
#include "base/parse.h"
#include "client/sasl_login.h"

#define ITERATIONS_MAX 65536 /* bounds the work that a server can demand */
#define NONCE_BYTES    24

struct password_login {
        struct sasl_login base;
        enum sasl_mechanism mechanism;
        bool delegation_token;
        char user[JAAS_WORD_SIZE], password[JAAS_WORD_SIZE];
};

struct scram {
        const struct password_login *login;
        char nonce[NONCE_BYTES / 3 * 4 + 1];
        struct buf transcript; /* the RFC's AuthMessage */
        char server_signature[2 + SCRAM_KEY_TEXT_SIZE];
};

static int send_token(const struct password_login *p, struct sasl_channel *ch, const struct buf *token,
                      struct wire_bytes *ret)
{
        int r = ch->exchange(ch, (struct wire_bytes){token->data, (int32_t)token->len}, ret);

        if (r == -EACCES)
                return reason_set(&ch->why, "authentication with %s failed: wrong user name or password",
                                  p->base.mechanism);
        return r;
}

static int run_plain(struct sasl_login *self, struct sasl_channel *ch)
{
        const struct password_login *p = container_of(self, struct password_login, base);
        cleanup_with(buf_donep) struct buf token = {0};
        struct wire_bytes response;

        if (buf_printf(&token, "%c%s%c%s", 0, p->user, 0, p->password) < 0)
                return reason_set(&ch->why, "out of memory");
        return send_token(p, ch, &token, &response);
}

static bool write_first(struct scram *s, struct buf *out)
{
        char random[NONCE_BYTES];
        bool ok = gnutls_rnd(GNUTLS_RND_NONCE, random, sizeof(random)) == 0 &&
                  sasl_encode64(random, sizeof(random), s->nonce, sizeof(s->nonce), NULL) == SASL_OK &&
                  buf_append_str(&s->transcript, "n=") == 0;

        for (const char *c = s->login->user; ok && *c; c++)
                ok = buf_printf(&s->transcript, *c == ',' || *c == '=' ? "=%02X" : "%c", *c) == 0;
        return ok &&
               buf_printf(&s->transcript, ",r=%s%s", s->nonce,
                          s->login->delegation_token ? ",tokenauth=true" : "") == 0 &&
               buf_printf(out, "n,,%.*s", (int)s->transcript.len, s->transcript.data) == 0;
}

static bool write_final(struct scram *s, struct wire_bytes challenge, struct buf *out)
{
        cleanup_with(freep) char *text =
                strndup(challenge.len > 0 ? (const char *)challenge.data : "", (size_t)MAX(challenge.len, 0));
        char nonce[512], salt_text[684], salt[513], count[12], proof[SCRAM_KEY_TEXT_SIZE];
        uint8_t salted[SCRAM_KEY_MAX_BYTES];
        unsigned salt_len;
        int32_t iterations;

        if (!text || sscanf(text, "r=%511[^,],s=%683[^,],i=%11[^,]", nonce, salt_text, count) != 3 ||
            sasl_decode64(salt_text, (unsigned)strlen(salt_text), salt, sizeof(salt), &salt_len) != SASL_OK)
                return false;
        /* A foreign nonce would be a replay, and few iterations would make the password cheap to guess. */
        if (strncmp(nonce, s->nonce, strlen(s->nonce)) != 0 ||
            parse_int32(count, SCRAM_ITERATIONS_MIN, ITERATIONS_MAX, &iterations) < 0)
                return false;
        return scram_salt_password(s->login->mechanism, s->login->password,
                                   (struct wire_bytes){(uint8_t *)salt, (int32_t)salt_len}, iterations,
                                   salted) == 0 &&
               buf_printf(&s->transcript, ",%s,c=biws,r=%s", text, nonce) == 0 &&
               scram_sign(s->login->mechanism, salted,
                          (struct wire_bytes){s->transcript.data, (int32_t)s->transcript.len}, proof,
                          s->server_signature + 2) == 0 &&
               buf_printf(out, "c=biws,r=%s,p=%s", nonce, proof) == 0;
}

static void scram_done(struct scram *s)
{
        buf_done(&s->transcript);
}

static int run_scram(struct sasl_login *self, struct sasl_channel *ch)
{
        cleanup_with(scram_done) struct scram s = {.login = container_of(self, struct password_login, base),
                                                   .server_signature = "v="};
        cleanup_with(buf_donep) struct buf first = {0}, final = {0};
        struct wire_bytes response;
        int32_t len;

        if (!write_first(&s, &first))
                return reason_set(&ch->why, "out of memory");
        if (send_token(s.login, ch, &first, &response) < 0)
                return -EINVAL;
        if (!write_final(&s, response, &final))
                return reason_set(&ch->why, "the broker's %s challenge is invalid", self->mechanism);
        if (send_token(s.login, ch, &final, &response) < 0)
                return -EINVAL;
        /* Only a server that has the user's credential can compute this signature. */
        len = (int32_t)strlen(s.server_signature);
        if (response.len < len || gnutls_memcmp(response.data, s.server_signature, len) != 0 ||
            (response.len > len && response.data[len] != ','))
                return reason_set(&ch->why, "the broker did not prove that it has the user's credential");
        return 0;
}

static void password_free(struct sasl_login *self)
{
        free(container_of(self, struct password_login, base));
}

static bool find_credential(const char *direct, const char *jaas, const char *option,
                            char out[JAAS_WORD_SIZE])
{
        return is_set(direct) ? snprintf(out, JAAS_WORD_SIZE, "%s", direct) < JAAS_WORD_SIZE
                              : jaas_option(jaas, "", option, out) > 0;
}

void sasl_find_scram_account(const struct security_settings *s, struct scram_account *ret)
{
        const int m = find_name(sasl_mechanism_names, wire_str(s->mechanism));
        struct scram_account found = {.mechanism = m};

        if (m >= 0 && (SASL_SCRAM_BITS & 1U << m) &&
            find_credential(s->username, security_jaas(s, m), "username", found.user) &&
            find_credential(s->password, security_jaas(s, m), "password", found.password))
                *ret = found;
}

int sasl_password_new(const struct security_settings *s, struct sasl_login **ret, struct reason *why)
{
        cleanup_with(freep) struct password_login *p = calloc(1, sizeof(*p));
        int m = find_name(sasl_mechanism_names, wire_str(s->mechanism));
        char flag[JAAS_WORD_SIZE];
        const char *jaas;

        if (m < 0)
                return reason_set(why, "set sasl.mechanism to PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, GSSAPI or "
                                       "OAUTHBEARER");
        if (!p)
                return reason_set(why, "out of memory");
        jaas = security_jaas(s, m);
        if (!find_credential(s->username, jaas, "username", p->user) ||
            !find_credential(s->password, jaas, "password", p->password))
                return reason_set(why, "SASL needs a sasl.jaas.config with a username and a password");
        if (!p->user[0] || strlen(p->user) > SASL_USER_MAX_BYTES)
                return reason_set(why, "the SASL user name must have 1 to %d bytes", SASL_USER_MAX_BYTES);
        p->base = (struct sasl_login){sasl_mechanism_names[m], m == SASL_PLAIN ? run_plain : run_scram,
                                      password_free};
        p->mechanism = m;
        p->delegation_token = jaas_option(jaas, "", "tokenauth", flag) > 0 && strcasecmp(flag, "true") == 0;
        *ret = &TAKE_PTR(p)->base;
        return 0;
}
