#include "cli/kafka/hidden_topics.h"

#include <string.h>

#include "base/text.h"
#include "client/hidden_topics.h"

struct subject {
        struct cluster *cluster;
        const struct metadata_response *all;
        const struct metadata_response_broker *broker;
};

static int ask(void *userdata, int16_t key, const void *request, void *response)
{
        const struct subject *s = userdata;
        const struct wire_api *api = wire_api_find(key);
        void *decoded;
        int r = kafka_admin_ask_broker(&s->cluster->kafka, s->broker, api, key == KEY_METADATA ? 12 : 4,
                                       request, &decoded);

        if (r == 0)
                memcpy(response, decoded, wire_struct_size(api->response));
        return r;
}

static bool is_listed(void *userdata, struct wire_str topic)
{
        char name[256];

        (void)snprintf(name, sizeof(name), "%.*s", MAX(topic.len, 0), topic.data);
        return cluster_topic(((const struct subject *)userdata)->all, name);
}

int hidden_topics_check(struct cluster *c, const struct metadata_response *all)
{
        for (int32_t i = 0; i < all->brokers.n; i++) {
                struct subject s = {c, all, &all->brokers.items[i]};
                struct reason why;
                int r = hidden_topics_probe(
                        &(struct hidden_topics_probe){s.broker->node_id, ask, is_listed, &s}, &why);

                /* A broker that does not respond may be the very one to replace. Its peers have its topics.
                 */
                if (r == 0 || (r != -ENOMEM && !why.text[0]))
                        continue;
                text_copy(c->error, sizeof(c->error), why.text);
                return r == -EACCES ? -EPERM : r;
        }
        return 0;
}
