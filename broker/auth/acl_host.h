/* The host of an ACL: "*", one address, or a network such as 10.0.0.0/8 or 2001:db8::/32 (KIP-1276). Pure.
 *
 * Addresses are compared by value, so every spelling of an IPv6 address matches. A client that reaches an
 * IPv6 socket over IPv4 has its IPv4 address, and no IPv6 network contains it. */
#pragma once

#include "wire/types.h"

/* Why @host could match no client, and the fix; NULL if it can. */
const char *acl_host_problem(struct wire_str host);
/* @client: an address. A @host that has a problem matches nothing. */
bool acl_host_matches(struct wire_str host, const char *client);
