/* Any text as ZooKeeper's addresses, configuration and response, and as the admin API's list of neighbours.
 */
#include "fuzz.h"

#include <string.h>

#include "host/ensemble_core.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        cleanup_with(freep) char *text = strndup(size > 0 ? (const char *)data : "", size);
        char query[HOST_QUERY_SIZE];
        struct host_stop host, again;
        struct ensemble e = {.has_local_process = size % 2};
        struct reason why;

        FUZZ_CHECK(text);
        ensemble_parse_connect(text, &e);
        ensemble_parse_config(text, &e);
        for (int i = 0; i < e.n_servers; i++) {
                e.servers[i].place = (enum place)(data[i] % (PLACE_HERE + 1));
                e.servers[i].state = ensemble_parse_srvr(text + i);
        }
        for (int i = 0; i < e.n_voters; i++)
                e.voters[i].place = (enum place)(data[i] % (PLACE_HERE + 1));
        FUZZ_CHECK(ensemble_judge(&e, &why) == ENSEMBLE_UNAFFECTED || why.text[0]);
        if (host_stop_parse("may_go_down", NULL, text, &host) < 0)
                return 0;
        host_stop_format(&host, query);
        FUZZ_CHECK(host_stop_parse("may_go_down", NULL, strrchr(query, '=') + 1, &again) == 0);
        FUZZ_CHECK(memcmp(&host, &again, sizeof(host)) == 0);
        return 0;
}
