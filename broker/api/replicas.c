/* Operators' requests about this broker's replicas: AlterReplicaLogDirs (34) and DescribeProducers (61). */
#include "api/request.h"

#include <errno.h>

#include "api/guards.h"
#include "base/clock.h"
#include "replica/replica_manager.h"
#include "wire/alter_replica_log_dirs.h"
#include "wire/describe_producers.h"

/* The response has no room for a reason. */
static void report_move(struct api_request *r, struct wire_str topic, int32_t partition)
{
        const char *name = arena_strndup(&r->arena, topic.data, (size_t)topic.len);
        int64_t suppressed;

        if (name && slog_gate_pass(&r->api->dir_moves, clock_mono_ms(), &suppressed))
                slog_warning(
                        "log-dir-move-rejected",
                        "replicas cannot move between log directories; use \"any\" in the plan's log_dirs",
                        SL_STR("topic", name), SL_INT("partition", partition),
                        SL_INT("suppressed", suppressed));
}

static int answer_moves(struct api_request *r, struct wire_str dir, bool allowed,
                        const struct alter_replica_log_dirs_request_topic *t,
                        struct alter_replica_log_dirs_response_result *to)
{
        to->topic_name = t->name;
        to->partitions.items =
                WIRE_NEW(&r->arena, alter_replica_log_dirs_response_partition, (size_t)t->partitions.n);
        if (!to->partitions.items)
                return -ENOMEM;
        for (int32_t i = 0; i < t->partitions.n; i++) {
                int32_t index = t->partitions.items[i];
                int16_t error = KAFKA_CLUSTER_AUTHORIZATION_FAILED;

                if (allowed)
                        error = replica_manager_check_log_dir(r->api->env.replicas, t->name, index, dir);
                if (error == KAFKA_INVALID_REQUEST)
                        report_move(r, t->name, index);
                to->partitions.items[to->partitions.n++] =
                        (struct alter_replica_log_dirs_response_partition){index, error};
        }
        return 0;
}

void api_handle_alter_replica_log_dirs(struct api_request *r)
{
        const struct alter_replica_log_dirs_request *req = r->body;
        bool allowed = api_authorize(r, r->handler->operation, THE_CLUSTER);
        struct alter_replica_log_dirs_response res = {0};
        size_t n = 0;
        int e;

        for (int32_t i = 0; i < req->dirs.n; i++)
                n += (size_t)req->dirs.items[i].topics.n;
        res.results.items = WIRE_NEW(&r->arena, alter_replica_log_dirs_response_result, n);
        e = res.results.items ? 0 : -ENOMEM;
        for (int32_t i = 0; i < req->dirs.n; i++)
                for (int32_t k = 0; e == 0 && k < req->dirs.items[i].topics.n; k++)
                        e = answer_moves(r, req->dirs.items[i].path, allowed,
                                         &req->dirs.items[i].topics.items[k],
                                         &res.results.items[res.results.n++]);
        if (e < 0)
                api_abort(r);
        else
                api_reply(r, &res);
}

void api_handle_describe_producers(struct api_request *r)
{
        struct describe_producers_response *res = api_response_new(r);

        if (!res || replica_manager_describe_producers(r->api->env.replicas, r->body, &r->arena, res) < 0)
                api_abort(r);
        else
                api_reply(r, res);
}
