#include "client/oauth_token.h"

#define CURL_DISABLE_DEPRECATION /* the successor of CURLOPT_PROTOCOLS requires libcurl 7.85 */
#include <curl/curl.h>
#include <jansson.h>
#include <sasl/saslutil.h>
#include <sys/mman.h>

#include "base/portable.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/parse.h"
#include "base/process.h"
#include "base/text.h"
#include "transport/stores.h"

#define TIMEOUT_MS        30000
#define TEXT_MAX_BYTES    65536
#define LIFETIME_MAX_S    86400.0
#define RETRY_AFTER_MAX_S 300 /* a stop may be waiting for the token */
#define BLANKS            " \t\r\n"

/* The exp claim; 0 if @token is not a JWT. */
static double jwt_expiry_s(const char *token)
{
        const char *payload = strchr(token, '.');
        size_t len = payload ? strcspn(++payload, ".") : 0;
        cleanup_with(freep) char *text = calloc(2, len + 4);
        json_auto_t *claims = NULL;
        unsigned n;

        if (!text || len == 0)
                return 0;
        for (size_t i = 0; i < len; i++)
                text[i] = (char)(payload[i] == '-' ? '+' : payload[i] == '_' ? '/' : payload[i]);
        while (len % 4 != 0)
                text[len++] = '=';
        if (sasl_decode64(text, (unsigned)len, text + len, (unsigned)len, &n) == SASL_OK)
                claims = json_loadb(text + len, n, 0, NULL);
        return json_number_value(json_object_get(claims, "exp"));
}

/* Some servers send the number as a string. */
static double expires_in_s(const json_t *response)
{
        const json_t *value = json_object_get(response, "expires_in");
        int64_t seconds;

        if (json_is_string(value) && parse_int64(json_string_value(value), 0, INT32_MAX, &seconds) == 0)
                return (double)seconds;
        return json_number_value(value);
}

int oauth_token_parse(const char *text, int64_t now_real_ms, struct oauth_token *ret, struct reason *why)
{
        json_auto_t *response = NULL;
        double left_s, expiry_s;
        size_t len = 0;

        text += strspn(text, BLANKS);
        if (*text == '{') {
                response = json_loads(text, 0, NULL);
                text = json_string_value(json_object_get(response, "access_token"));
                if (!text)
                        return reason_set(why, "it is not JSON with an access_token");
        }
        /* A control character would end the token's field in the SASL message. */
        while (text[len] > ' ' && text[len] < 0x7f)
                len++;
        if (len == 0 || text[len + strspn(text + len, BLANKS)])
                return reason_set(why, "it is not a single token");
        ret->text = strndup(text, len);
        if (!ret->text)
                return reason_set(why, "out of memory");
        left_s = expires_in_s(response);
        expiry_s = jwt_expiry_s(ret->text);
        if (expiry_s > 0 && (left_s <= 0 || expiry_s - (double)now_real_ms / 1000 < left_s))
                left_s = expiry_s - (double)now_real_ms / 1000;
        ret->lifetime_ms = (int64_t)(1000 * MAX(0.0, MIN(left_s, LIFETIME_MAX_S)));
        return 0;
}

/* Another user may have chosen the command, so it must not control the terminal or forge log lines. The
 * text may contain a secret, and is therefore no part of a reason. */
static void relay_errors(struct buf *errors)
{
        if (errors->len == 0)
                return;
        for (uint8_t *c = errors->data; c < errors->data + errors->len; c++)
                if (*c < ' ' || *c > '~')
                        *c = *c < ' ' ? ' ' : '?';
        (void)fprintf(stderr, "token command: %.*s\n", (int)errors->len, errors->data);
}

