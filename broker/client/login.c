#include "client/login.h"

#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include "auth/sasl.h"
#include "wire/api_versions.h"
#include "wire/cursor.h"
#include "wire/error.h"
#include "wire/sasl_authenticate.h"
#include "wire/sasl_handshake.h"

#define RESPONSE_MAX_BYTES 65536
#define ROUNDS_MAX         3

static struct {
        int protocol, mechanism;
        struct tls_context *tls;
        char user[JAAS_WORD_SIZE], password[JAAS_WORD_SIZE];
} identity;

struct login {
        pthread_t thread;
        int fd, done_fd;
        const char *host, *client_id;
        struct arena arena;
        struct login_result result;
};

static bool find_credential(const char *direct, const char *jaas, const char *option,
                            char out[JAAS_WORD_SIZE])
{
        return is_set(direct) ? snprintf(out, JAAS_WORD_SIZE, "%s", direct) < JAAS_WORD_SIZE
                              : jaas_option(jaas, "", option, out) > 0;
}

static int configure_sasl(const struct security_settings *s, struct reason *why)
{
        const char *jaas;

        identity.mechanism = find_name(sasl_mechanism_names, wire_str(s->mechanism));
        if (identity.mechanism < 0)
                return reason_set(why, "set sasl.mechanism to PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512");
        jaas = security_jaas(s, identity.mechanism);
        if (!find_credential(s->username, jaas, "username", identity.user) ||
            !find_credential(s->password, jaas, "password", identity.password))
                return reason_set(why, "SASL needs a sasl.jaas.config with a username and a password");
        return sasl_library_init(why);
}

