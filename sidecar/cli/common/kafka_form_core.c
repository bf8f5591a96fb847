#include "cli/common/kafka_form_core.h"

#include "base/json_get.h"
#include "driver/check_facts_core.h"

void kafka_form_ignore_slot(json_t *document)
{
        static const char *const of_slot[] = {"ruling", "ruling_cause", "gap", "queue"};
        json_t *conditions = json_object_get(document, "conditions");
        cleanup_with(document_done) struct document d = {0};
        struct stop_facts facts;

        /* These rest on the Kafka driver's slot, and only the controller knows the real one. */
        for (size_t i = 0; i < ARRAY_SIZE(of_slot); i++)
                if (json_object_get(document, of_slot[i]))
                        (void)json_object_set_new(document, of_slot[i], json_null());
        for (size_t i = json_array_size(conditions); i-- > 0;)
                if (json_has_text(json_array_get(conditions, i), "name", "drain_slot_unavailable"))
                        (void)json_array_remove(conditions, i);
        if (document_parse(DRIVER_CHECK, document, &d) < 0)
                return;
        facts = check_facts(&d.check);
        (void)json_object_set_new(document, "safe", json_boolean(stop_is_harmless(&facts)));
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
        /* These counts belong to the other document's risks. */
        (void)json_object_del(other, "waiting_for");
        (void)json_object_del(other, "too_few_replicas");
        (void)json_object_update_missing(document, other);
}