static int run_command(const char *command, struct buf *out, struct reason *why)
{
        cleanup_with(buf_donep) struct buf errors = {0};
        const char *const argv[] = {"/bin/sh", "-c", command, NULL};
        const struct process_command c = {.argv = argv,
                                          .timeout_ms = TIMEOUT_MS,
                                          .output_max_bytes = TEXT_MAX_BYTES,
                                          .errors = &errors};
        int r = process_run(&c, out);

        relay_errors(&errors);
        if (r == -EMSGSIZE)
                return reason_set(why, "its output is too long");
        if (r == -ETIMEDOUT)
                return reason_set(why, "it did not finish within %d s", TIMEOUT_MS / 1000);
        if (r < 0)
                return reason_set(why, "%s", strerror(-r));
        return r > 0 ? reason_set(why, "it exited with status %d", r) : 0;
}

static size_t on_body(char *data, size_t size, size_t n, void *userdata)
{
        return buf_append(userdata, data, size * n) < 0 ? 0 : size * n;
}

/* Appends @prefix and @value, in the encoding of HTML forms if @encode. An unset value appends nothing. */
static bool append_value(struct buf *out, const char *prefix, const char *value, bool encode)
{
        char *encoded;
        bool ok;

        if (!is_set(value))
                return true;
        encoded = curl_easy_escape(NULL, value, 0);
        ok = encoded && buf_printf(out, "%s%s", prefix, encode ? encoded : value) == 0 && buf_cstr(out);
        curl_free(encoded);
        return ok;
}

/* libcurl before 7.77 reads CAs only from a PEM file. Leaves *ret_fd alone without a trust store. */
static int use_trust_store(CURL *curl, const struct tls_settings *trust, int *ret_fd, struct reason *why)
{
        cleanup_with(buf_donep) struct buf pem = {0};
        char path[32];

        if (stores_export_trust(trust, &pem, why) < 0)
                return -EINVAL;
        if (portable_ca_file() && curl_easy_setopt(curl, CURLOPT_CAINFO, portable_ca_file()) != CURLE_OK)
                return reason_set(why, "out of memory");
        if (pem.len == 0)
                return 0;
        *ret_fd = memfd_create("trust", MFD_CLOEXEC);
        (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", *ret_fd);
        if (*ret_fd < 0 || fs_write_full(*ret_fd, pem.data, pem.len) < 0 ||
            curl_easy_setopt(curl, CURLOPT_CAINFO, path) != CURLE_OK)
                return reason_set(why, "out of memory");
        (void)curl_easy_setopt(curl, CURLOPT_CAPATH, NULL); /* a TLS library without it has no default */
        return 0;
}

/* Like Java, it ignores proxies in the environment. It follows no redirect. */
static bool set_transfer(CURL *curl, const char *url, struct buf *response)
{
        return curl_easy_setopt(curl, CURLOPT_URL, url) == CURLE_OK &&
               curl_easy_setopt(curl, CURLOPT_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS)) ==
                       CURLE_OK &&
               curl_easy_setopt(curl, CURLOPT_PROXY, "") == CURLE_OK &&
               curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L) == CURLE_OK &&
               curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)TIMEOUT_MS) == CURLE_OK &&
               curl_easy_setopt(curl, CURLOPT_USERAGENT, "stepdown/" STEPDOWN_VERSION) == CURLE_OK &&
               curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body) == CURLE_OK &&
               curl_easy_setopt(curl, CURLOPT_WRITEDATA, (void *)response) == CURLE_OK;
}

static bool set_grant(CURL *curl, const struct oauth_settings *s)
{
        cleanup_with(buf_donep) struct buf form = {0}, user = {0}, secret = {0};
        bool encode = is_set(s->urlencode) && strcasecmp(s->urlencode, "true") == 0;

        return append_value(&form, "grant_type=", "client_credentials", false) &&
               append_value(&form, "&scope=", s->scope, true) &&
               append_value(&form, "&audience=", s->audience, true) &&
               append_value(&user, "", s->client_id, encode) &&
               append_value(&secret, "", s->client_secret, encode) &&
               curl_easy_setopt(curl, CURLOPT_USERNAME, (char *)user.data) == CURLE_OK &&
               curl_easy_setopt(curl, CURLOPT_PASSWORD, (char *)secret.data) == CURLE_OK &&
               curl_easy_setopt(curl, CURLOPT_COPYPOSTFIELDS, (char *)form.data) == CURLE_OK;
}

