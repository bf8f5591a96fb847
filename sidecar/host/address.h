/* Whether a network address belongs to this host. Any thread. */
#pragma once

enum place {
        PLACE_UNKNOWN,  /* the name does not resolve, or a sandbox denies the test */
        PLACE_LOOPBACK, /* a loopback or wildcard address, behind which may be a tunnel to another host */
        PLACE_ELSEWHERE,
        PLACE_HERE,
};

/* Blocks while it resolves @host. It sends nothing to it, and needs neither /proc nor a netlink socket, which
 * a service's sandbox may deny. */
enum place address_place(const char *host);
