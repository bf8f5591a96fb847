/* What the cluster and this broker look like: /v1/cluster, /v1/partitions, /v1/broker, probes, metrics. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "admin/http.h"
#include "controller/controller.h"
#include "http/status_files.h"
#include "wire/error.h"

#define LARGE_AT_ONCE 4 /* answers of some hundred bytes a partition that are made or sent */

const struct http_route admin_routes[] = {
        {"PUT", "/v1/brokers/{id}/drain", HTTP_CHANGES, admin_put_drain},
        {"GET", "/v1/brokers/{id}/drain", HTTP_READS, admin_get_drain},
        {"DELETE", "/v1/brokers/{id}/drain", HTTP_CHANGES, admin_delete_drain},
        {"PUT", "/v1/brokers/{id}/demotion", HTTP_CHANGES, admin_put_demotion},
        {"GET", "/v1/brokers/{id}/demotion", HTTP_READS, admin_get_demotion},
        {"DELETE", "/v1/brokers/{id}/demotion", HTTP_CHANGES, admin_delete_demotion},
        {"GET", "/v1/brokers/{id}/check", HTTP_READS, admin_get_check},
        {"GET", "/v1/brokers/{id}", HTTP_READS, admin_get_broker_info},
        {"GET", "/v1/drains", HTTP_READS, admin_get_drains},
        {"GET", "/v1/cluster", HTTP_READS, admin_get_cluster},
        {"GET", "/v1/partitions", HTTP_READS, admin_get_partitions},
        {"GET", "/v1/broker", HTTP_READS, admin_get_broker},
        {"GET", "/livez", HTTP_OPEN, admin_get_livez},
        {"GET", "/readyz", HTTP_OPEN, admin_get_readyz},
        {"GET", "/metrics", HTTP_OPEN, http_reply_metrics},
        {"GET", "/", HTTP_OPEN, admin_get_page},
        {"GET", "/status.css", HTTP_OPEN, http_reply_status_style},
        {"GET", "/status.js", HTTP_OPEN, http_reply_status_script},
};
const size_t admin_n_routes = ARRAY_SIZE(admin_routes);

json_t *admin_health_json(const struct health_status *h)
{
        json_t *slow = h->slow_followers.n > 0 ? json_array() : NULL;

        for (int32_t i = 0; i < h->slow_followers.n; i++)
                (void)json_array_append_new(slow, json_integer(h->slow_followers.ids[i]));
        return json_pack("{s:s, s:s, s:b, s:o*}", "state", health_state_name(h->state), "cause", h->cause,
                         "stepped_down", (int)h->stepped_down, "slow_followers", slow);
}

static json_t *broker_json(const struct cluster_broker *b)
{
        char admin[300] = "";

        if (b->admin_host[0] != '\0')
                admin_format_address(b->admin_host, b->admin_port, b->admin_tls, admin);
        return json_pack("{s:i, s:I, s:s, s:i, s:s, s:b, s:s, s:i, s:i, s:o, s:s*}", "id", (int)b->id,
                         "epoch", (json_int_t)b->epoch, "host", b->host, "port", (int)b->port, "admin", admin,
                         "draining", (int)(b->drain != DRAIN_NONE), "drain_state", drain_state_name(b->drain),
                         "leaders", (int)b->leaders, "replicas", (int)b->replicas, "health",
                         admin_health_json(&b->health), "rack", b->rack && b->rack[0] ? b->rack : NULL);
}

static json_t *topic_json(const struct cluster_topic *t)
{
        char id[UUID_TEXT_SIZE];

        uuid_format(&t->id, id);
        return json_pack("{s:s, s:s, s:i, s:i, s:b}", "name", t->name, "id", id, "partitions",
                         (int)t->n_partitions, "replication_factor", (int)t->replication_factor, "deleting",
                         (int)t->deleting);
}

static int put_ints(struct buf *out, const char *name, const int32_t *v, int32_t n)
{
        int r = buf_printf(out, ",\"%s\":[", name);

        for (int32_t i = 0; r == 0 && i < n; i++)
                r = buf_printf(out, i > 0 ? ",%d" : "%d", v[i]);
        return r < 0 ? r : buf_append_str(out, "]");
}

/* Written directly: a tree of a hundred thousand of these would take a hundred times their text. Names of
 * topics need no escapes. */
static int put_partition(struct buf *out, const struct cluster_partition *p)
{
        int r = buf_printf(out,
                           "{\"topic\":\"%s\",\"partition\":%d,\"leader\":%d,\"leader_epoch\":%d,"
                           "\"partition_epoch\":%d,\"under_replicated\":%s,\"offline\":%s",
                           p->topic, p->partition, p->leader, p->leader_epoch, p->partition_epoch,
                           p->under_replicated ? "true" : "false", p->offline ? "true" : "false");

        if (r == 0)
                r = put_ints(out, "replicas", p->replicas, p->n_replicas);
        if (r == 0)
                r = put_ints(out, "isr", p->isr, p->n_isr);
        if (r == 0 && p->n_awaited > 0)
                r = put_ints(out, "awaited_brokers", p->awaited, p->n_awaited);
        if (r == 0 && p->logs_missing)
                r = buf_append_str(out, ",\"logs_missing\":true");
        return r < 0 ? r : buf_append_str(out, "}");
}

