/* Any bytes as a session's ticket. What decodes must survive a round trip, and its list of servers must end.
 */
#include "fuzz.h"

#include <string.h>

#include "zk/ticket.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        json_auto_t *read = json_loadb((const char *)data, size, 0, NULL), *written = NULL;
        struct ticket ticket, again;
        struct addrinfo *server;

        if (ticket_from_json(read, &ticket) < 0)
                return 0;
        written = ticket_to_json(&ticket);
        FUZZ_CHECK(ticket_from_json(written, &again) == 0);
        FUZZ_CHECK(again.session == ticket.session && strcmp(again.servers, ticket.servers) == 0);
        for (int i = 0; ticket_server(&ticket, i, &server) == 0; i++)
                freeaddrinfo(server);
        return 0;
}
