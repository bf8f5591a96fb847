#include "server/vanished_topics.h"

#include <errno.h>
#include <stdio.h>

#include "base/no_memory.h"
#include "base/slog.h"
#include "zk/znode.h"

#define RETRY_MS 200

struct read {
        struct server *server;
        struct control_progress began;
};

static void list_topics(struct read *read);

static void need(bool succeeded)
{
        if (!succeeded)
                no_memory_exit("the list of topics");
}

static struct map *names_in(const struct zk_result *listing)
{
        struct map *names = map_new();

        need(names);
        for (size_t i = 0; i < listing->n_children; i++)
                need(map_put_str(names, listing->children[i], names) == 0);
        return names;
}

struct search {
        const struct map *listed;
        bool reports, has_found;
};

static int visit(struct wire_str name, const struct uuid *id, int32_t n_partitions, void *userdata)
{
        struct search *search = userdata;
        char topic[TOPIC_NAME_SIZE];

        (void)id;
        (void)n_partitions;
        if (map_get(search->listed, name.data, (size_t)name.len))
                return 0;
        search->has_found = true;
        (void)snprintf(topic, sizeof(topic), "%.*s", name.len, name.data);
        if (search->reports)
                slog_warning("topic-vanished", "a topic is no longer in ZooKeeper; it is not served any more",
                             SL_STR("topic", topic));
        return 0;
}

static bool find_missing(struct server *s, const struct zk_result *listing, bool reports)
{
        cleanup_with(map_freep) struct map *names = names_in(listing);
        struct search search = {.listed = names, .reports = reports};

        return metadata_cache_each_topic(s->metadata, visit, &search) == 0 && search.has_found;
}

void vanished_topics_forget(struct server *s, const struct zk_result *listing)
{
        cleanup_with(map_freep) struct map *names = names_in(listing);

        need(replica_manager_retain(s->replicas, names) == 0);
        metadata_cache_retain(s->metadata, names);
}

/* The next session, or the next controller, brings a read of its own. */
static bool is_obsolete(const struct read *read, int r)
{
        return zk_session_has_ended(r) || read->server->state >= SERVER_STOPPING ||
               read->server->listed_controller_epoch > read->began.controller_epoch;
}

static void on_delay(const struct zk_result *res, void *read)
{
        if (is_obsolete(read, res->r))
                free(read);
        else
                list_topics(read);
}

static void on_topics(const struct zk_result *res, void *userdata)
{
        cleanup_with(freep) struct read *read = userdata;
        struct server *s = read->server;
        bool is_unanswered = res->r == -ECONNRESET || res->r == -ETIMEDOUT || res->r == -ENOMEM;

        if (is_obsolete(read, res->r))
                return;

        /* A request of the controller may have brought a topic that is newer than the list. */
        bool is_overtaken = replica_manager_control_progress(s->replicas).requests != read->began.requests;
        bool is_missing = res->r == 0 && find_missing(s, res, !is_overtaken);

        if (is_unanswered || (is_missing && is_overtaken))
                need(zk_delay(s->zk, s->control_loop, RETRY_MS, on_delay, TAKE_PTR(read)) == 0);
        else if (is_missing)
                vanished_topics_forget(s, res);
}

static void on_quorum(const struct zk_result *res, void *userdata)
{
        struct read *read = userdata;
        struct server *s = read->server;

        if (res->r < 0 || is_obsolete(read, res->r))
                on_topics(res, read);
        else
                need(zk_children(s->zk, s->control_loop, ZNODE_TOPICS, NULL, on_topics, read) == 0);
}

/* A deposed ZooKeeper leader could omit a new topic, and nothing would start its replicas again. A
 * transaction needs a quorum, so the read that follows one is current. */
static void list_topics(struct read *read)
{
        const struct zk_op check = {.type = ZK_OP_CHECK, .path = ZNODE_TOPICS, .version = -1};
        struct server *s = read->server;

        read->began = replica_manager_control_progress(s->replicas);
        need(zk_multi(s->zk, s->control_loop, &check, 1, on_quorum, read) == 0);
}

void vanished_topics_check(struct server *s)
{
        int32_t epoch = replica_manager_control_progress(s->replicas).controller_epoch;
        /* The first controller of this process knows every topic that the process does. */
        bool has_changed = s->listed_controller_epoch > 0 && epoch != s->listed_controller_epoch;
        struct read *read;

        s->listed_controller_epoch = epoch;
        if (!has_changed)
                return;
        read = malloc(sizeof(*read));
        need(read);
        read->server = s;
        list_topics(read);
}
