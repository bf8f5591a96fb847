#include "cli/common/kafka_form_core.h"

#include <string.h>

#include "base/json_get.h"
#include "controller/model/stop_check_core.h"

void kafka_form_ignore_slot(json_t *document)
{
        json_t *conditions = json_object_get(document, "conditions");
        bool harmless = json_has_text(document, "worst", stop_risk_name(STOP_SAFE)) ||
                        json_has_text(document, "worst", stop_risk_name(STOP_ONE_COPY));

        for (size_t i = json_array_size(conditions); i-- > 0;)
                if (json_has_text(json_array_get(conditions, i), "name", "drain_slot_unavailable"))
                        (void)json_array_remove(conditions, i);
        if (conditions)
                (void)json_object_set_new(document, "safe",
                                          json_boolean(harmless && json_array_size(conditions) == 0));
}

/* Without memory, the document merely lacks a member. */
void kafka_form_complete(json_t *document, json_t *other)
{
        const json_t *brokers =
                json_object_get(other, "brokers") ? json_object_get(document, "brokers") : NULL;

        /* In the check of a rack, the list holds IDs, which take no member. */
        for (size_t i = 0; i < json_array_size(brokers); i++)
                (void)json_object_set_new(json_array_get(brokers, i), "roles", json_string("broker"));
        if (json_object_get(document, "drains"))
                (void)json_object_set_new(document, "orders_pending_for", json_null());
        (void)json_object_update_missing(document, other);
}
