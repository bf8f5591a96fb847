#include "transport/stream.h"

#include <gnutls/x509.h>
#include <netdb.h>
#include <poll.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/parse.h"
#include "base/slog.h"
#include "transport/peer.h"
#include "transport/subject.h"

#define RECORD_BYTES          ((size_t)16384)
#define RECORD_OVERHEAD_BYTES 32                 /* with an AEAD cipher */
#define READ_BYTES            (7 * RECORD_BYTES) /* of ciphertext, for one recv() */
#define WRITE_BYTES           (7 * RECORD_BYTES) /* encrypted for one send() */

#define CIPHER_POLICY " (unlike Java, Stepdown has no cipher suite with RSA key exchange or SHA-1)"

/* The ciphertext of one recv(). All of it is given to GnuTLS before the read returns. */
struct intake {
        size_t capacity, len, at;
        bool has_received;
        uint8_t data[READ_BYTES];
};

struct tls_stream {
        gnutls_session_t session;
        bool server;
        int fd;
        struct intake *intake; /* only during a read that has room for it */
        int error;             /* of GnuTLS; sticky */
        struct tls_subject subject;
        struct buf out; /* ciphertext */
        size_t out_sent, out_plain_bytes;
};

/* GnuTLS itself rejects a missing certificate where one is required. */
static int verify_client(struct tls_stream *t)
{
        unsigned n = 0;
        const gnutls_datum_t *chain = gnutls_certificate_get_peers(t->session, &n);

        if (!chain || n == 0)
                return 0;
        if (tls_session_verify(t->session) < 0)
                return GNUTLS_E_CERTIFICATE_VERIFICATION_ERROR;
        return subject_read(chain, &t->subject) < 0 ? GNUTLS_E_CERTIFICATE_ERROR : 0;
}

int tls_stream_new(struct tls_context *c, int fd, const char *host, struct tls_stream **ret)
{
        cleanup_with(freep) struct tls_stream *t = calloc(1, sizeof(*t));

        if (!t || tls_session_new(c, host, &t->session) < 0)
                return -ENOMEM;
        t->server = !host;
        t->fd = fd;
        gnutls_transport_set_int(t->session, fd);
        *ret = TAKE_PTR(t);
        return 0;
}

struct tls_stream *tls_stream_free(struct tls_stream *t)
{
        if (!t)
                return NULL;
        tls_session_free(t->session);
        subject_done(&t->subject);
        buf_done(&t->out);
        free(t);
        return NULL;
}

static bool is_disconnect(int error)
{
        return error == GNUTLS_E_PREMATURE_TERMINATION || error == GNUTLS_E_PULL_ERROR ||
               error == GNUTLS_E_PUSH_ERROR;
}

bool tls_stream_peer_has_expired(const struct tls_stream *t)
{
        return t && peer_problem_is_expiry(tls_session_problem(t->session));
}

bool tls_stream_peer_validity(const struct tls_stream *t, struct validity *ret)
{
        unsigned n = 0;
        const gnutls_datum_t *chain = t ? gnutls_certificate_get_peers(t->session, &n) : NULL;
        gnutls_x509_crt_t c;
        bool found = false;

        for (unsigned i = 0; chain && i < n && gnutls_x509_crt_init(&c) == 0; i++) {
                if (gnutls_x509_crt_import(c, &chain[i], GNUTLS_X509_FMT_DER) == 0 &&
                    (!found || gnutls_x509_crt_get_expiration_time(c) < ret->until_s)) {
                        *ret = (struct validity){gnutls_x509_crt_get_activation_time(c),
                                                 gnutls_x509_crt_get_expiration_time(c)};
                        found = true;
                }
                gnutls_x509_crt_deinit(c);
        }
        return found;
}

bool tls_stream_was_rejected(const struct tls_stream *t)
{
        return t && t->error == GNUTLS_E_FATAL_ALERT_RECEIVED;
}

void tls_stream_explain(const struct tls_stream *t, struct reason *why)
{
        const char *alert = gnutls_alert_get_name(gnutls_alert_get(t->session));

        if (tls_session_problem(t->session))
                (void)reason_set(why, "the %s's certificate %s", t->server ? "client" : "broker",
                                 tls_session_problem(t->session));
        else if (t->error == GNUTLS_E_NO_CIPHER_SUITES)
                (void)reason_set(why, "TLS failed: there is no common cipher suite" CIPHER_POLICY);
        else if (t->error == GNUTLS_E_CERTIFICATE_REQUIRED || t->error == GNUTLS_E_NO_CERTIFICATE_FOUND)
                (void)reason_set(why, "the peer sent no certificate; it needs one that a trusted CA signed");
        else if (t->error == GNUTLS_E_FATAL_ALERT_RECEIVED)
                (void)reason_set(
                        why, "the peer rejected the TLS handshake: %s%s", alert ? alert : "unknown alert",
                        gnutls_alert_get(t->session) == GNUTLS_A_HANDSHAKE_FAILURE ? CIPHER_POLICY : "");
        else if (t->error == GNUTLS_E_UNEXPECTED_PACKET || t->error == GNUTLS_E_UNEXPECTED_PACKET_LENGTH)
                (void)reason_set(why,
                                 "received plaintext on a TLS port; check the client's security.protocol");
        else if (t->error == 0 || is_disconnect(t->error))
                (void)reason_set(
                        why,
                        "the peer closed the connection; check security.protocol and the client certificate");
        else
                (void)reason_set(why, "TLS failed: %s", gnutls_strerror(t->error));
}

