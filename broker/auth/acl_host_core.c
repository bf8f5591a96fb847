#include "auth/acl_host.h"

#include <arpa/inet.h>
#include <assert.h>
#include <string.h>

#include "base/parse.h"

struct network {
        uint8_t bytes[sizeof(struct in6_addr)];
        int32_t address_bits, prefix_bits;
};

static bool parse_address(const char *text, struct network *ret)
{
        struct in6_addr v6;

        *ret = (struct network){.address_bits = 32};
        if (inet_pton(AF_INET, text, ret->bytes) == 1)
                return true;
        /* No client has a mapped address. */
        if (inet_pton(AF_INET6, text, &v6) != 1 || IN6_IS_ADDR_V4MAPPED(&v6))
                return false;
        memcpy(ret->bytes, &v6, sizeof(v6));
        ret->address_bits = 128;
        return true;
}

static bool parse_network(struct wire_str host, struct network *ret)
{
        char text[INET6_ADDRSTRLEN + sizeof("/128")] = "", *slash;

        if (host.len <= 0 || (size_t)host.len >= sizeof(text) || memchr(host.data, '\0', (size_t)host.len))
                return false;
        memcpy(text, host.data, (size_t)host.len);
        slash = strchr(text, '/');
        if (slash)
                *slash = '\0';
        if (!parse_address(text, ret))
                return false;
        ret->prefix_bits = ret->address_bits;
        return !slash || parse_int32(slash + 1, 0, ret->address_bits, &ret->prefix_bits) == 0;
}

const char *acl_host_problem(struct wire_str host)
{
        struct network n;

        if (wire_str_equal(host, "*") || parse_network(host, &n))
                return NULL;
        return "the host must be *, an IP address, or a network such as 10.0.0.0/8 or 2001:db8::/32; a host "
               "name "
               "never matches";
}

bool acl_host_matches(struct wire_str host, const char *client)
{
        struct network n, address;
        size_t whole;
        int rest;

        if (wire_str_equal(host, "*") || wire_str_equal(host, client))
                return true;
        if (!parse_network(host, &n) || !parse_address(client, &address) ||
            n.address_bits != address.address_bits)
                return false;
        whole = (size_t)n.prefix_bits / 8;
        rest = n.prefix_bits % 8;
        assert(whole + (rest > 0) <= sizeof(n.bytes));
        return memcmp(n.bytes, address.bytes, whole) == 0 &&
               (rest == 0 || (n.bytes[whole] ^ address.bytes[whole]) >> (8 - rest) == 0);
}