static int explain_status(long status, const struct buf *response, struct reason *why)
{
        json_auto_t *body =
                response->len > 0 ? json_loadb((char *)response->data, response->len, 0, NULL) : NULL;
        char code[64];

        text_copy(code, sizeof(code), json_string_value(json_object_get(body, "error")) ?: "");
        return reason_set(why, "HTTP status %ld%s%s%s", status, *code ? ", " : "", code,
                          status == 400 || status == 401 ? "; check the client ID, the secret and the scope"
                                                         : "");
}

static void curl_freep(CURL **curl)
{
        curl_easy_cleanup(*curl);
}

/* Returns the HTTP status, -EAGAIN if the network failed, or -EINVAL. */
static int transfer(CURL *curl, const char *url, const struct tls_settings *trust, struct buf *response,
                    struct reason *why)
{
        cleanup_with(closep) int trust_fd = -1;
        long status = 0;
        CURLcode code;

        if (!set_transfer(curl, url, response))
                return reason_set(why, "out of memory");
        if (strncasecmp(url, "https:", 6) == 0 && use_trust_store(curl, trust, &trust_fd, why) < 0)
                return -EINVAL;
        code = curl_easy_perform(curl);
        if (code == CURLE_WRITE_ERROR)
                return reason_set(why, "the response exceeds %zu bytes", response->ceiling);
        if (code == CURLE_PEER_FAILED_VERIFICATION)
                return reason_set(why, "%s; set the option ssl.truststore.location in sasl.jaas.config",
                                  curl_easy_strerror(code));
        if (code != CURLE_OK) {
                reason_format(why, "%s", curl_easy_strerror(code));
                return -EAGAIN;
        }
        (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status); /* 0 is reported as a failure */
        return (int)status;
}

static int request_token(const struct oauth_settings *s, struct buf *response, struct oauth_failure *failure,
                         struct reason *why)
{
        cleanup_with(curl_freep) CURL *curl = curl_easy_init();
        curl_off_t after_s = 0;
        int status;

        response->ceiling = TEXT_MAX_BYTES;
        if (!curl || !set_grant(curl, s))
                return reason_set(why, "out of memory");
        status = transfer(curl, s->url, &s->trust, response, why);
        failure->transient = status == -EAGAIN || status == 408 || status == 429 || status >= 500;
        if (curl_easy_getinfo(curl, CURLINFO_RETRY_AFTER, &after_s) == CURLE_OK && after_s > 0)
                failure->retry_after_ms = 1000 * MIN(after_s, (curl_off_t)RETRY_AFTER_MAX_S);
        if (status < 0)
                return status;
        return status == 200 || status == 201 ? 0 : explain_status(status, response, why);
}

static int on_progress(void *cancelled, curl_off_t to_receive, curl_off_t received, curl_off_t to_send,
                       curl_off_t sent)
{
        (void)to_receive, (void)received, (void)to_send, (void)sent;
        return *(_Atomic bool *)cancelled;
}

bool oauth_is_http(const char *url)
{
        return strncasecmp(url, "http://", 7) == 0 || strncasecmp(url, "https://", 8) == 0;
}

int oauth_download(const char *url, const struct tls_settings *trust, _Atomic bool *cancelled,
                   struct buf *out, struct reason *why)
{
        cleanup_with(curl_freep) CURL *curl = NULL;
        int r;

        if (!oauth_is_http(url)) {
                r = fs_read_file(without_file_scheme(url), out->ceiling, out);
                return r < 0 ? reason_set(why, "%s", strerror(-r)) : 0;
        }
        curl = curl_easy_init();
        if (!curl || curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress) != CURLE_OK ||
            curl_easy_setopt(curl, CURLOPT_XFERINFODATA, (void *)cancelled) != CURLE_OK ||
            curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L) != CURLE_OK)
                return reason_set(why, "out of memory");
        r = transfer(curl, url, trust, out, why);
        if (r < 0)
                return -EINVAL;
        return r == 200 ? 0 : reason_set(why, "HTTP status %d", r);
}

