#include "server/describer.h"

#include <errno.h>
#include <string.h>

#include "server/config_describe.h"
#include "wire/str_copy.h"
#include "zk/znode.h"

#define SMALL_RESOURCES 50 /* their response needs no more memory than a connection's buffers */
#define ROOM_POLL_MS    10
#define SESSION_POLL_MS 100

struct describer {
        struct server *server;
        struct loop *loop;
        struct loop_timer *timer;
        struct list arrived; /* of struct describe_configs_call: since the last look at ZooKeeper */
        struct list ready;   /* the same: before it, and too large to have been answered at once */
        struct mirror_sync sync;
};

static struct describe_configs_call *call_at(struct list *link)
{
        return list_entry(link, struct describe_configs_call, link);
}

/* A topic is created without a notification, even if it replaces one of the same name. */
static bool has_current_topic(const struct mirror_core *c, const char *topic, const struct uuid *id)
{
        const struct mirror_node *assignment = mirror_core_find(c, c->assignments, topic);
        char text[UUID_TEXT_SIZE];

        uuid_format(id, text);
        return assignment && assignment->value.r == 0 && strstr(assignment->value.data, text) &&
               mirror_core_find(c, c->settings, topic);
}

static void forget_if_unknown(struct describer *d, struct mirror_core *c, struct wire_str name)
{
        char topic[TOPIC_NAME_SIZE], path[ZNODE_PATH_SIZE];
        struct uuid id = {0};

        if (metadata_cache_partition_count(d->server->metadata, name) <= 0)
                return;
        wire_str_copy(topic, sizeof(topic), name);
        if (metadata_cache_topic_id(d->server->metadata, name, &id) && has_current_topic(c, topic, &id))
                return;
        znode_path_topic(topic, path);
        d->sync.scopes |= MIRROR_TOPICS | mirror_core_forget(c, path);
        znode_path_topic_config(topic, path);
        (void)mirror_core_forget(c, path);
}

/* On the mirror's thread, while the describer's waits. */
static void forget_unknown(struct mirror_core *c, void *userdata)
{
        struct describer *d = userdata;

        if (c->defaults[0]->seen == 0)
                d->sync.scopes |= MIRROR_BROKERS;
        list_for_each (it, &d->arrived) {
                const struct describe_configs_request *req = call_at(it)->request;

                for (int32_t i = 0; i < MIN(req->resources.n, CONFIG_DESCRIBE_MAX); i++)
                        if (req->resources.items[i].resource_type == CONFIG_SCOPE_TOPIC)
                                forget_if_unknown(d, c, req->resources.items[i].resource_name);
        }
}

static void answer(struct describer *d, struct describe_configs_call *call)
{
        struct describe_configs_response res = {0};
        bool is_built = !net_request_abandoned(call->net) &&
                        config_describe(d->server, call->request, call->sync_error, call->arena, &res) == 0;

        list_remove(&call->link);
        call->done(is_built ? &res : NULL, call->userdata);
}

static void look_at_zookeeper(struct describer *d)
{
        bool is_interrupted;
        int r;

        d->sync = (struct mirror_sync){.forget = forget_unknown, .userdata = d};
        r = mirror_sync(d->server->mirror, &d->sync);
        /* Clients do not retry this request, so it waits for the session as long as they do. */
        is_interrupted = r == -ENOTCONN || r == -EHOSTUNREACH;
        list_for_each_safe (it, next, &d->arrived) {
                if (is_interrupted && !net_request_abandoned(call_at(it)->net))
                        continue;
                call_at(it)->sync_error = r;
                if (call_at(it)->request->resources.n <= SMALL_RESOURCES) {
                        answer(d, call_at(it));
                } else {
                        list_remove(it);
                        list_push_back(&d->ready, it);
                }
        }
}

/* Each turn answers every small request and the oldest large one, so that neither kind starves the other. */
static int on_timer(struct loop *l, void *userdata)
{
        struct describer *d = userdata;
        struct describe_configs_call *first;
        bool must_wait;

        (void)l;
        if (!list_empty(&d->arrived))
                look_at_zookeeper(d);
        if (!list_empty(&d->arrived))
                loop_timer_arm(d->timer, SESSION_POLL_MS, 0);
        if (list_empty(&d->ready))
                return 0;
        first = call_at(d->ready.next);
        must_wait = net_response_room(first->net) == 0;
        if (!must_wait)
                answer(d, first);
        if (!list_empty(&d->ready))
                loop_timer_arm(d->timer, must_wait ? ROOM_POLL_MS : 0, 0);
        return 0;
}

static void on_arrived(void *userdata)
{
        struct describe_configs_call *call = userdata;
        struct describer *d = call->server;

        list_push_back(&d->arrived, &call->link);
        loop_timer_arm(d->timer, 0, 0);
}

void server_describe_configs(struct describe_configs_call *call, void *server)
{
        struct describer *d = ((struct server *)server)->describer;

        call->server = d;
        call->task = (struct loop_task){.fn = on_arrived, .userdata = call};
        loop_post_task(d->loop, &call->task);
}

int describer_new(struct server *s, struct describer **ret)
{
        struct describer *d = calloc(1, sizeof(*d));
        int r;

        if (!d)
                return -ENOMEM;
        d->server = s;
        list_init(&d->arrived);
        list_init(&d->ready);
        r = loop_new("describe", &d->loop) ?: loop_add_timer(d->loop, on_timer, d, &d->timer)
                    ?: loop_thread_start(d->loop);
        if (r < 0) {
                (void)loop_free(d->loop);
                free(d);
                return r;
        }
        *ret = d;
        return 0;
}

static void abort_all(struct list *calls)
{
        list_for_each_safe (it, next, calls) {
                list_remove(it);
                call_at(it)->done(NULL, call_at(it)->userdata);
        }
}

static void finish(void *userdata)
{
        struct describer *d = userdata;

        abort_all(&d->arrived);
        abort_all(&d->ready);
        loop_stop(d->loop);
}

struct describer *describer_free(struct describer *d)
{
        struct loop_task last = {.fn = finish, .userdata = d};

        if (!d)
                return NULL;
        loop_post_task(d->loop, &last);
        loop_thread_join(d->loop);
        (void)loop_free(d->loop);
        free(d);
        return NULL;
}
