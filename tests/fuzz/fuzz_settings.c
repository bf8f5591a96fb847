/* Any text as settings that people change while brokers run (/config/topics, /config/brokers): lines of
 * "name=value". What may be set can be applied, and what is refused comes with a sentence. */
#include "fuzz.h"

#include <stdlib.h>
#include <string.h>

#include "base/throttled_list.h"
#include "config/settings.h"

static void check_setting(const char *name, const char *value)
{
        struct broker_dynamic broker = BROKER_DYNAMIC_DEFAULTS;
        struct topic_config topic = {0};
        char error[256] = "";

        for (int scope = 0; scope < N_SETTINGS_SCOPES; scope++) {
                bool allowed = settings_check((enum settings_scope)scope, name, value, error) == 0;

                FUZZ_CHECK(allowed || (error[0] && memchr(error, 0, sizeof(error))));
                if (!value)
                        continue;
                if (scope == SETTINGS_TOPIC)
                        FUZZ_CHECK(allowed == (topic_config_set(&topic, name, value, error) == 0));
                else
                        FUZZ_CHECK(allowed ==
                                   (broker_dynamic_set(&broker, SOURCE_BROKER, name, value, error) == 0));
        }
        (void)throttled_list_has(topic.leader_throttled, 1, 1);
        (void)throttled_list_has(topic.follower_throttled, 1, 1);
        FUZZ_CHECK(broker.leader_throttle >= 0 && broker.follower_throttle >= 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        char *text = malloc(size + 1), *rest = text, *line;

        FUZZ_CHECK(text);
        if (size > 0)
                memcpy(text, data, size);
        text[size] = '\0';
        while ((line = strsep(&rest, "\n"))) {
                char *name = strsep(&line, "=");

                check_setting(name, line);
        }
        free(text);
        return 0;
}
