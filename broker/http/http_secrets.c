/* Files in, checked as a whole: a certificate without its key, or a key of another certificate, is refused
 * here and not at the first client's handshake. */
#include "http/http_secrets.h"

#include <errno.h>
#include <gnutls/x509.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "transport/own_certificate.h"

#define FILE_BYTES  (256 * 1024)
#define TOKEN_BYTES 4000 /* said in words below */
#define CHAIN_MAX   16

struct http_secrets {
        char *token; /* NULL: none */
        gnutls_pcert_st chain[CHAIN_MAX];
        unsigned n_chain;
        gnutls_privkey_t key;
        gnutls_x509_trust_list_t clients; /* NULL: no client certificate is asked for */
};

static int fail(int error, char **ret_error, const char *fmt, ...) printf_like(3, 4);

static int fail(int error, char **ret_error, const char *fmt, ...)
{
        va_list ap;

        va_start(ap, fmt);
        if (vasprintf(ret_error, fmt, ap) < 0)
                *ret_error = NULL;
        va_end(ap);
        return error;
}

static bool is_given(const char *path)
{
        return path && path[0] != '\0';
}

/* One file of the configuration, and what its key is called there. */
struct source {
        const char *prefix, *key, *path;
};

#define SOURCE(files, member, name)                                                                          \
        ((struct source){(files)->prefix ? (files)->prefix : "http", name, (files)->member})

static int reject(const struct source *s, char **ret_error, const char *why, const char *more)
{
        return fail(-EINVAL, ret_error, "%s.%s %s: %s%s%s", s->prefix, s->key, s->path, why, more ? ": " : "",
                    more ? more : "");
}

/* NUL-terminated. */
static int read_file(const struct source *from, struct buf *b, char **ret_error)
{
        int r;

        buf_init(b, FILE_BYTES + 1);
        r = fs_read_text(from->path, FILE_BYTES, b);
        if (r < 0)
                (void)reject(from, ret_error, fs_text_error(r), NULL);
        return r;
}

static void wipe(struct buf *b)
{
        if (b->data)
                explicit_bzero(b->data, b->len);
        buf_done(b);
}

/* Editors leave blanks around a token, and HTTP does not preserve them. */
static const char *trim_token(const char *text, size_t *ret_len)
{
        size_t len;

        text += strspn(text, " \t");
        len = strcspn(text, "\r\n");
        while (len > 0 && (text[len - 1] == ' ' || text[len - 1] == '\t'))
                len--;
        *ret_len = len;
        return text;
}

static int read_token(struct http_secrets *s, const struct source *from, char **ret_error)
{
        cleanup_with(wipe) struct buf b = {0};
        const char *token;
        size_t len;
        int r;

        r = read_file(from, &b, ret_error);
        if (r < 0)
                return r;
        token = trim_token((const char *)b.data, &len);
        if (len == 0 || len > TOKEN_BYTES)
                return reject(from, ret_error, "its first line must be the token, of at most 4000 bytes",
                              NULL);
        s->token = strndup(token, len);
        return s->token ? 0 : -ENOMEM;
}

static int read_chain(struct http_secrets *s, const struct source *from, char **ret_error)
{
        cleanup_with(wipe) struct buf b = {0};
        gnutls_datum_t pem;
        unsigned n = CHAIN_MAX;
        int r;

        r = read_file(from, &b, ret_error);
        if (r < 0)
                return r;
        pem = (gnutls_datum_t){b.data, (unsigned)b.len};
        r = gnutls_pcert_list_import_x509_raw(s->chain, &n, &pem, GNUTLS_X509_FMT_PEM,
                                              GNUTLS_X509_CRT_LIST_FAIL_IF_UNSORTED);
        if (r < 0)
                return reject(from, ret_error, "it must contain PEM certificates, the server's own first",
                              gnutls_strerror(r));
        s->n_chain = n;
        return 0;
}

static int read_key(struct http_secrets *s, const struct source *from, char **ret_error)
{
        cleanup_with(wipe) struct buf b = {0};
        gnutls_datum_t pem;
        int r;

        r = read_file(from, &b, ret_error);
        if (r < 0)
                return r;
        pem = (gnutls_datum_t){b.data, (unsigned)b.len};
        r = gnutls_privkey_init(&s->key);
        if (r < 0)
                return -ENOMEM;
        r = gnutls_privkey_import_x509_raw(s->key, &pem, GNUTLS_X509_FMT_PEM, NULL, 0);
        if (r < 0)
                return reject(from, ret_error, "it must contain a PEM key without a passphrase",
                              gnutls_strerror(r));
        return 0;
}

