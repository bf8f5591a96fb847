#include "cli/credentials/secret_files.h"

#include <gnutls/crypto.h>
#include <inttypes.h>
#include <string.h>

#include "base/fs.h"

#define PASSWORD_BYTES 24
#define FILE_MAX_BYTES (1024 * 1024)
#define GATE_SECRET    "stepdown-gate-credentials"

struct secret {
        const char *name, *dir;
        const char *const *keys; /* files in @dir; ends with NULL */
};

static int read_file(const char *path, struct buf *content, struct reason *why)
{
        int r = fs_read_file(path, FILE_MAX_BYTES, content);

        if (r == 0 && content->len == 0)
                return reason_set(why, "%s is empty; restore it, or delete it if no cluster uses it", path);
        return r < 0 ? reason_set(why, "cannot read %s: %s", path, strerror(-r)) : 0;
}

/* @r is the result of making @content. */
static int store(int r, const struct buf *content, const char *path, struct reason *why)
{
        r = r ?: fs_write_private(path, content->data, content->len);
        return r < 0 ? reason_set(why, "cannot write %s: %s", path, strerror(-r)) : 1;
}

static int store_if_changed(int r, const struct buf *content, const char *path, struct reason *why)
{
        cleanup_with(buf_donep) struct buf previous = {0};

        if (r == 0 && fs_read_file(path, FILE_MAX_BYTES, &previous) == 0 && previous.len == content->len &&
            memcmp(previous.data, content->data, content->len) == 0)
                return 0;
        return store(r, content, path, why);
}

static bool is_missing(const char *path)
{
        return access(path, F_OK) < 0 && errno == ENOENT;
}

int secret_provide_password(const char *path, const char *prefix, struct reason *why)
{
        cleanup_with(buf_donep) struct buf text = {0};
        unsigned char bytes[PASSWORD_BYTES];
        int r;

        if (!is_missing(path))
                return read_file(path, &text, why);
        r = gnutls_rnd(GNUTLS_RND_KEY, bytes, sizeof(bytes)) < 0 ? -EIO : buf_append_str(&text, prefix);
        for (size_t i = 0; r == 0 && i < sizeof(bytes); i++)
                r = buf_printf(&text, "%02x", bytes[i]);
        /* Without a line end, which would become part of a variable that a pod takes from the Secret. */
        return store(r, &text, path, why);
}

/* As a quoted JAAS value inside a properties file, each of which has its own escapes. */
static int append_password(struct buf *out, const struct buf *password)
{
        int r = 0;

        for (size_t i = 0; r == 0 && i < password->len && !strchr("\r\n", password->data[i]); i++)
                r = buf_printf(out, "%s%c", strchr("\"\\", password->data[i]) ? "\\\\\\" : "",
                               password->data[i]);
        return r;
}

static int append_as_one_line(struct buf *out, const struct buf *pem)
{
        int r = 0;

        for (size_t i = 0; r == 0 && i < pem->len; i++)
                if (pem->data[i] != '\r')
                        r = pem->data[i] == '\n' ? buf_append_str(out, "\\n")
                                                 : buf_append(out, &pem->data[i], 1);
        return r;
}

/* It contains the CA instead of its path, so that it can be copied alone. */
int secret_provide_client(const char *path, struct reason *why)
{
        cleanup_with(buf_donep) struct buf text = {0}, password = {0}, ca = {0};
        int r;

        if (!is_missing(path))
                return 0;
        if (read_file(SHARED_DIR "/admin", &password, why) < 0 ||
            read_file(SHARED_DIR "/ca.crt", &ca, why) < 0)
                return -EINVAL;
        r = buf_append_str(&text, "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n"
                                  "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule "
                                  "required username=\"admin\" password=\"");
        r = r ?: append_password(&text, &password);
        r = r ?: buf_append_str(&text, "\";\nssl.truststore.type=PEM\nssl.truststore.certificates=");
        r = r ?: append_as_one_line(&text, &ca);
        return store(r ?: buf_append_str(&text, "\n"), &text, path, why);
}

static int append_entry(struct buf *out, const char *dir, const char *key, struct reason *why)
{
        cleanup_with(buf_donep) struct buf content = {0};
        gnutls_datum_t encoded = {0};
        char path[64];
        int r;

        (void)snprintf(path, sizeof(path), "%s/%s", dir, key);
        if (read_file(path, &content, why) < 0)
                return -EINVAL;
        r = gnutls_base64_encode2(&(gnutls_datum_t){content.data, (unsigned)content.len}, &encoded);
        r = r ?: buf_printf(out, "  %s: \"%.*s\"\n", key, (int)encoded.size, (const char *)encoded.data);
        gnutls_free(encoded.data);
        return r < 0 ? reason_set(why, "out of memory") : 0;
}

static int provide_secret(const struct secret *s, const char *path, const char *namespace, uint32_t ca_id,
                          struct reason *why)
{
        cleanup_with(buf_donep) struct buf text = {0};
        int r = buf_printf(&text,
                           "apiVersion: v1\nkind: Secret\nmetadata:\n  name: %s\n"
                           "  namespace: \"%s\"\ntype: stepdown/only-from-the-directory-of-ca-%08" PRIx32
                           "\ndata:\n",
                           s->name, namespace, ca_id);

        for (const char *const *key = s->keys; *key; key++)
                if (append_entry(&text, s->dir, *key, why) < 0)
                        return -EINVAL;
        return store_if_changed(r, &text, path, why);
}

int secret_provide_manifest(const char *path, const char *namespace, uint32_t ca_id, struct reason *why)
{
        static const char *const keys[] = {"ca.crt", "tls.crt", "tls.key", "broker",
                                           "admin",  "token",   "digest",  NULL};

        return provide_secret(&(struct secret){"stepdown-credentials", SHARED_DIR, keys}, path, namespace,
                              ca_id, why);
}

int secret_provide_gate_manifest(const char *path, const char *namespace, uint32_t ca_id, struct reason *why)
{
        static const char *const keys[] = {"tls.crt", "tls.key", NULL};

        return provide_secret(&(struct secret){GATE_SECRET, GATE_DIR, keys}, path, namespace, ca_id, why);
}

int secret_provide_gate_values(const char *path, struct reason *why)
{
        cleanup_with(buf_donep) struct buf text = {0}, token = {0}, ca = {0};
        int r;

        if (read_file(GATE_DIR "/token", &token, why) < 0 || read_file(GATE_DIR "/ca.crt", &ca, why) < 0)
                return -EINVAL;
        r = buf_append_str(&text, "evictionGate:\n  secretName: " GATE_SECRET "\n  token: \"");
        r = r ?: append_password(&text, &token);
        r = r ?: buf_append_str(&text, "\"\n  caBundle: \"");
        r = r ?: append_as_one_line(&text, &ca);
        return store_if_changed(r ?: buf_append_str(&text, "\"\n"), &text, path, why);
}
