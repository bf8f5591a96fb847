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

#define TIMEOUT_S      5
#define CORRELATION_ID 0x70726f62

struct listener_probe {
        _Atomic int refs; /* the owner's and the thread's */
        _Atomic int result;
        char host[256], port[8];
        bool tls;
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

static int request_certificate(int fd, const char *host)
{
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
                        (void)gnutls_handshake(session); /* it may fail for lack of a client certificate */
                (void)gnutls_certificate_get_peers(session, &certificates);
                gnutls_deinit(session);
        }
        gnutls_certificate_free_credentials(credentials);
        return certificates > 0 ? 0 : -EPROTO;
}

static int try_address(const struct listener_probe *p, const struct addrinfo *a)
{
        cleanup_with(closep) int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        const struct timeval limit = {.tv_sec = TIMEOUT_S};

        if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) < 0 ||
            setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) < 0 ||
            connect(fd, a->ai_addr, a->ai_addrlen) < 0)
                return -errno;
        return p->tls ? request_certificate(fd, p->host) : request_versions(fd);
}

static void *run(void *userdata)
{
        struct listener_probe *p = userdata;
        struct addrinfo *found;
        int r = -EHOSTUNREACH;

        if (getaddrinfo(p->host, p->port, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found) == 0) {
                for (const struct addrinfo *a = found; a && r < 0; a = a->ai_next)
                        r = try_address(p, a);
                freeaddrinfo(found);
        }
        p->result = r == -EINPROGRESS || r == -EAGAIN ? -ETIMEDOUT : r;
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
