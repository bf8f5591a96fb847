#include "host/neighbours_core.h"

#include <string.h>

#include "base/parse.h"
#include "base/text.h"

struct candidate *candidates_add(struct candidates *c, int32_t id, const char *host, int32_t port)
{
        struct candidate *node;

        for (node = c->items; node < c->items + c->n; node++)
                if (node->id == id)
                        return node;
        if (c->n == NEIGHBOUR_CANDIDATES_MAX)
                return NULL;
        c->n++;
        *node = (struct candidate){.id = id, .port = port};
        text_copy(node->host, sizeof(node->host), host);
        return node;
}

static bool is_known_address(const struct candidates *c, const char *ours, const char *host, uint16_t port)
{
        char our_host[256];
        uint16_t our_port;

        for (const struct candidate *node = c->items; node < c->items + c->n; node++)
                if (node->port == port && strcmp(node->host, host) == 0)
                        return true;
        while (bootstrap_next(&ours, our_host, &our_port) > 0)
                if (our_port == port && strcmp(our_host, host) == 0)
                        return true;
        return false;
}

bool candidates_share_cluster(const struct candidates *c, const char *ours, const char *theirs)
{
        char host[256];
        uint16_t port;

        while (bootstrap_next(&theirs, host, &port) > 0)
                if (is_known_address(c, ours, host, port))
                        return true;
        return false;
}

static bool is_neighbour(const struct candidate *node, enum place own_place)
{
        if (node->place == PLACE_HERE)
                return true;
        /* The node has moved, and left its configuration behind. Behind NAT, every node seems to have. */
        if (node->place == PLACE_ELSEWHERE && own_place != PLACE_ELSEWHERE)
                return false;
        return node->configured;
}

bool neighbours_choose(const struct candidates *c, int32_t own, struct host_stop *host)
{
        enum place own_place = PLACE_UNKNOWN;

        for (const struct candidate *node = c->items; node < c->items + c->n; node++)
                if (node->id == own)
                        own_place = node->place;
        for (const struct candidate *node = c->items; node < c->items + c->n; node++)
                if (node->id != own && is_neighbour(node, own_place) &&
                    !host_stop_add_neighbour(host, node->id))
                        return false;
        return true;
}

bool neighbours_are_in_doubt(const struct candidates *c, int32_t own)
{
        for (const struct candidate *node = c->items; c->lacks_config && node < c->items + c->n; node++)
                if (node->id != own && !node->configured && node->place <= PLACE_LOOPBACK)
                        return true;
        return false;
}