/* The key's own public half against the certificate's, by their ids. */
static int check_pair(const struct http_secrets *s, const struct http_files *files, char **ret_error)
{
        unsigned char of_key[64] = {0}, of_cert[64] = {0};
        size_t n_key = sizeof(of_key), n_cert = sizeof(of_cert);
        gnutls_pubkey_t pub = NULL;
        bool same = gnutls_pubkey_init(&pub) == 0 && gnutls_pubkey_import_privkey(pub, s->key, 0, 0) == 0 &&
                    gnutls_pubkey_get_key_id(pub, 0, of_key, &n_key) == 0 &&
                    gnutls_pubkey_get_key_id(s->chain[0].pubkey, 0, of_cert, &n_cert) == 0 &&
                    n_key == n_cert && memcmp(of_key, of_cert, n_key) == 0;

        if (pub)
                gnutls_pubkey_deinit(pub);
        if (same)
                return 0;
        return reject(&SOURCE(files, key, "tls.key.file"), ret_error,
                      "the key does not match the certificate in", files->cert);
}

static int read_clients(struct http_secrets *s, const struct source *from, char **ret_error)
{
        cleanup_with(wipe) struct buf b = {0};
        gnutls_datum_t pem;
        int r;

        r = read_file(from, &b, ret_error);
        if (r < 0)
                return r;
        pem = (gnutls_datum_t){b.data, (unsigned)b.len};
        if (gnutls_x509_trust_list_init(&s->clients, 0) < 0)
                return -ENOMEM;
        r = gnutls_x509_trust_list_add_trust_mem(s->clients, &pem, NULL, GNUTLS_X509_FMT_PEM, 0, 0);
        if (r <= 0)
                return reject(from, ret_error, "it must contain PEM CA certificates",
                              r < 0 ? gnutls_strerror(r) : NULL);
        return 0;
}

static int load(struct http_secrets *s, const struct http_files *f, char **ret_error)
{
        const struct source token = SOURCE(f, token, "token.file"), cert = SOURCE(f, cert, "tls.cert.file"),
                            key = SOURCE(f, key, "tls.key.file"),
                            ca = SOURCE(f, client_ca, "tls.client.ca.file");
        int r = 0;

        if (is_given(f->cert) != is_given(f->key))
                return reject(is_given(f->cert) ? &cert : &key, ret_error,
                              "set both the certificate and the key", NULL);
        if (is_given(f->client_ca) && !is_given(f->cert))
                return reject(&ca, ret_error,
                              "client certificates require TLS; also set the listener's certificate and key",
                              NULL);
        if (is_given(f->token))
                r = read_token(s, &token, ret_error);
        if (r == 0 && is_given(f->cert))
                r = read_chain(s, &cert, ret_error);
        if (r == 0 && is_given(f->key))
                r = read_key(s, &key, ret_error);
        if (r == 0 && is_given(f->key))
                r = check_pair(s, f, ret_error);
        if (r == 0 && is_given(f->client_ca))
                r = read_clients(s, &ca, ret_error);
        return r;
}

int http_secrets_load(const struct http_files *files, struct http_secrets **ret, char **ret_error)
{
        cleanup_with(http_secrets_freep) struct http_secrets *s = calloc(1, sizeof(*s));
        int r;

        *ret_error = NULL;
        if (!s)
                return -ENOMEM;
        r = load(s, files, ret_error);
        if (r < 0)
                return r;
        *ret = TAKE_PTR(s);
        return 0;
}

int http_files_check(const struct http_files *files, char **ret_error)
{
        cleanup_with(http_secrets_freep) struct http_secrets *s = NULL;

        return http_secrets_load(files, &s, ret_error);
}

struct http_secrets *http_secrets_free(struct http_secrets *s)
{
        if (!s)
                return NULL;
        if (s->token)
                explicit_bzero(s->token, strlen(s->token));
        free(s->token);
        for (unsigned i = 0; i < s->n_chain; i++)
                gnutls_pcert_deinit(&s->chain[i]);
        if (s->key)
                gnutls_privkey_deinit(s->key);
        if (s->clients)
                gnutls_x509_trust_list_deinit(s->clients, 1);
        free(s);
        return NULL;
}

