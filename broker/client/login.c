#include "client/login.h"

#include <assert.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include "base/text.h"
#include "base/thread.h"
#include "client/identity.h"
#include "client/oauth_token.h"
#include "wire/api_versions.h"
#include "wire/cursor.h"
#include "wire/error.h"
#include "wire/sasl_authenticate.h"
#include "wire/sasl_handshake.h"

#define RESPONSE_MAX_BYTES 65536
#define EXIT_WAIT_MS       200

struct login {
        _Atomic int refs; /* the owner's and the thread's */
        atomic_bool ended;
        int fd, done_fd;
        const char *client_id, *mechanism;
        struct identity *as; /* a reference; NULL: the process's */
        struct sasl_channel channel;
        struct arena arena;
        struct login_result result;
};

static _Atomic int n_threads;
static struct tls_context *broker_tls;

static int make_broker_sasl(const struct security_settings *s, struct identity *id, struct reason *why)
{
        struct oauth_settings oauth;

        if (find_name(sasl_mechanism_names, wire_str(s->mechanism)) != SASL_OAUTHBEARER)
                return sasl_password_new(s, &id->sasl, why);
        if (!is_set(s->bearer.token_url))
                return reason_set(why,
                                  "OAUTHBEARER between brokers needs sasl.oauthbearer.token.endpoint.url");
        return oauth_settings_of_listener(s, &id->strings, &oauth, why) < 0
                       ? -EINVAL
                       : sasl_oauth_new(&oauth, &id->sasl, why);
}

int login_configure(const struct security_settings *s, struct reason *why)
{
        cleanup_with(identity_unrefp) struct identity *id = NULL;

        if (identity_new(s, &id, why) < 0 ||
            (PROTOCOL_HAS_SASL(id->protocol) && make_broker_sasl(s, id, why) < 0))
                return -EINVAL;
        broker_tls = id->tls;
        identity_install(TAKE_PTR(id), false);
        return 0;
}

struct tls_context *login_tls_context(void)
{
        return broker_tls;
}

bool login_is_needed(struct identity *as)
{
        cleanup_with(identity_unrefp) struct identity *id = as ? identity_ref(as) : identity_get();

        return id && id->protocol != PROTOCOL_PLAINTEXT;
}

static struct login *login_unref(struct login *l)
{
        if (!l || atomic_fetch_sub(&l->refs, 1) > 1)
                return NULL;
        tls_stream_free(l->result.tls);
        identity_unref(l->as);
        if (l->channel.cancelled)
                closep(&l->fd);
        closep(&l->done_fd);
        arena_done(&l->arena);
        free(l);
        return NULL;
}
DEFINE_FREEP(struct login, login_unref)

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
                return reason_set(&l->channel.why, "out of memory");
        (void)transfer(l, POLLOUT, out.data, out.len); /* after a failure, the read may find a TLS alert */
        if (transfer(l, POLLIN, prefix, sizeof(prefix)) == 0 && load_be32(prefix) <= RESPONSE_MAX_BYTES)
                frame = arena_alloc(&l->arena, 1, load_be32(prefix) + 1);
        if (frame && transfer(l, POLLIN, frame, load_be32(prefix)) == 0 &&
            wire_decode_response(api->response, 1, frame, load_be32(prefix), &l->arena, &correlation_id,
                                 response) == 0)
                return 0;
        if (!l->result.tls)
                return reason_set(&l->channel.why, "no response to %s; check security.protocol", api->name);
        tls_stream_explain(l->result.tls, &l->channel.why);
        return -EINVAL;
}

static int exchange(struct sasl_channel *ch, struct wire_bytes token, struct wire_bytes *ret)
{
        struct login *l = container_of(ch, struct login, channel);
        struct sasl_authenticate_response res = {0};
        char message[400];

        if (ask(l, KEY_SASL_AUTHENTICATE, &(struct sasl_authenticate_request){token}, &res) < 0)
                return -EINVAL;
        l->result.lifetime_ms = MIN(res.session_lifetime_ms, (int64_t)INT32_MAX);
        *ret = res.auth_bytes;
        if (res.error_code == KAFKA_NONE)
                return 0;
        text_copy(message, sizeof(message),
                  (res.error_message.len > 0
                           ? arena_strndup(&l->arena, res.error_message.data, (size_t)res.error_message.len)
                           : NULL)
                          ?: "no reason given");
        l->result.denied = true;
        reason_format(&ch->why, "the broker rejected the %s login: %s", l->mechanism, message);
        return -EACCES;
}

static int authenticate(struct login *l, struct sasl_login *sasl)
{
        struct sasl_handshake_response res;

        l->mechanism = sasl->mechanism;
        if (ask(l, KEY_SASL_HANDSHAKE, &(struct sasl_handshake_request){wire_str(l->mechanism)}, &res) < 0)
                return -EINVAL;
        if (res.error_code != KAFKA_NONE)
                return reason_set(&l->channel.why,
                                  "the listener does not offer SASL with %s; check security.protocol and "
                                  "sasl.mechanism",
                                  l->mechanism);
        return sasl->run(sasl, &l->channel);
}

static void refresh_identities(struct sasl_channel *ch)
{
        cleanup_with(identity_unrefp) struct identity *id = identity_get();

        ch->stall = "reading client.properties or a file that it names took too long";
        if (id->refresh)
                id->refresh();
        ch->stall = NULL;
}