static json_t *waiting_json(const struct cluster_view *v)
{
        json_t *list = json_array();

        for (int32_t i = 0; i < MIN(v->n_waiting, CLUSTER_WAITING_MAX); i++) {
                const struct cluster_partition *p = &v->waiting[i];
                json_t *brokers = json_array();

                for (int32_t k = 0; k < p->n_awaited; k++)
                        (void)json_array_append_new(brokers, json_integer(p->awaited[k]));
                (void)json_array_append_new(list, json_pack("{s:s, s:i, s:o, s:b}", "topic", p->topic,
                                                            "partition", (int)p->partition, "awaited_brokers",
                                                            brokers, "logs_missing", p->logs_missing));
        }
        return list;
}

static json_t *view_json(const struct admin *a, const struct cluster_view *v)
{
        json_t *o = json_pack("{s:s, s:i, s:i, s:b, s:I, s:i, s:i, s:i}", "cluster_id",
                              a->env.cluster_id(a->env.userdata), "controller", (int)v->controller_id,
                              "controller_epoch", (int)v->controller_epoch, "zookeeper_available",
                              (int)v->zookeeper_available, "topics", (json_int_t)v->n_topics, "partitions",
                              (int)v->n_partitions_total, "under_replicated", (int)v->n_under_replicated,
                              "offline", (int)v->n_offline);
        json_t *list = json_array();

        if (!o || !list) {
                json_decref(o);
                json_decref(list);
                return NULL;
        }
        for (size_t i = 0; i < v->n_brokers; i++)
                (void)json_array_append_new(list, broker_json(&v->brokers[i]));
        admin_set_slot(o, &v->slot);
        (void)json_object_set_new(o, "zookeeper_connect", json_string(a->env.zookeeper_connect));
        (void)json_object_set_new(o, "brokers", list);
        (void)json_object_set_new(o, "reassigning", json_integer(v->n_reassigning));
        (void)json_object_set_new(o, "in_transit", json_integer(v->n_in_transit));
        (void)json_object_set_new(o, "waiting_partitions_total", json_integer(v->n_waiting));
        (void)json_object_set_new(o, "waiting_partitions", waiting_json(v));
        return o;
}

static void on_cluster(int16_t error, struct cluster_view *v, void *userdata)
{
        cleanup_with(cluster_view_freep) struct cluster_view *view = v;
        struct http_request *r = userdata;

        if (error != KAFKA_NONE || !view)
                admin_reply_to_controller(r);
        else
                http_reply_json(r, MHD_HTTP_OK, view_json(admin_of(r), view));
}

static json_t *topics_json(const struct admin *a, const struct cluster_view *v)
{
        json_t *o = view_json(a, v), *topics = json_array();

        for (size_t i = 0; topics && i < v->n_topics; i++)
                (void)json_array_append_new(topics, topic_json(&v->topics[i]));
        if (o && json_object_set_new(o, "topic_list", topics) == 0)
                return o;
        json_decref(o);
        return NULL;
}

static int put_partitions(struct buf *out, const struct admin *a, const struct cluster_view *v)
{
        json_t *head = topics_json(a, v);
        cleanup_with(freep) char *text = head ? json_dumps(head, JSON_INDENT(2) | JSON_PRESERVE_ORDER) : NULL;
        int r;

        json_decref(head);
        if (!text)
                return -ENOMEM;
        r = buf_append(out, text, strlen(text) - 1); /* the closing brace comes later */
        if (r == 0)
                r = buf_append_str(out, ",\n  \"partition_list\": [\n");
        for (size_t i = 0; r == 0 && i < v->n_partitions; i++) {
                r = buf_append_str(out, i > 0 ? ",\n    " : "    ");
                if (r == 0)
                        r = put_partition(out, &v->partitions[i]);
        }
        return r < 0 ? r : buf_append_str(out, "\n  ]\n}\n");
}

static void render_partitions(struct http_request *r, void *view)
{
        cleanup_with(buf_donep) struct buf text = {0};

        buf_init(&text, 0);
        if (put_partitions(&text, admin_of(r), view) < 0)
                http_reply_json(r, MHD_HTTP_INTERNAL_SERVER_ERROR, NULL);
        else
                http_reply_text(r, MHD_HTTP_OK, "application/json", &text);
}

static void free_view(void *view)
{
        (void)cluster_view_free(view);
}

