#include "principal/token.h"

#include <cjose/cjose.h>
#include <ctype.h>
#include <jansson.h>

#include "auth/security_settings.h"

#define RSA_MIN_BITS 2048 /* RFC 7518, section 3.3 */

#define COORDINATE_MAX_BYTES 66

static const struct curve {
        const char *name, *algorithm;
        cjose_jwk_ec_curve id;
        size_t coordinate_bytes;
} curves[] = {
        {"P-256", "ES256", CJOSE_JWK_EC_P_256, 32},
        {"P-384", "ES384", CJOSE_JWK_EC_P_384, 48},
        {"P-521", "ES512", CJOSE_JWK_EC_P_521, COORDINATE_MAX_BYTES},
};

/* How well a key fits a token's header. A higher bit outweighs the lower ones. */
enum { FITS_TYPE = 1, FITS_ALGORITHM = 2, FITS_THUMBPRINT = 4 };

struct key {
        cjose_jwk_t *jwk;
        const json_t *entry;
};

struct key_set {
        json_t *document; /* owns the keys' entries */
        size_t n;
        struct key keys[KEY_SET_MAX_KEYS];
};

static const char *text_of(const json_t *object, const char *name)
{
        return json_string_value(json_object_get(object, name));
}

/* cjose aborts the process on some misplaced padding, so it must only ever see well-formed base64. Some
 * providers pad, or use the standard alphabet. */
static bool is_base64(struct wire_str s)
{
        while (s.len > 0 && s.data[s.len - 1] == '=')
                s.len--;
        for (int32_t i = 0; i < s.len; i++)
                if (!isalnum((unsigned char)s.data[i]) && !*strchrnul("-_+/", s.data[i]))
                        return false;
        return s.len > 0 && s.len % 4 != 1;
}

static const struct curve *find_curve(const json_t *entry)
{
        for (size_t i = 0; i < ARRAY_SIZE(curves); i++)
                if (strcmp(text_of(entry, "crv") ?: "", curves[i].name) == 0)
                        return &curves[i];
        return NULL;
}

/* RFC 7518 fixes the width, but providers drop leading zeros or add a sign byte, and Kafka reads a number. */
static bool read_coordinate(const char *text, size_t width, uint8_t *out)
{
        cleanup_with(freep) uint8_t *bytes = NULL;
        size_t len, zeros = 0;
        cjose_err error;

        if (!is_base64(wire_str(text)) ||
            !cjose_base64url_decode(text, strcspn(text, "="), &bytes, &len, &error))
                return false;
        while (zeros < len && bytes[zeros] == 0)
                zeros++;
        len -= zeros;
        if (len > width)
                return false;
        memset(out, 0, width - len);
        memcpy(out + width - len, bytes + zeros, len);
        return true;
}

static cjose_jwk_t *import_ec_key(const json_t *entry)
{
        const struct curve *curve = find_curve(entry);
        const size_t width = curve ? curve->coordinate_bytes : 0;
        uint8_t x[COORDINATE_MAX_BYTES], y[COORDINATE_MAX_BYTES];
        cjose_err error;

        if (!curve || !read_coordinate(text_of(entry, "x"), width, x) ||
            !read_coordinate(text_of(entry, "y"), width, y))
                return NULL;
        return cjose_jwk_create_EC_spec(
                &(cjose_jwk_ec_keyspec){.crv = curve->id, .x = x, .xlen = width, .y = y, .ylen = width},
                &error);
}

static cjose_jwk_t *import_rsa_key(const json_t *entry)
{
        const char *n = text_of(entry, "n"), *e = text_of(entry, "e");
        json_auto_t *parameters = NULL;
        cjose_jwk_t *jwk;
        cjose_err error;

        if (!is_base64(wire_str(n)) || !is_base64(wire_str(e)))
                return NULL;
        parameters = json_pack("{s:s, s:s, s:s}", "kty", "RSA", "n", n, "e", e);
        jwk = parameters ? cjose_jwk_import_json(parameters, &error) : NULL;
        if (jwk && cjose_jwk_get_keysize(jwk, &error) < RSA_MIN_BITS)
                cjose_jwk_release(TAKE_PTR(jwk));
        return jwk;
}

static bool is_for_verifying(const json_t *entry)
{
        const json_t *operations = json_object_get(entry, "key_ops");
        bool listed = !json_is_array(operations);

        for (size_t i = 0; i < json_array_size(operations); i++)
                listed |= strcmp(json_string_value(json_array_get(operations, i)) ?: "", "verify") == 0;
        return listed && strcmp(text_of(entry, "use") ?: "sig", "sig") == 0;
}

/* A published symmetric key would let every reader sign tokens, so only public parameters are imported. */
static cjose_jwk_t *import_key(const json_t *entry)
{
        const char *type = text_of(entry, "kty") ?: "";

        if (!is_for_verifying(entry))
                return NULL;
        if (strcmp(type, "RSA") == 0)
                return import_rsa_key(entry);
        return strcmp(type, "EC") == 0 ? import_ec_key(entry) : NULL;
}