static ssize_t collect_ciphertext(gnutls_transport_ptr_t userdata, const void *data, size_t len)
{
        struct tls_stream *t = userdata;

        errno = ENOMEM;
        return buf_append(&t->out, data, len) < 0 ? -1 : (ssize_t)len;
}

/* GnuTLS asks for each record's header and body separately. */
static ssize_t provide_ciphertext(gnutls_transport_ptr_t userdata, void *data, size_t len)
{
        struct tls_stream *t = userdata;
        struct intake *in = t->intake;

        if (!in)
                return recv(t->fd, data, len, 0);
        if (!in->has_received) {
                ssize_t n = recv(t->fd, in->data, in->capacity, 0);

                in->has_received = true;
                if (n <= 0)
                        return n;
                in->len = (size_t)n;
        }
        len = MIN(len, in->len - in->at);
        memcpy(data, in->data + in->at, len);
        in->at += len;
        errno = EAGAIN;
        return len > 0 ? (ssize_t)len : -1;
}

int tls_stream_handshake(struct tls_stream *t, struct reason *why)
{
        int r = gnutls_handshake(t->session);

        if (r < 0 && !gnutls_error_is_fatal(r))
                return gnutls_record_get_direction(t->session) ? POLLOUT : POLLIN;
        t->error = r == 0 && t->server ? verify_client(t) : r;
        if (t->error < 0) {
                (void)gnutls_alert_send_appropriate(t->session, t->error);
                tls_stream_explain(t, why);
                return is_disconnect(t->error) ? -ECONNRESET : -EINVAL;
        }
        gnutls_transport_set_ptr(t->session, t);
        gnutls_transport_set_pull_function(t->session, provide_ciphertext);
        gnutls_transport_set_push_function(t->session, collect_ciphertext);
        return 0;
}

const struct tls_subject *tls_stream_subject(const struct tls_stream *t)
{
        return t && t->subject.name ? &t->subject : NULL;
}

bool stream_has_input(struct tls_stream *t)
{
        return t && (t->error < 0 || gnutls_record_check_pending(t->session) > 0);
}

static void describe_peer(int fd, char ret[HOST_PORT_SIZE])
{
        struct sockaddr_storage peer;
        socklen_t len = sizeof(peer);
        char host[256], service[8];
        int64_t port;

        ret[0] = '\0';
        if (getpeername(fd, (struct sockaddr *)&peer, &len) == 0 &&
            getnameinfo((struct sockaddr *)&peer, len, host, sizeof(host), service, sizeof(service),
                        NI_NUMERICHOST | NI_NUMERICSERV) == 0 &&
            parse_int64(service, 0, UINT16_MAX, &port) == 0)
                format_host_port(host, (uint16_t)port, ret);
}

/* The caller sees only a reset connection, and the client only a disconnect. */
static void log_failure(const struct tls_stream *t)
{
        static struct slog_gate gate;
        /* Java sends an alert whenever it closes a connection. */
        bool peer_has_left = is_disconnect(t->error) || t->error == GNUTLS_E_WARNING_ALERT_RECEIVED ||
                             t->error == GNUTLS_E_FATAL_ALERT_RECEIVED;
        char peer[HOST_PORT_SIZE];
        const char *why = gnutls_strerror(t->error);
        int64_t suppressed;

        if (!t->server || peer_has_left || !slog_gate_pass(&gate, clock_mono_ms(), &suppressed))
                return;
        describe_peer(t->fd, peer);
        if (t->error == GNUTLS_E_TOO_MANY_HANDSHAKE_PACKETS)
                why = "the client sent more key updates than GnuTLS allows, as Java does after reading 137 "
                      "GB "
                      "(JDK-8329548); it reconnects";
        slog_notice("tls-read-failed", "closing a connection after a TLS error", SL_STR("peer", peer),
                    SL_STR("why", why), SL_INT("suppressed", suppressed));
}