static void on_partitions(int16_t error, struct cluster_view *view, void *userdata)
{
        struct http_request *r = userdata;

        if (error != KAFKA_NONE || !view) {
                (void)cluster_view_free(view);
                admin_reply_to_controller(r);
                return;
        }
        http_reply_rendered(r, view, render_partitions, free_view);
}

void admin_get_cluster(struct http_request *r)
{
        http_wait_begin(r);
        controller_view(admin_of(r)->env.controller, CLUSTER_SUMMARY, NULL, on_cluster, r);
}

static void large_is_over(struct http_request *r)
{
        admin_of(r)->n_large--;
}

void admin_get_partitions(struct http_request *r)
{
        const char *topic = http_query(r, "topic");
        const char *filter = http_query(r, "filter");
        enum cluster_view_scope scope = CLUSTER_PARTITIONS;

        if (filter && strcmp(filter, "under-replicated") == 0) {
                scope = CLUSTER_UNDER_REPLICATED;
        } else if (filter && strcmp(filter, "unavailable") == 0) {
                scope = CLUSTER_UNAVAILABLE;
        } else if (filter) {
                http_reply_error(r, MHD_HTTP_BAD_REQUEST, "bad_request",
                                 "filter must be under-replicated or unavailable");
                return;
        }
        if (!topic && admin_of(r)->n_large >= LARGE_AT_ONCE) {
                r->retry_after_s = 1;
                http_reply_error(
                        r, MHD_HTTP_SERVICE_UNAVAILABLE, "busy",
                        "too many concurrent listings of all partitions; retry, or request one topic");
                return;
        }
        if (!topic) {
                admin_of(r)->n_large++;
                r->on_over = large_is_over;
        }
        http_wait_begin(r);
        controller_view(admin_of(r)->env.controller, scope, topic, on_partitions, r);
}

void admin_get_broker(struct http_request *r)
{
        const struct admin_env *env = &admin_of(r)->env;
        struct admin_broker_status s = {0};

        env->broker_status(&s, env->userdata);
        http_reply_json(
                r, MHD_HTTP_OK,
                json_pack("{s:i, s:I, s:I, s:s, s:i, s:i, s:i, s:i, s:i, s:b, s:i, s:i, s:s, s:b, "
                          "s:b, s:b, s:b, s:o, s:s*, s:o, s:I, s:s}",
                          "broker", (int)env->broker_id, "epoch", (json_int_t)s.epoch, "started_ms",
                          (json_int_t)s.started_ms, "state", s.state, "leaders", (int)s.leaders,
                          "leaders_rf1", (int)s.leaders_rf1, "replicas", (int)s.replicas, "under_replicated",
                          (int)s.under_replicated, "offline", (int)s.offline, "in_sync", (int)s.in_sync,
                          "controller", (int)controller_active_id(env->controller), "pid", (int)getpid(),
                          "zookeeper", s.zookeeper_connected ? "connected" : "disconnected", "lease_valid",
                          (int)s.lease_valid, "fenced", (int)s.fenced, "caught_up", (int)s.caught_up,
                          "counts_stale", (int)s.counts_stale, "health", admin_health_json(&s.health),
                          "invocation_id", getenv("INVOCATION_ID"), "catch_up", catch_up_to_json(&s.catch_up),
                          "abandoned_records", (json_int_t)s.abandoned_records, "release", STEPDOWN_VERSION));
}

void admin_get_livez(struct http_request *r)
{
        http_reply_json(r, MHD_HTTP_OK, json_pack("{s:s}", "status", "alive"));
}

/* Ready: registered, not fenced, not draining, in service, every replica in sync (L7). */
void admin_get_readyz(struct http_request *r)
{
        const struct admin_env *env = &admin_of(r)->env;
        struct admin_broker_status s = {0};
        char fault[HEALTH_CAUSE_SIZE + 32];
        const char *why = NULL;

        env->broker_status(&s, env->userdata);
        if (!r->may_read) /* it can name a partition */
                s.health.cause[0] = '\0';
        (void)snprintf(fault, sizeof(fault), "%s%s%s", health_state_name(s.health.state),
                       s.health.cause[0] ? ": " : "", s.health.cause);
        if (strcmp(s.state, "running") != 0)
                why = s.state;
        else if (s.fenced)
                why = "fenced: no confirmed ZooKeeper session";
        else if (s.epoch < 0)
                why = "not registered: the ZooKeeper session was lost";
        else if (!s.caught_up && s.health.state >= HEALTH_DISK_FAILED)
                why = fault;
        else if (s.counts_stale)
                why = "blocked: a partition has been locked for over a second, probably by a slow disk";
        else if (!s.caught_up)
                why = "catching up: some local replicas are not in sync";
        if (why)
                http_reply_error(r, MHD_HTTP_SERVICE_UNAVAILABLE, "not_ready", why);
        else
                http_reply_json(
                        r, MHD_HTTP_OK,
                        json_pack("{s:s, s:o}", "status", "ready", "health", admin_health_json(&s.health)));
}
