/* Warns once if the broker cannot reach itself at the address that it advertises to other brokers. The
 * controller connects to that address even in a cluster of one, so such a broker serves nothing. The usual
 * cause is a container whose only listener advertises a port of the host. Control loop. */
#pragma once

#include "base/loop.h"
#include "config/listeners.h"

struct own_address;

/* Probes the address after the start. *ret is NULL if @n advertises the address that it binds, which
 * needs no test. @n must outlive the result. -ENOMEM. */
int own_address_new(struct loop *loop, const struct named_listener *n, uint16_t advertised_port,
                    struct own_address **ret) must_check;
/* Accepts and returns NULL. */
struct own_address *own_address_free(struct own_address *a);