static int log_in_as(struct login *l, const struct identity *id)
{
        struct api_versions_response versions;
        int r = 0;

        if (id->tls && tls_stream_new(id->tls, l->fd, l->channel.host, &l->result.tls) < 0)
                return reason_set(&l->channel.why, "out of memory");
        while (l->result.tls && (r = tls_stream_handshake(l->result.tls, &l->channel.why)) > 0)
                await(l, r);
        l->result.peer_has_expired = tls_stream_peer_has_expired(l->result.tls);
        if (r < 0)
                return r;
        /* In TLS 1.3, a rejected client certificate shows only at the first read. */
        return id->sasl ? authenticate(l, id->sasl)
                        : ask(l, KEY_API_VERSIONS, &(struct api_versions_request){0}, &versions);
}

/* A broker closes the connection after a failed login. The new one takes over the descriptor's number. */
static bool reconnect(struct login *l, const struct sockaddr_storage *peer, socklen_t peer_len)
{
        cleanup_with(closep) int fd = socket(peer->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        int error = 0;

        l->result.tls = tls_stream_free(l->result.tls);
        if (fd < 0 || (connect(fd, (const struct sockaddr *)peer, peer_len) < 0 && errno != EINPROGRESS))
                return false;
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)); /* both are optional */
        (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
        /* A cancellation either shows here, or shuts the new socket down. */
        if (dup3(fd, l->fd, O_CLOEXEC) < 0 || l->channel.cancelled)
                return false;
        await(l, POLLOUT);
        return getsockopt(l->fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof(error)}) == 0 &&
               error == 0;
}

static int log_in(struct login *l)
{
        cleanup_with(identities_done) struct identities candidates = {0};
        cleanup_with(identity_unrefp) struct identity *newest = NULL;
        struct sockaddr_storage peer = {0};
        socklen_t peer_len = sizeof(peer);

        (void)getpeername(l->fd, (struct sockaddr *)&peer, &peer_len); /* reconnect() would fail */
        refresh_identities(&l->channel);
        newest = identity_get();
        identities_for_login(&candidates);
        for (size_t i = 0; i < candidates.n && (i == 0 || reconnect(l, &peer, peer_len)); i++) {
                int r = log_in_as(l, candidates.items[i]);

                l->result.denied |= tls_stream_was_rejected(l->result.tls);
                /* A timeout counts too: the new settings may name a token endpoint that does not respond. */
                identity_record(candidates.items[i], r >= 0);
                if (r >= 0 || l->channel.cancelled)
                        return r;
                /* The operator can correct only the settings that are on disk. */
                if (i == 0 || candidates.items[i] == newest)
                        l->result.why = l->channel.why;
        }
        return -EINVAL;
}

static int log_in_as_given(struct login *l)
{
        int r = log_in_as(l, l->as);

        if (r < 0)
                l->result.why = l->channel.why;
        return r;
}

static void *run(void *userdata)
{
        struct login *l = userdata;

        l->result.error = (l->as ? log_in_as_given(l) : log_in(l)) < 0 ? -EKEYREJECTED : 0;
        l->ended = true;
        (void)eventfd_write(l->done_fd, 1);
        login_unref(l);
        n_threads--;
        return NULL;
}

/* Lets cancelled logins leave the libraries before their destructors run. One that is stuck is left behind.
 */
static void await_threads(void)
{
        for (int ms = 0; ms < EXIT_WAIT_MS && n_threads > 0; ms++)
                (void)poll(NULL, 0, 1);
}

int login_start(int fd, const char *host, const char *client_id, struct identity *as, struct login **ret,
                int *ret_done_fd)
{
        static atomic_flag registered = ATOMIC_FLAG_INIT;
        cleanup_with(login_unrefp) struct login *l = malloc(sizeof(*l));
        int r;

        if (!l)
                return -ENOMEM;
        *l = (struct login){
                .refs = 1, .fd = fd, .done_fd = eventfd(0, EFD_CLOEXEC), .channel.exchange = exchange};
        if (l->done_fd < 0)
                return -errno;
        l->as = as ? identity_ref(as) : NULL;
        l->channel.host = arena_strndup(&l->arena, host, strlen(host));
        l->client_id = client_id ? arena_strndup(&l->arena, client_id, strlen(client_id)) : NULL;
        if (!l->channel.host || (client_id && !l->client_id))
                return -ENOMEM;
        if (!atomic_flag_test_and_set(&registered))
                (void)atexit(await_threads); /* a precaution only */
        l->refs++;
        n_threads++;
        r = thread_detached(run, l);
        if (r < 0) {
                l->refs--;
                n_threads--;
                return r;
        }
        *ret_done_fd = l->done_fd;
        *ret = TAKE_PTR(l);
        return 0;
}

struct login *login_finish(struct login *l, struct login_result *ret)
{
        bool ended = l->ended; /* this load also makes the thread's result visible */

        assert(ended);
        *ret = l->result;
        l->result.tls = NULL;
        return login_unref(l);
}

struct login *login_cancel(struct login *l)
{
        l->channel.cancelled = true;
        (void)shutdown(l->fd, SHUT_RDWR);
        return login_unref(l);
}

const char *login_stall(struct login *l)
{
        return l->channel.stall;
}
