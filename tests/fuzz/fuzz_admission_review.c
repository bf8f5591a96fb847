/* Any bytes as what the API server is to have sent to the eviction gate. What is taken fits its bounds and
 * can be answered in JSON; what is refused comes with a sentence. */
#include "fuzz.h"

#include <jansson.h>
#include <string.h>

#include "kube/gate_core.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        static const struct gate_verdict wait = {.code = 429, .message = "1 leader partition remains"};
        struct gate_review r;
        char error[128] = "";
        json_t *answer;
        int32_t broker;

        if (gate_review_parse(data, size, &r, error) < 0) {
                FUZZ_CHECK(memchr(error, 0, sizeof(error)) && error[0]);
                return 0;
        }
        FUZZ_CHECK(r.uid[0] && memchr(r.uid, 0, sizeof(r.uid)) && memchr(r.pod, 0, sizeof(r.pod)));
        FUZZ_CHECK(memchr(r.namespace, 0, sizeof(r.namespace)) && memchr(r.user, 0, sizeof(r.user)));
        broker = gate_broker(&r, "prod/stepdown");
        FUZZ_CHECK(broker >= -1 && (broker < 0 || (r.eviction && strncmp(r.pod, "stepdown-", 9) == 0)));
        answer = gate_answer(&r, &wait);
        FUZZ_CHECK(answer && json_is_object(json_object_get(answer, "response")));
        json_decref(answer);
        return 0;
}