int login_configure(const struct security_settings *s, struct reason *why)
{
        identity.tls = tls_context_free(identity.tls);
        identity.protocol = is_set(s->protocol) ? find_name(security_protocol_names, wire_str(s->protocol))
                                                : PROTOCOL_PLAINTEXT;
        if (identity.protocol < 0)
                return reason_set(why, "set security.protocol to PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
        if (security_settings_check(s, why) < 0 ||
            (PROTOCOL_HAS_SASL(identity.protocol) && configure_sasl(s, why) < 0))
                return -EINVAL;
        return PROTOCOL_HAS_TLS(identity.protocol) ? tls_context_new(&s->tls, false, &identity.tls, why) : 0;
}

bool login_is_needed(void)
{
        return identity.protocol != PROTOCOL_PLAINTEXT;
}

struct tls_context *login_tls_context(void)
{
        return identity.tls;
}

/* No timeout: the owner cancels the login. */
static void await(const struct login *l, int events)
{
        (void)poll(&(struct pollfd){.fd = l->fd, .events = (short)events}, 1, -1);
}

static int transfer(struct login *l, int direction, void *data, size_t len)
{
        for (struct iovec iov = {data, len}; iov.iov_len > 0;) {
                ssize_t n = direction == POLLIN ? stream_read(l->fd, l->result.tls, &iov, 1)
                                                : stream_write(l->fd, l->result.tls, &iov, 1, 0);

                if (n == -EAGAIN)
                        await(l, direction);
                else if (n <= 0)
                        return -ECONNRESET;
                else
                        iov = (struct iovec){(char *)iov.iov_base + n, iov.iov_len - (size_t)n};
        }
        return 0;
}

static int ask(struct login *l, int16_t key, const void *request, void *response)
{
        cleanup_with(buf_donep) struct buf out = {0};
        const struct wire_api *api = wire_api_find(key);
        uint8_t prefix[4], *frame = NULL;
        int32_t correlation_id;

        if (wire_encode_request(api->request, 1, 0, l->client_id, request, &out) < 0)
                return reason_set(&l->result.why, "out of memory");
        (void)transfer(l, POLLOUT, out.data, out.len); /* after a failure, the read may find a TLS alert */
        if (transfer(l, POLLIN, prefix, sizeof(prefix)) == 0 && load_be32(prefix) <= RESPONSE_MAX_BYTES)
                frame = arena_alloc(&l->arena, 1, load_be32(prefix) + 1);
        if (frame && transfer(l, POLLIN, frame, load_be32(prefix)) == 0 &&
            wire_decode_response(api->response, 1, frame, load_be32(prefix), &l->arena, &correlation_id,
                                 response) == 0)
                return 0;
        if (!l->result.tls)
                return reason_set(&l->result.why, "no response to %s; check security.protocol", api->name);
        tls_stream_explain(l->result.tls, &l->result.why);
        return -EINVAL;
}

static int exchange_tokens(struct login *l, struct sasl_exchange *x)
{
        struct sasl_authenticate_response res = {0};
        struct sasl_authenticate_request req;
        int r = 0;

        for (int round = 0; r == 0 && round < ROUNDS_MAX; round++) {
                r = sasl_exchange_step(x, res.auth_bytes, &req.auth_bytes);
                if (r >= 0 && req.auth_bytes.len > 0 && ask(l, KEY_SASL_AUTHENTICATE, &req, &res) < 0)
                        return -EINVAL;
                if (res.error_code != KAFKA_NONE)
                        return reason_set(&l->result.why,
                                          "authentication with %s failed: wrong user name or password",
                                          sasl_mechanism_names[identity.mechanism]);
        }
        l->result.lifetime_ms = MIN(res.session_lifetime_ms, (int64_t)INT32_MAX);
        return r == 1 ? 0
                      : reason_set(&l->result.why,
                                   "the broker did not prove that it has the user's credential");
}

static int authenticate(struct login *l)
{
        cleanup_with(sasl_exchange_freep) struct sasl_exchange *x =
                sasl_exchange_log_in(identity.mechanism, identity.user, identity.password);
        const char *mechanism = sasl_mechanism_names[identity.mechanism];
        struct sasl_handshake_response res;

        if (!x)
                return reason_set(&l->result.why,
                                  "cannot start SASL; the user name must have 1 to 255 bytes");
        if (ask(l, KEY_SASL_HANDSHAKE, &(struct sasl_handshake_request){wire_str(mechanism)}, &res) < 0)
                return -EINVAL;
        if (res.error_code != KAFKA_NONE)
                return reason_set(&l->result.why,
                                  "the listener does not offer SASL with %s; check security.protocol and "
                                  "sasl.mechanism",
                                  mechanism);
        return exchange_tokens(l, x);
}

static void *run(void *userdata)
{
        struct login *l = userdata;
        struct api_versions_response versions;
        int r = 0;

        if (identity.tls && tls_stream_new(identity.tls, l->fd, l->host, &l->result.tls) < 0)
                r = reason_set(&l->result.why, "out of memory");
        while (l->result.tls && (r = tls_stream_handshake(l->result.tls, &l->result.why)) > 0)
                await(l, r);
        /* In TLS 1.3, a rejected client certificate shows only at the first read. */
        if (r == 0)
                r = PROTOCOL_HAS_SASL(identity.protocol)
                            ? authenticate(l)
                            : ask(l, KEY_API_VERSIONS, &(struct api_versions_request){0}, &versions);
        l->result.error = r < 0 ? -EKEYREJECTED : 0;
        (void)eventfd_write(l->done_fd, 1);
        return NULL;
}

int login_start(int fd, const char *host, const char *client_id, struct login **ret, int *ret_done_fd)
{
        cleanup_with(closep) int done_fd = eventfd(0, EFD_CLOEXEC);
        cleanup_with(freep) struct login *l = done_fd < 0 ? NULL : malloc(sizeof(*l));

        if (!l)
                return -errno;
        *l = (struct login){.fd = fd, .done_fd = done_fd, .host = host, .client_id = client_id};
        if (pthread_create(&l->thread, NULL, run, l) != 0)
                return -ENOMEM;
        *ret = TAKE_PTR(l);
        *ret_done_fd = TAKE_FD(done_fd);
        return 0;
}

struct login *login_finish(struct login *l, struct login_result *ret)
{
        if (!l)
                return NULL;
        if (!ret)
                (void)shutdown(l->fd, SHUT_RDWR);
        pthread_join(l->thread, NULL);
        if (ret)
                *ret = l->result;
        else
                tls_stream_free(l->result.tls);
        closep(&l->done_fd);
        arena_done(&l->arena);
        free(l);
        return NULL;
}
