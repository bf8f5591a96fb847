/* Verifies signed JSON Web Tokens against a JSON Web Key Set. cjose decodes both and checks the signatures;
 * this file decides which keys, algorithms and claims are acceptable. No I/O or clock. A key set is
 * immutable, and any thread may use it. */
#pragma once

#include "base/reason.h"
#include "wire/types.h"

#define KEY_SET_MAX_KEYS 256
#define TOKEN_TEXT_SIZE  256

struct key_set;

/* Keeps the public RSA and EC keys that are fit for signatures, which may be none. -EINVAL with a reason. */
int key_set_parse(const char *json, size_t len, struct key_set **ret, struct reason *why) must_check;
struct key_set *key_set_free(struct key_set *s);
DEFINE_FREEP(struct key_set, key_set_free)
size_t key_set_count(const struct key_set *s);

struct token_rules {
        const char *issuer;    /* not empty */
        const char *audiences; /* separated by commas; "": the token must name none */
        const char *user_claim;
        int64_t skew_ms;
};

struct token_verdict {
        const char *problem;          /* static text, which may be sent to the client; NULL if accepted */
        char key_id[TOKEN_TEXT_SIZE]; /* unverified, and possibly truncated */
        char user[TOKEN_TEXT_SIZE];   /* "" unless the signature is valid */
        int64_t lifetime_ms;          /* from now; positive if accepted */
};

/* Always fills @v. 0: accepted; -ENOKEY: the set lacks the token's key; -EACCES. */
int token_verify(const struct key_set *keys, const struct token_rules *rules, struct wire_str token,
                 int64_t now_real_ms, struct token_verdict *v) must_check;

/* Splits a client's first OAUTHBEARER message (RFC 7628, section 3.1). The results point into it, and the
 * authorization ID may be empty. Extensions are ignored, as by Kafka's own validator. -EBADMSG. */
int token_unwrap(struct wire_str message, struct wire_str *ret_authzid, struct wire_str *ret_token)
        must_check;