static ssize_t tls_read(struct tls_stream *t, const struct iovec *iov, int n)
{
        size_t room = 0, done = 0, at = 0;
        struct intake in;

        for (int i = 0; i < n; i++)
                room += iov[i].iov_len;
        /* GnuTLS holds at most one record, so this much more ciphertext always fits when it is decrypted. */
        in.capacity = room >= 2 * RECORD_BYTES ? MIN(room - RECORD_BYTES, READ_BYTES) : 0;
        in.len = in.at = 0;
        in.has_received = false;
        t->intake = in.capacity > 0 ? &in : NULL;
        while (t->error == 0 && done < room && (done == 0 || in.at < in.len || stream_has_input(t))) {
                size_t taken = in.at;
                ssize_t r = gnutls_record_recv(t->session, (char *)iov->iov_base + at, iov->iov_len - at);

                if (r == GNUTLS_E_AGAIN || r == GNUTLS_E_INTERRUPTED) {
                        /* GnuTLS also returns this after a record without data, such as a key update. */
                        if (in.at > taken)
                                continue;
                        break;
                }
                if (r <= 0) {
                        t->error = r == 0 ? GNUTLS_E_PREMATURE_TERMINATION : (int)r;
                        log_failure(t);
                        break;
                }
                done += (size_t)r;
                at = (at + (size_t)r) % iov->iov_len;
                iov += at == 0;
        }
        t->intake = NULL;
        if (t->error == 0 && in.at < in.len) /* the rest would be lost */
                t->error = GNUTLS_E_INTERNAL_ERROR;
        if (done > 0 || t->error == GNUTLS_E_PREMATURE_TERMINATION)
                return (ssize_t)done;
        return t->error < 0 ? -ECONNRESET : -EAGAIN;
}

static ssize_t result_of(ssize_t n)
{
        return n >= 0 ? n : errno == EINTR ? -EAGAIN : -errno;
}

ssize_t stream_read(int fd, struct tls_stream *t, const struct iovec *iov, int n)
{
        return t ? tls_read(t, iov, n) : result_of(readv(fd, iov, n));
}

/* A buffer that grew with each record would move the earlier ones again. */
static int reserve_ciphertext(struct tls_stream *t, const struct iovec *iov, size_t n)
{
        size_t bytes = 0, records = 0;

        for (size_t i = 0; i < n && bytes < WRITE_BYTES; i++) {
                size_t len = MIN(iov[i].iov_len, WRITE_BYTES - bytes);

                bytes += len;
                records += len / RECORD_BYTES + 1;
        }
        return buf_reserve(&t->out, bytes + records * RECORD_OVERHEAD_BYTES);
}

static int seal(struct tls_stream *t, const struct iovec *iov, size_t n)
{
        if (reserve_ciphertext(t, iov, n) < 0)
                return -ECONNRESET;
        for (size_t i = 0; i < n; i++)
                for (size_t at = 0; at < iov[i].iov_len && t->out_plain_bytes < WRITE_BYTES;) {
                        size_t len = MIN(iov[i].iov_len - at, WRITE_BYTES - t->out_plain_bytes);
                        ssize_t r = gnutls_record_send(t->session, (char *)iov[i].iov_base + at, len);

                        if (r <= 0)
                                return -ECONNRESET;
                        at += (size_t)r;
                        t->out_plain_bytes += (size_t)r;
                }
        return 0;
}

/* Bytes count as written only when their ciphertext has left, so callers need no flush. */
static ssize_t tls_write(int fd, struct tls_stream *t, const struct iovec *iov, size_t n)
{
        ssize_t r = t->out_plain_bytes == 0 ? seal(t, iov, n) : 0;

        if (r == 0)
                r = result_of(send(fd, t->out.data + t->out_sent, t->out.len - t->out_sent, MSG_NOSIGNAL));
        if (r < 0)
                return r;
        t->out_sent += (size_t)r;
        if (t->out_sent < t->out.len)
                return -EAGAIN;
        r = (ssize_t)t->out_plain_bytes;
        t->out_sent = t->out_plain_bytes = 0;
        buf_done(&t->out);
        return r;
}

ssize_t stream_write(int fd, struct tls_stream *t, struct iovec *iov, size_t n, int flags)
{
        if (t)
                return tls_write(fd, t, iov, n);
        return result_of(sendmsg(fd, &(struct msghdr){.msg_iov = iov, .msg_iovlen = n},
                                 flags | MSG_NOSIGNAL | MSG_DONTWAIT));
}

/* With TLS the file is read piece by piece, so a large response is never in memory as a whole. */
ssize_t stream_write_file(int fd, struct tls_stream *t, int file, off_t position, size_t len)
{
        cleanup_with(freep) void *piece = NULL;
        ssize_t n;

        if (!t)
                return result_of(sendfile(fd, file, &position, len));
        if (t->out_plain_bytes > 0)
                return tls_write(fd, t, NULL, 0);
        len = MIN(len, WRITE_BYTES);
        piece = malloc(len);
        n = piece ? result_of(pread(file, piece, len, position)) : -ENOMEM;
        return n > 0 ? tls_write(fd, t, &(struct iovec){piece, (size_t)n}, 1) : n;
}
