#include "driver/kafka/exposure_core.h"

json_t *exposure_list(const struct kafka_view *v, int32_t broker)
{
        json_t *list = json_object();

        for (const struct kafka_topic *t = v->topics; t < v->topics + v->n_topics; t++) {
                int32_t led = 0;

                for (const struct kafka_partition *p = t->partitions; p < t->partitions + t->n_partitions;
                     p++)
                        led += p->m->leader_id == broker && p->m->n_replicas > 1;
                if (led > 0) /* a missing entry only excuses less */
                        (void)json_object_set_new(list, t->name, json_integer(led));
        }
        return list;
}

int32_t exposure_count_deleted(const struct kafka_view *v, json_t *list)
{
        int32_t deleted = 0;

        /* The view may then lack a topic that exists. */
        if (v->topic_error != 0)
                return 0;
        for (void *at = json_object_iter(list); at; at = json_object_iter_next(list, at))
                if (!view_topic(v, wire_str(json_object_iter_key(at))))
                        deleted += (int32_t)json_integer_value(json_object_iter_value(at));
        return deleted;
}
