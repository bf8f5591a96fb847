/* Metadata silently omits the topics that ACLs hide, but DescribeLogDirs lists them. */
#include "base/clock.h"
#include "client/hidden_topics.h"
#include "driver/kafka/kafka.h"

#define SAMPLED_BROKERS 8

struct visibility {
        struct kafka *k;
        const struct kafka_view *view;
        const struct kafka_node *node;
};

static int ask_for_visibility(void *userdata, int16_t key, const void *request, void *response)
{
        const struct visibility *v = userdata;

        if (key == KEY_DESCRIBE_LOG_DIRS)
                return kafka_ask_blocking(v->k, KAFKA_DISKS, v->node, key, request, response);
        return kafka_ask(v->k, v->node, key, request, response);
}

static bool is_in_view(void *userdata, struct wire_str topic)
{
        return view_topic(((const struct visibility *)userdata)->view, topic);
}

int kafka_check_visible(struct kafka *k, const struct kafka_view *view, const struct kafka_node *n)
{
        KAFKA_SCRATCH(k);
        struct visibility v = {k, view, n};
        struct reason why;
        int r = hidden_topics_probe(&(struct hidden_topics_probe){n->id, ask_for_visibility, is_in_view, &v},
                                    &why);

        return why.text[0] ? kafka_fail(k, r, "%s", why.text) : r;
}

static bool is_fatal(int error)
{
        return error == -EACCES || error == -ENOMEM || error == -ECANCELED;
}

int kafka_check_all_visible(struct kafka *k)
{
        const struct kafka_view *v = &k->round->view;
        int hung = 0, listed = 0;

        if (clock_mono_ms() < k->visible_until_ms)
                return 0;
        for (const struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++) {
                int r;

                if (!n->registered || !node_responds(n))
                        continue;
                r = kafka_check_visible(k, v, n);
                listed += r == 0;
                /* One hung disk hides no topic with three replicas, even beside a silent broker. */
                if (r < 0 && (r != -EBUSY || ++hung > 1))
                        return r;
        }
        if (hung > 0 && listed == 0)
                return -EBUSY;
        k->visible_until_ms = clock_mono_ms() + KAFKA_VISIBLE_MS;
        return 0;
}

int kafka_sample_visible(struct kafka *k)
{
        const struct kafka_view *v = &k->round->view;
        const struct kafka_node *home = kafka_home(k);
        /* If all sidecars asked the same brokers, one unresponsive disk would occupy all threads of its
         * broker. */
        int left = k->request->monitoring ? 1 : SAMPLED_BROKERS;
        int r = 0;

        if (!home || clock_mono_ms() < k->sampled_until_ms)
                return 0;
        /* A failing disk is when a report is needed most, so it only ends the search. */
        for (int32_t i = 0; r == 0 && left > 0 && i < v->n_nodes; i++) {
                const struct kafka_node *n = &v->nodes[(home - v->nodes + i) % v->n_nodes];

                if (n->registered && node_responds(n)) {
                        r = kafka_check_visible(k, v, n);
                        left--;
                }
        }
        if (r == 0)
                k->sampled_until_ms = clock_mono_ms() + KAFKA_VISIBLE_MS;
        return is_fatal(r) ? r : 0;
}
