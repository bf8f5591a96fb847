#include "api/lost_host.h"

#include "api/session.h"
#include "base/clock.h"
#include "client/kclient.h"
#include "replica/metadata_failover.h"
#include "wire/api_versions.h"
#include "wire/fetch.h"
#include "wire/produce.h"
#include "wire/str_copy.h"

#define PROBE_MS 1000
/* The survivors take turns, so that a client keeps a connection over which it can request metadata. */
#define TURN_MS 300
#define N_TURNS 4

struct probe {
        struct lost_host *owner;
        struct kclient *client; /* NULL: the probe is free */
        struct metadata_departure departure;
};

struct lost_host {
        const struct api_env *env;
        struct probe probes[METADATA_DEPARTURES_MAX];
        pthread_mutex_t lock;
        struct metadata_departure lost; /* lock; the cause of the latest round */
};

static void note_topic(struct client_use *use, struct wire_str name, const struct uuid *id)
{
        wire_str_copy(use->topic, sizeof(use->topic), name);
        use->topic_id = *id;
}

static void note_produce(struct client_use *use, const struct produce_request *req, int64_t now_ms)
{
        const struct produce_request_topic *t = req->topic_data.items;
        bool is_same_topic;

        use->habits.is_spared = !lost_host_tolerates_produce(req->acks, req->transactional_id.len > 0);
        use->habits.produced_ms = now_ms;
        if (req->topic_data.n < 1 || t->partition_data.n < 1)
                return;
        is_same_topic = t->name.len > 0 ? wire_str_equal(t->name, use->topic)
                                        : uuid_equal(&t->topic_id, &use->topic_id);
        if (t->partition_data.n > 1 || (is_same_topic && t->partition_data.items[0].index != use->partition))
                use->habits.spreads = true;
        use->partition = t->partition_data.items[0].index;
        note_topic(use, t->name, &t->topic_id);
}

void lost_host_note_request(const struct api_request *r)
{
        const struct api_versions_request *versions = r->body;
        const struct fetch_request *fetch = r->body;
        struct client_use *use = &r->session->use;
        int16_t key = r->header.api_key;

        if (use->habits.is_spared)
                return;
        if (key == KEY_API_VERSIONS)
                use->habits.library = lost_host_library_of(versions->client_software_name,
                                                           versions->client_software_version);
        else if (!lost_host_tolerates(use->habits.library, key))
                use->habits.is_spared = true;
        else if (key == KEY_METADATA)
                use->habits.metadata_ms = r->net->received_us / 1000;
        else if (key == KEY_PRODUCE)
                note_produce(use, r->body, r->net->received_us / 1000);
        else if (key == KEY_FETCH && fetch->topics.n > 0)
                note_topic(use, fetch->topics.items[0].topic, &fetch->topics.items[0].topic_id);
}

bool api_should_dismiss(void *session, void *userdata)
{
        const struct client_use *use = &((const struct api_session *)session)->use;
        struct lost_host *h = ((struct api *)userdata)->lost_host;
        struct metadata_departure lost;

        pthread_mutex_lock(&h->lock);
        lost = h->lost;
        pthread_mutex_unlock(&h->lock);
        /* A client gains nothing if the lost host led no partition of its topic. */
        return lost_host_helps(&use->habits, lost.at_ms, clock_mono_ms()) &&
               metadata_cache_has_failed_over(h->env->metadata, &lost, wire_str(use->topic), &use->topic_id);
}

static void on_probed(int r, const void *response, struct arena *arena, void *userdata)
{
        struct probe *p = userdata;
        struct lost_host *h = p->owner;
        const struct api_env *env = h->env;
        int64_t turn;

        (void)response;
        (void)arena;
        if (!p->client) /* cancelled */
                return;
        kclient_free_later(TAKE_PTR(p->client));
        if (!lost_host_is_unreachable(r))
                return;
        pthread_mutex_lock(&h->lock);
        h->lost = p->departure;
        pthread_mutex_unlock(&h->lock);
        slog_notice("host-lost",
                    "a broker has left the cluster and is unreachable; closing client connections once, so "
                    "that the clients find the new leaders",
                    SL_INT("broker", p->departure.broker.id), SL_ERR(r));
        turn = metadata_cache_rank(env->metadata, env->broker_id) % N_TURNS;
        env->dismiss_clients(turn * TURN_MS, env->userdata);
}

/* Without memory for it, the clients depend on their timeouts. */
static void begin_probe(struct probe *p)
{
        const struct kclient_options options = {.client_id = API_FORWARD_CLIENT_ID, .fail_fast = true};
        const struct metadata_broker *b = &p->departure.broker;
        struct api_versions_request req;

        wire_init(&api_versions_request_wire, &req);
        if (kclient_new(p->owner->env->control_loop, b->host, (uint16_t)b->port, &options, &p->client) == 0 &&
            kclient_request(p->client, wire_api_find(KEY_API_VERSIONS), 0, &req, PROBE_MS, on_probed, p) < 0)
                p->client = kclient_free(p->client);
}

void lost_host_check(struct lost_host *h)
{
        for (size_t i = 0; h->env->dismiss_clients && i < ARRAY_SIZE(h->probes); i++) {
                struct probe *p = &h->probes[i];

                if (p->client)
                        continue;
                if (!metadata_cache_take_departure(h->env->metadata, &p->departure))
                        return;
                p->owner = h;
                begin_probe(p);
        }
}

struct lost_host *lost_host_new(const struct api_env *env)
{
        struct lost_host *h = malloc(sizeof(*h));

        if (h)
                *h = (struct lost_host){.env = env, .lock = PTHREAD_MUTEX_INITIALIZER};
        return h;
}

struct lost_host *lost_host_free(struct lost_host *h)
{
        if (!h)
                return NULL;
        for (size_t i = 0; i < ARRAY_SIZE(h->probes); i++)
                kclient_free(TAKE_PTR(h->probes[i].client));
        pthread_mutex_destroy(&h->lock);
        free(h);
        return NULL;
}
