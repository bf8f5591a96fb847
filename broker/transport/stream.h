/* I/O on a non-blocking socket, with or without TLS. The socket stays the caller's. One thread at a time.
 * Results are byte counts or negative errnos, including -EAGAIN. */
#pragma once

#include <sys/uio.h>

#include "transport/tls.h"

struct validity {
        int64_t from_s, until_s; /* since 1970 */
};

struct tls_subject;
struct tls_stream; /* NULL stands for plaintext */

/* @host: the server's name, which must outlive the stream; NULL to be the server. -ENOMEM. */
int tls_stream_new(struct tls_context *c, int fd, const char *host, struct tls_stream **ret) must_check;
struct tls_stream *tls_stream_free(struct tls_stream *t);
/* 0: done, and the peer is verified; POLLIN or POLLOUT: wait and call again; -ECONNRESET or -EINVAL with a
 * reason. */
int tls_stream_handshake(struct tls_stream *t, struct reason *why) must_check;
/* The subject of a client's verified certificate; NULL without one. */
const struct tls_subject *tls_stream_subject(const struct tls_stream *t);
/* Explains a failed read. */
void tls_stream_explain(const struct tls_stream *t, struct reason *why);
/* Whether the handshake has failed for a certificate that every client rejects as expired. @t may be NULL. */
bool tls_stream_peer_has_expired(const struct tls_stream *t);
/* Of the peer's certificates, the one that expires first. False without one. @t may be NULL. */
bool tls_stream_peer_validity(const struct tls_stream *t, struct validity *ret);
/* Whether the peer has ended the connection with an alert, as for a client certificate. @t may be NULL. */
bool tls_stream_was_rejected(const struct tls_stream *t);

/* With room for 16 KiB or more, no decrypted data stays behind. */
ssize_t stream_read(int fd, struct tls_stream *t, const struct iovec *iov, int n) must_check;
bool stream_has_input(struct tls_stream *t); /* that the socket will not announce */
/* After -EAGAIN, the next call must begin with the same bytes. @flags: for sendmsg(). */
ssize_t stream_write(int fd, struct tls_stream *t, struct iovec *iov, size_t n, int flags) must_check;
/* The same for bytes of a file. 0: the file ends before @position. */
ssize_t stream_write_file(int fd, struct tls_stream *t, int file, off_t position, size_t len) must_check;
