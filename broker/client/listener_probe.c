#include "client/listener_probe.h"

#include <errno.h>
#include <gnutls/gnutls.h>
#include <netdb.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/thread.h"
#include "wire/api_versions.h"
#include "wire/cursor.h"
#include "wire/metadata.h"

#define TIMEOUT_S      5
#define CORRELATION_ID 0x70726f62

struct listener_probe {
        _Atomic int refs; /* the owner's and the thread's */
        _Atomic int result;
        char host[256], port[8];
        bool tls, wants_metadata;
};

/* A load balancer accepts connections even without a broker behind it, so only a response counts. */
static int request_versions(int fd)
{
        cleanup_with(buf_donep) struct buf out = {0};
        uint8_t header[8];
        ssize_t n;

        if (wire_encode_request(wire_api_find(KEY_API_VERSIONS)->request, 0, CORRELATION_ID, "stepdown-probe",
                                &(struct api_versions_request){0}, &out) < 0)
                return -ENOMEM;
        if (send(fd, out.data, out.len, MSG_NOSIGNAL) < 0)
                return -errno;
        n = recv(fd, header, sizeof(header), MSG_WAITALL);
        if (n != sizeof(header))
                return n < 0 ? -errno : -ECONNRESET;
        return load_be32(header + 4) == CORRELATION_ID ? 0 : -EPROTO;
}

/* 1 if it gets a response, and 0 if the connection is closed. @tls may be NULL. */
static int request_metadata(int fd, gnutls_session_t tls)
{
        cleanup_with(buf_donep) struct buf out = {0};
        uint8_t first;
        ssize_t n;

        if (wire_encode_request(wire_api_find(KEY_METADATA)->request, 4, CORRELATION_ID, "stepdown-probe",
                                &(struct metadata_request){0}, &out) < 0)
                return -ENOMEM;
        n = tls ? gnutls_record_send(tls, out.data, out.len) : send(fd, out.data, out.len, MSG_NOSIGNAL);
        if (n > 0)
                n = tls ? gnutls_record_recv(tls, &first, 1) : recv(fd, &first, 1, 0);
        if (n < 0 && (tls ? !gnutls_error_is_fatal((int)n) : errno == EAGAIN || errno == EINTR))
                return -ETIMEDOUT;
        return n > 0;
}

static int request_certificate(int fd, const char *host, bool wants_metadata)
{
        int handshake = GNUTLS_E_INTERNAL_ERROR, r = 0;
        gnutls_certificate_credentials_t credentials;
        gnutls_session_t session;
        unsigned certificates = 0;

        if (gnutls_certificate_allocate_credentials(&credentials) < 0)
                return -ENOMEM;
        if (gnutls_init(&session, GNUTLS_CLIENT | GNUTLS_NO_SIGNAL) == 0) {
                gnutls_transport_set_int(session, fd);
                gnutls_handshake_set_timeout(session, TIMEOUT_S * 1000);
                (void)gnutls_server_name_set(session, GNUTLS_NAME_DNS, host,
                                             strlen(host)); /* an ingress routes by it */
                if (gnutls_set_default_priority(session) == 0 &&
                    gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, credentials) == 0)
                        handshake = gnutls_handshake(session); /* it may fail without a client certificate */
                (void)gnutls_certificate_get_peers(session, &certificates);
                if (wants_metadata && handshake == 0)
                        r = request_metadata(fd, session);
                else if (wants_metadata && (handshake == GNUTLS_E_TIMEDOUT || handshake == GNUTLS_E_AGAIN))
                        r = -ETIMEDOUT;
                gnutls_deinit(session);
        }
        gnutls_certificate_free_credentials(credentials);
        return certificates > 0 ? r : -EPROTO;
}

static int try_address(const struct listener_probe *p, const struct addrinfo *a)
{
        cleanup_with(closep) int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        const struct timeval limit = {.tv_sec = TIMEOUT_S};

        if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) < 0 ||
            setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) < 0 ||
            connect(fd, a->ai_addr, a->ai_addrlen) < 0)
                return -errno;
        if (p->tls)
                return request_certificate(fd, p->host, p->wants_metadata);
        return p->wants_metadata ? request_metadata(fd, NULL) : request_versions(fd);
}

static int try_addresses(const struct listener_probe *p)
{
        struct addrinfo *found;
        int r = -EHOSTUNREACH;

        if (getaddrinfo(p->host, p->port, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found) == 0) {
                for (const struct addrinfo *a = found; a && r < 0; a = a->ai_next)
                        r = try_address(p, a);
                freeaddrinfo(found);
        }
        return r == -EINPROGRESS || r == -EAGAIN ? -ETIMEDOUT : r;
}

int listener_serves_anyone(const char *host, uint16_t port, bool tls)
{
        struct listener_probe p = {.tls = tls};
        int r;

        (void)snprintf(p.host, sizeof(p.host), "%s", host);
        (void)snprintf(p.port, sizeof(p.port), "%u", port);
        r = try_addresses(&p);
        p.wants_metadata = true;
        return r ?: try_addresses(&p);
}

static void *run(void *userdata)
{
        struct listener_probe *p = userdata;

        p->result = try_addresses(p);
        return listener_probe_free(p);
}

int listener_probe_start(const char *host, uint16_t port, bool tls, struct listener_probe **ret)
{
        cleanup_with(freep) struct listener_probe *p = malloc(sizeof(*p));
        int r;

        if (!p)
                return -ENOMEM;
        *p = (struct listener_probe){.refs = 2, .result = -EINPROGRESS, .tls = tls};
        (void)snprintf(p->host, sizeof(p->host), "%s", host);
        (void)snprintf(p->port, sizeof(p->port), "%u", port);
        r = thread_detached(run, p);
        if (r == 0)
                *ret = TAKE_PTR(p);
        return r;
}

int listener_probe_result(const struct listener_probe *p)
{
        return p->result;
}

struct listener_probe *listener_probe_free(struct listener_probe *p)
{
        if (p && atomic_fetch_sub(&p->refs, 1) == 1)
                free(p);
        return NULL;
}