int oauth_settings_of_listener(const struct security_settings *s, struct arena *a, struct oauth_settings *ret,
                               struct reason *why)
{
        const struct {
                const char *option;
                char **member;
        } rows[] = {
                {"clientId", &ret->client_id},
                {"clientSecret", &ret->client_secret},
                {"scope", &ret->scope},
                {"ssl.truststore.location", &ret->trust.truststore_location},
                {"ssl.truststore.password", &ret->trust.truststore_password},
                {"ssl.truststore.certificates", &ret->trust.truststore_pem},
        };
        char word[JAAS_WORD_SIZE];

        *ret = (struct oauth_settings){.url = s->bearer.token_url,
                                       .jaas = security_jaas(s, SASL_OAUTHBEARER)};
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                if (jaas_option(ret->jaas, "", rows[i].option, word) <= 0)
                        continue;
                *rows[i].member = arena_strndup(a, word, strlen(word));
                if (!*rows[i].member)
                        return reason_set(why, "out of memory");
        }
        return 0;
}

enum source { FROM_COMMAND, FROM_SETTINGS, FROM_FILE, FROM_ENDPOINT };

/* *ret_name names the source in messages. For a file it is the path. */
static enum source source_of(const struct oauth_settings *s, const char **ret_name)
{
        *ret_name = is_set(s->command)      ? "stepdown.oauthbearer.token.command"
                    : is_set(s->token)      ? "oauth.access.token"
                    : is_set(s->token_file) ? s->token_file
                                            : without_file_scheme(s->url ?: "");
        if (is_set(s->command) || is_set(s->token))
                return is_set(s->command) ? FROM_COMMAND : FROM_SETTINGS;
        return is_set(s->url) && *ret_name == s->url ? FROM_ENDPOINT : FROM_FILE;
}

int oauth_token_prepare(const struct oauth_settings *s, struct reason *why)
{
        const char *name;
        enum source source = source_of(s, &name);

        if (!*name)
                return reason_set(why,
                                  "OAUTHBEARER needs sasl.oauthbearer.token.endpoint.url or "
                                  "stepdown.oauthbearer.token.command; Java callback handlers are not run");
        if (source != FROM_ENDPOINT)
                return 0;
        if (!oauth_is_http(s->url))
                return reason_set(
                        why,
                        "sasl.oauthbearer.token.endpoint.url must start with https://, http:// or file:");
        if (!is_set(s->client_id) || !is_set(s->client_secret))
                return reason_set(why,
                                  "the token endpoint needs clientId and clientSecret in sasl.jaas.config; "
                                  "for another grant, set stepdown.oauthbearer.token.command");
        return curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK
                       ? 0
                       : reason_set(why, "cannot initialize libcurl");
}

bool oauth_token_is_local(const struct oauth_settings *s)
{
        const char *name;
        enum source source = source_of(s, &name);

        return source == FROM_FILE || source == FROM_SETTINGS;
}

int oauth_token_fetch(const struct oauth_settings *s, struct oauth_token *ret, struct oauth_failure *failure)
{
        cleanup_with(buf_donep) struct buf text = {0};
        struct reason cause = {"out of memory"};
        const char *name;
        enum source source = source_of(s, &name);
        int r;

        *failure = (struct oauth_failure){0};
        if (source == FROM_COMMAND)
                r = run_command(s->command, &text, &cause);
        else if (source == FROM_ENDPOINT)
                r = request_token(s, &text, failure, &cause);
        else if (source == FROM_SETTINGS)
                r = buf_append_str(&text, s->token);
        else if ((r = fs_read_text(name, TEXT_MAX_BYTES, &text)) < 0)
                reason_format(&cause, "%s", fs_text_error(r));
        if (r < 0 || !buf_cstr(&text) || oauth_token_parse(buf_cstr(&text), clock_real_ms(), ret, &cause) < 0)
                return reason_set(&failure->why, "cannot get an OAuth token from %.200s: %.500s", name,
                                  cause.text);
        if (oauth_token_is_local(s))
                ret->lifetime_ms = 0;
        return 0;
}