int key_set_parse(const char *json, size_t len, struct key_set **ret, struct reason *why)
{
        cleanup_with(key_set_freep) struct key_set *s = calloc(1, sizeof(*s));
        const json_t *entries;

        if (!s)
                return reason_set(why, "out of memory");
        s->document = json_loadb(json, len, 0, NULL);
        entries = json_object_get(s->document, "keys");
        if (!json_is_array(entries))
                return reason_set(why, "it is not a JSON Web Key Set; use the provider's jwks_uri");
        if (json_array_size(entries) > KEY_SET_MAX_KEYS)
                return reason_set(why, "it has more than %d keys", KEY_SET_MAX_KEYS);
        for (size_t i = 0; i < json_array_size(entries); i++) {
                const json_t *entry = json_array_get(entries, i);
                struct key key = {import_key(entry), entry};

                if (key.jwk)
                        s->keys[s->n++] = key;
        }
        *ret = TAKE_PTR(s);
        return 0;
}

struct key_set *key_set_free(struct key_set *s)
{
        if (!s)
                return NULL;
        for (size_t i = 0; i < s->n; i++)
                cjose_jwk_release(s->keys[i].jwk);
        json_decref(s->document);
        free(s);
        return NULL;
}

size_t key_set_count(const struct key_set *s)
{
        return s->n;
}

static int reject(struct token_verdict *v, const char *problem)
{
        v->problem = problem;
        return -EACCES;
}

static bool agree(const json_t *header, const json_t *entry, const char *name)
{
        return text_of(header, name) && strcmp(text_of(header, name), text_of(entry, name) ?: "") == 0;
}

/* 0 if the key is no candidate. As in Kafka, a key's own alg only chooses between several candidates. */
static int key_fit(const json_t *entry, const json_t *header, const char *algorithm)
{
        const struct curve *curve = strcmp(text_of(entry, "kty"), "EC") == 0 ? find_curve(entry) : NULL;
        int fit = FITS_TYPE;

        if ((algorithm[0] == 'E') != (curve != NULL) ||
            (text_of(header, "kid") && !agree(header, entry, "kid")))
                return 0;
        if (curve ? strcmp(curve->algorithm, algorithm) == 0
                  : !text_of(entry, "alg") || agree(header, entry, "alg"))
                fit |= FITS_ALGORITHM;
        if (agree(header, entry, "x5t") || agree(header, entry, "x5t#S256"))
                fit |= FITS_THUMBPRINT;
        return fit;
}

static int check_signature(const struct key_set *s, cjose_jws_t *jws, struct token_verdict *v)
{
        const json_t *header = cjose_jws_get_protected(jws);
        const char *algorithm = text_of(header, "alg") ?: "", *id = text_of(header, "kid");
        const struct key *key = NULL;
        const char *thumbprint = text_of(header, "x5t") ?: text_of(header, "x5t#S256");
        int best = 0, n_best = 0;
        cjose_err error;

        /* The sender chooses the algorithm. With "none" or an HMAC, it could sign without the private key. */
        if (!list_has("RS256,RS384,RS512,PS256,PS384,PS512,ES256,ES384,ES512", ',', algorithm))
                return reject(
                        v, "the token is not signed with RSA or ECDSA; get one from the identity provider");
        /* Such a parameter changes the token's meaning in a way that is unknown here (RFC 7515, 4.1.11). */
        if (json_object_get(header, "crit"))
                return reject(v, "the token has critical header parameters, which are not supported");
        (void)snprintf(v->key_id, sizeof(v->key_id), "%s", id ?: thumbprint ?: "");
        for (const struct key *k = s->keys; k < s->keys + s->n; k++) {
                int fit = key_fit(k->entry, header, algorithm);

                n_best = fit > best ? 1 : n_best + (fit == best);
                key = fit > best ? k : key;
                best = MAX(best, fit);
        }
        /* Trying each key would let one unauthenticated request cost many verifications. */
        if (key && cjose_jws_verify(jws, key->jwk, &error))
                return 0;
        /* The header describes a key that the provider may have added since the last reload. */
        if (best <= FITS_TYPE || (!id && thumbprint && best < FITS_THUMBPRINT)) {
                v->problem =
                        "the token's key is not in the key set; check sasl.oauthbearer.jwks.endpoint.url";
                return -ENOKEY;
        }
        if (!id && n_best > 1)
                return reject(v, "the token needs a kid, because the provider has several keys");
        return reject(v, "the token's signature is invalid");
}

/* Kafka trims the name. */
static bool take_user(const char *name, struct token_verdict *v)
{
        size_t len;

        while (*name && (unsigned char)*name <= ' ')
                name++;
        for (len = strlen(name); len > 0 && (unsigned char)name[len - 1] <= ' ';)
                len--;
        if (len == 0 || len >= sizeof(v->user))
                return false; /* a truncated name could be another user's */
        *(char *)mempcpy(v->user, name, len) = '\0';
        return true;
}

