#include "api/client_library_core.h"

#include <string.h>

#include "wire/str_copy.h"

/* A binding reports its own version first, as in "1.4.0-librdkafka-2.10.1". */
static bool is_recent(struct wire_str version)
{
        static const char marker[] = "rdkafka-";
        char text[64];
        const char *own;

        wire_str_copy(text, sizeof(text), version);
        own = strstr(text, marker);
        own = own ? own + strlen(marker) : text;
        return own[0] <= '9' && strverscmp(own, "2.10") >= 0;
}

bool client_is_recent_rdkafka(struct wire_str software, struct wire_str version)
{
        static const char binding[] = "confluent-kafka-";
        bool is_binding = software.len >= (int32_t)strlen(binding) &&
                          memcmp(software.data, binding, strlen(binding)) == 0;

        return (is_binding || wire_str_equal(software, "librdkafka")) && is_recent(version);
}