int64_t http_secrets_expiry_s(const struct http_secrets *s)
{
        int64_t earliest = INT64_MAX;

        for (unsigned i = 0; i < s->n_chain; i++) {
                gnutls_x509_crt_t certificate;

                /* Without memory the time is unknown, which must not look like a distant one. */
                if (gnutls_pcert_export_x509((gnutls_pcert_st *)&s->chain[i], &certificate) < 0)
                        return 0;
                earliest = MIN(earliest, (int64_t)gnutls_x509_crt_get_expiration_time(certificate));
                gnutls_x509_crt_deinit(certificate);
        }
        return earliest;
}

/* A set of enum certificate_fault. Without memory, the worst is assumed. */
static unsigned faults_of(const struct http_secrets *s, const char *host)
{
        unsigned faults = http_secrets_expiry_s(s) < time(NULL) ? CERTIFICATE_EXPIRED : 0;
        gnutls_x509_crt_t leaf;

        if (s->n_chain == 0 || gnutls_pcert_export_x509((gnutls_pcert_st *)&s->chain[0], &leaf) < 0)
                return faults;
        faults |= own_certificate_leaf_faults(leaf, host);
        gnutls_x509_crt_deinit(leaf);
        return faults;
}

int http_secrets_check_renewal(const struct http_secrets *old, const struct http_secrets *fresh,
                               const char *host, char **ret_error)
{
        struct reason why;

        return own_certificate_check_renewal(faults_of(old, host), faults_of(fresh, host), host, &why) < 0
                       ? fail(-EINVAL, ret_error, "%s", why.text)
                       : 0;
}

int http_secrets_present(const struct http_secrets *s, gnutls_session_t session, gnutls_pcert_st **ret_chain,
                         unsigned *ret_n, gnutls_privkey_t *ret_key)
{
        if (s->n_chain == 0)
                return -1;
        if (s->clients) {
                gnutls_certificate_server_set_request(session, GNUTLS_CERT_REQUEST);
                /* Without the names of the CAs: the list would be that of the start, not of the last reload.
                 */
                gnutls_certificate_send_x509_rdn_sequence(session, 1);
        }
        *ret_chain = (gnutls_pcert_st *)s->chain;
        *ret_n = s->n_chain;
        *ret_key = s->key;
        return 0;
}

static bool token_ok(const char *want, const char *got)
{
        size_t n = strlen(want), len;
        unsigned char differ = 0;

        if (!got || strncmp(got, "Bearer ", 7) != 0)
                return false;
        got = trim_token(got + 7, &len);
        if (len != n)
                return false;
        for (size_t i = 0; i < n; i++) /* in constant time */
                differ |= (unsigned char)(got[i] ^ want[i]);
        return differ == 0;
}

/* Signed by one of the CAs, for this purpose, and valid today. */
static bool certificate_ok(gnutls_x509_trust_list_t trust, gnutls_session_t session)
{
        gnutls_typed_vdata_st purpose = {.type = GNUTLS_DT_KEY_PURPOSE_OID,
                                         .data = (unsigned char *)(uintptr_t)GNUTLS_KP_TLS_WWW_CLIENT};
        const gnutls_datum_t *raw;
        gnutls_x509_crt_t chain[CHAIN_MAX];
        unsigned n_raw = 0, n = 0, status = ~0U;
        int r = 0;

        raw = gnutls_certificate_get_peers(session, &n_raw);
        for (; raw && r == 0 && n < MIN(n_raw, (unsigned)CHAIN_MAX); n++) {
                if (gnutls_x509_crt_init(&chain[n]) < 0)
                        break;
                r = gnutls_x509_crt_import(chain[n], &raw[n], GNUTLS_X509_FMT_DER);
        }
        if (n > 0 && r == 0)
                r = gnutls_x509_trust_list_verify_crt2(trust, chain, n, &purpose, 1, 0, &status, NULL);
        for (unsigned i = 0; i < n; i++)
                gnutls_x509_crt_deinit(chain[i]);
        return n > 0 && r == 0 && status == 0;
}

void http_secrets_renew_token(struct http_secrets *s, const struct http_files *files)
{
        cleanup_with(freep) char *error = NULL;
        char *previous = s->token;

        if (!previous || read_token(s, &SOURCE(files, token, "token.file"), &error) < 0) {
                s->token = previous;
                return;
        }
        explicit_bzero(previous, strlen(previous));
        free(previous);
}

bool http_secrets_ask_for_credentials(const struct http_secrets *s)
{
        return s->token || s->clients;
}

bool http_secrets_allow(const struct http_secrets *s, const char *authorization, gnutls_session_t session)
{
        if (s->token && token_ok(s->token, authorization))
                return true;
        return s->clients && session && certificate_ok(s->clients, session);
}

bool http_secrets_has_token(const struct http_secrets *s)
{
        return s->token != NULL;
}
