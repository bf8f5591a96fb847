/* Tests whether a Kafka listener responds, without credentials for it. A plaintext listener must respond to
 * ApiVersions, and a TLS listener must present a certificate, which is not verified. A probe runs on a thread
 * of its own, and none of these functions waits for it. */
#pragma once

#include "base/util.h"

struct listener_probe;

/* -ENOMEM, or -EAGAIN if there is no thread. */
int listener_probe_start(const char *host, uint16_t port, bool tls, struct listener_probe **ret) must_check;
/* 0 if the listener has responded, -EINPROGRESS, or the reason as -errno. */
int listener_probe_result(const struct listener_probe *p);
/* Accepts and returns NULL. */
struct listener_probe *listener_probe_free(struct listener_probe *p);

/* Unlike a probe, this blocks for some seconds. 1 if the listener responds to Metadata without a login or a
 * client certificate, 0 if it is alive but closes the connection instead, or -errno. */
int listener_serves_anyone(const char *host, uint16_t port, bool tls) must_check;