/* A token for another service must not open this one. So, as in Kafka, a broker that expects no audience
 * rejects every token that names one. */
static bool audience_matches(const json_t *claim, const char *expected)
{
        if (!claim)
                return !is_set(expected);
        for (size_t i = 0; i < json_array_size(claim); i++)
                if (list_has(expected, ',', json_string_value(json_array_get(claim, i)) ?: ""))
                        return true;
        return list_has(expected, ',', json_string_value(claim) ?: "");
}

static int check_times(const json_t *claims, double now_ms, double skew_ms, struct token_verdict *v)
{
        const json_t *expiry = json_object_get(claims, "exp"), *start = json_object_get(claims, "nbf");
        double left_ms = 1000 * json_number_value(expiry) - now_ms;

        /* A token without an expiry could never be withdrawn. Kafka requires iat as well. */
        if (!json_is_number(expiry) || !json_is_number(json_object_get(claims, "iat")) ||
            (start && !json_is_number(start)))
                return reject(v, "the token needs the claims exp and iat, and its times must be numbers");
        if (left_ms + skew_ms < 1)
                return reject(v, "the token has expired; get a new one, or check the clocks");
        if (1000 * json_number_value(start) > now_ms + skew_ms)
                return reject(v, "the token is not valid yet; check the clocks");
        v->lifetime_ms = (int64_t)MIN(left_ms >= 1 ? left_ms : left_ms + skew_ms, (double)INT32_MAX);
        return 0;
}

static bool take_until(struct wire_str *s, char separator, struct wire_str *ret)
{
        const char *end = s->len > 0 ? memchr(s->data, separator, (size_t)s->len) : NULL;

        if (!end)
                return false;
        *ret = (struct wire_str){s->data, (int32_t)(end - s->data)};
        *s = (struct wire_str){end + 1, s->len - ret->len - 1};
        return true;
}

static bool has_three_parts(struct wire_str token)
{
        struct wire_str header, payload;

        return take_until(&token, '.', &header) && take_until(&token, '.', &payload) && is_base64(header) &&
               is_base64(payload) && is_base64(token);
}

static void jws_releasep(cjose_jws_t **jws)
{
        cjose_jws_release(*jws);
}

int token_verify(const struct key_set *keys, const struct token_rules *rules, struct wire_str token,
                 int64_t now_real_ms, struct token_verdict *v)
{
        cjose_err error;
        cleanup_with(jws_releasep) cjose_jws_t *jws =
                has_three_parts(token) ? cjose_jws_import(token.data, (size_t)token.len, &error) : NULL;
        json_auto_t *claims = NULL;
        uint8_t *payload;
        size_t len;
        int r;

        *v = (struct token_verdict){0};
        r = jws ? check_signature(keys, jws, v)
                : reject(v, "the token is not a JWT with an RSA or ECDSA signature");
        if (r < 0)
                return r;
        if (cjose_jws_get_plaintext(jws, &payload, &len, &error))
                claims = json_loadb((char *)payload, len, JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL,
                                    NULL);
        if (!take_user(text_of(claims, rules->user_claim) ?: "", v))
                return reject(v, "the token has no user name of 1 to 255 bytes; check "
                                 "sasl.oauthbearer.sub.claim.name");
        /* A provider may sign for many tenants with the same keys. */
        if (strcmp(text_of(claims, "iss") ?: "", rules->issuer) != 0)
                return reject(v, "the token's issuer is not sasl.oauthbearer.expected.issuer");
        if (!audience_matches(json_object_get(claims, "aud"), rules->audiences))
                return reject(v, "the token's audience is not in sasl.oauthbearer.expected.audience");
        return check_times(claims, (double)now_real_ms, (double)rules->skew_ms, v);
}

static bool skip_prefix(struct wire_str *s, const char *prefix)
{
        int32_t n = (int32_t)strlen(prefix);

        if (s->len < n || strncasecmp(s->data, prefix, (size_t)n) != 0)
                return false;
        *s = (struct wire_str){s->data + n, s->len - n};
        return true;
}

int token_unwrap(struct wire_str message, struct wire_str *ret_authzid, struct wire_str *ret_token)
{
        struct wire_str authzid, field = WIRE_NULL_STR, token = {0};

        if (!skip_prefix(&message, "n,") || !take_until(&message, ',', &authzid) ||
            (authzid.len > 0 && !skip_prefix(&authzid, "a=")) || !skip_prefix(&message, "\1"))
                return -EBADMSG;
        while (take_until(&message, '\1', &field) && field.len > 0)
                if (skip_prefix(&field, "auth=Bearer "))
                        token = field;
        while (skip_prefix(&token, " "))
                continue;
        if (field.len != 0 || message.len != 0 || token.len == 0)
                return -EBADMSG;
        *ret_authzid = authzid;
        *ret_token = token;
        return 0;
}
