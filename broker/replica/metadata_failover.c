#include "replica/metadata_failover.h"

#include <string.h>

#include "base/clock.h"
#include "replica/metadata_internal.h"
#include "wire/metadata.h"

static const struct cached_topic *find_topic(const struct metadata_cache *m, struct wire_str name,
                                             const struct uuid *id)
{
        return name.len > 0 ? metadata_find_topic(m, name) : map_get(m->topic_ids, id, sizeof(*id));
}

static bool leads_in(const struct cached_topic *t, int32_t id)
{
        for (int32_t i = 0; t && i < t->n_partitions; i++)
                if (t->partitions[i]->leader == id)
                        return true;
        return false;
}

static bool leads_any(const struct metadata_cache *m, int32_t id)
{
        map_for_each (struct cached_topic, t, m->topics)
                if (leads_in(t, id))
                        return true;
        return false;
}

static bool has_suspect(const struct metadata_cache *m)
{
        return clock_mono_ms() < m->failover.hold_until_ms;
}

void metadata_review_suspect(struct metadata_cache *m)
{
        if (!metadata_find_broker(m, m->failover.suspect_id))
                failover_note_departure(&m->failover);
        if (has_suspect(m) && !leads_any(m, m->failover.suspect_id))
                failover_note_replaced(&m->failover);
}

static int copy_suspect_endpoints(struct metadata_cache *m, const struct metadata_broker *b)
{
        const struct cached_endpoint *all = (const struct cached_endpoint *)m->endpoints.data;
        struct cached_endpoint own = {.broker_id = b->id, .port = b->port};
        int r;

        memcpy(own.host, b->host, sizeof(own.host));
        m->suspect_endpoints.len = 0;
        r = buf_append(&m->suspect_endpoints, &own, sizeof(own));
        for (size_t i = 0; r == 0 && i < m->endpoints.len / sizeof(*all); i++)
                if (all[i].broker_id == b->id)
                        r = buf_append(&m->suspect_endpoints, &all[i], sizeof(*all));
        return r;
}

void metadata_cache_note_break(struct metadata_cache *m, int32_t id)
{
        const struct metadata_broker *b;

        pthread_rwlock_wrlock(&m->lock);
        b = metadata_find_broker(m, id);
        if (b && leads_any(m, id) && failover_note_break(&m->failover, id, clock_mono_ms()))
                (void)copy_suspect_endpoints(m, b); /* without memory, it is not listed */
        pthread_rwlock_unlock(&m->lock);
}

void metadata_cache_note_recovery(struct metadata_cache *m, int32_t id)
{
        pthread_rwlock_wrlock(&m->lock);
        failover_note_recovery(&m->failover, id);
        pthread_rwlock_unlock(&m->lock);
}

static void add_broker(const struct cached_endpoint *e, struct arena *a, struct metadata_response *res)
{
        struct metadata_response_broker *brokers =
                arena_alloc(a, (size_t)res->brokers.n + 1, sizeof(*brokers));
        const char *host = arena_strndup(a, e->host, strlen(e->host));

        if (!brokers || !host)
                return;
        for (int32_t i = 0; i < res->brokers.n; i++) {
                if (res->brokers.items[i].node_id == e->broker_id)
                        return;
                brokers[i] = res->brokers.items[i];
        }
        brokers[res->brokers.n++] = (struct metadata_response_broker){
                .node_id = e->broker_id, .host = wire_str(host), .port = e->port, .rack = WIRE_NULL_STR};
        res->brokers.items = brokers;
}

void metadata_cache_list_suspect(struct metadata_cache *m, const char *listener, struct arena *a,
                                 struct metadata_response *res)
{
        pthread_rwlock_rdlock(&m->lock);
        if (clock_mono_ms() < m->failover.listed_until_ms) {
                const struct cached_endpoint *all = (const struct cached_endpoint *)m->suspect_endpoints.data;

                for (size_t i = 0; i < m->suspect_endpoints.len / sizeof(*all); i++)
                        if (strcmp(all[i].listener, listener) == 0)
                                add_broker(&all[i], a, res);
        }
        pthread_rwlock_unlock(&m->lock);
}

int64_t metadata_cache_suspect_until_ms(struct metadata_cache *m)
{
        int64_t until_ms;

        pthread_rwlock_rdlock(&m->lock);
        until_ms = m->failover.hold_until_ms;
        pthread_rwlock_unlock(&m->lock);
        return until_ms;
}

bool metadata_cache_is_suspect(struct metadata_cache *m, int32_t id)
{
        bool is_suspect;

        pthread_rwlock_rdlock(&m->lock);
        is_suspect = has_suspect(m) && m->failover.suspect_id == id;
        pthread_rwlock_unlock(&m->lock);
        return is_suspect;
}

static bool leads_requested(const struct metadata_cache *m, const struct metadata_request *req, int32_t id)
{
        for (int32_t i = 0; i < req->topics.n; i++)
                if (leads_in(find_topic(m, req->topics.items[i].name, &req->topics.items[i].topic_id), id))
                        return true;
        return false;
}

bool metadata_cache_names_suspect(struct metadata_cache *m, const struct metadata_request *req,
                                  int16_t version)
{
        bool names;

        pthread_rwlock_rdlock(&m->lock);
        names = has_suspect(m) &&
                (metadata_request_wants_all(req, version) || leads_requested(m, req, m->failover.suspect_id));
        pthread_rwlock_unlock(&m->lock);
        return names;
}
