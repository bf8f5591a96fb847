/* Any bytes as the library's name and version in ApiVersions, with a space between them. */
#include "fuzz.h"

#include "api/remedy/client_library_core.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        const char *text = (const char *)data, *space = size > 0 ? memchr(text, ' ', size) : NULL;
        struct wire_str name = {text, (int32_t)size}, version = WIRE_NULL_STR;

        if (space) {
                name.len = (int32_t)(space - text);
                version = (struct wire_str){space + 1, (int32_t)size - name.len - 1};
        }
        FUZZ_CHECK(client_library_named(name, version) != CLIENT_RDKAFKA_2_10 || version.len > 0);
        return 0;
}
