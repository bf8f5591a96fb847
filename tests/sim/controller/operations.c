/* What operators request, apart from stops. Each command repeats its request until a controller accepts it.
 */
#include "operator.h"
#include "wire/alter_partition_reassignments.h"
#include "wire/create_topics.h"
#include "wire/elect_leaders.h"
#include "wire/error.h"

#define TIMEOUT_MS 30000
#define RETRY_MS   500
#define DEMOTED_MS 5000 /* from the end of the command until its undo */

struct broker *active_controller(void)
{
        struct broker *found = NULL;

        for_each_broker (b)
                if (b->runs && controller_is_active(b->controller) &&
                    (!found || controller_epoch(b->controller) > controller_epoch(found->controller)))
                        found = b;
        return found;
}

static void serve(struct call *c)
{
        struct request_to_controller *q = container_of(c, struct request_to_controller, call);

        q->ask(c->to->controller, q);
}

static void on_done(struct call *c, int r)
{
        struct request_to_controller q = *container_of(c, struct request_to_controller, call);

        q.error = r < 0 ? KAFKA_NOT_CONTROLLER : q.error;
        q.on_result(&q);
}

static void on_pause_over(struct event *e)
{
        struct request_to_controller *q = container_of(e, struct request_to_controller, pause);

        q->call.to = active_controller();
        if (q->call.to)
                call_send(&q->call, q->timeout_ms ?: TIMEOUT_MS);
        else
                on_done(&q->call, -ENOENT);
}

void operator_ask(const struct request_to_controller *what, int32_t from, int64_t delay_ms)
{
        struct request_to_controller *q = scratch(sizeof(*q));

        *q = *what;
        q->call = (struct call){.from = from, .serve = serve, .done = on_done};
        q->pause = (struct event){0};
        event_schedule(&q->pause, NULL, delay_ms, on_pause_over);
}

static void repeat_until_accepted(struct request_to_controller *q)
{
        if (q->error != KAFKA_NONE)
                operator_ask(q, 0, RETRY_MS);
        else if (q->done)
                q->done();
}

static void respond(void *userdata, int16_t error)
{
        struct request_to_controller *q = userdata;

        q->error = error;
        call_respond(&q->call);
}

void operation_end(struct operation *o)
{
        trace("the %s of broker %d has ended", operation_names[o->kind], (int)o->subject->id);
        o->ended_ms = time_ms;
}

/* --- the topic --- */

static void on_created(const struct create_topics_response *res, void *userdata)
{
        respond(userdata, res->topics.items[0].error_code);
}

static void ask_create(struct controller *c, struct request_to_controller *q)
{
        struct create_topics_request_assignment *rows = scratch(PARTITIONS_MAX * sizeof(*rows));
        struct create_topics_request_topic *topic = scratch(sizeof(*topic));
        struct create_topics_request *req = scratch(sizeof(*req));

        for_each_partition (p)
                rows[p] = (struct create_topics_request_assignment){
                        p, {world.partitions[p].replicas, world.partitions[p].n_replicas}};
        *topic = (struct create_topics_request_topic){.name = wire_str(TOPIC),
                                                      .num_partitions = -1,
                                                      .replication_factor = -1,
                                                      .assignments = {rows, world.n_partitions}};
        *req = (struct create_topics_request){.topics = {topic, 1}, .timeout_ms = TIMEOUT_MS};
        controller_create_topics(c, req, on_created, q);
}

void operator_create_topic(void (*done)(void))
{
        operator_ask(&(struct request_to_controller){.ask = ask_create,
                                                     .on_result = repeat_until_accepted,
                                                     .done = done},
                     0, 200);
}

/* --- reassignments --- */

static void on_reassigned(const struct alter_partition_reassignments_response *res, void *userdata)
{
        struct request_to_controller *q = userdata;
        int16_t error = res->error_code ?: res->responses.items[0].partitions.items[0].error_code;

        respond(q, error);
}

static void ask_reassign(struct controller *c, struct request_to_controller *q)
{
        struct alter_partition_reassignments_request_partition *partition = scratch(sizeof(*partition));
        struct alter_partition_reassignments_request_topic *topic = scratch(sizeof(*topic));
        struct alter_partition_reassignments_request *req = scratch(sizeof(*req));

        *partition = (struct alter_partition_reassignments_request_partition){q->move.partition,
                                                                              {q->move.replicas, q->move.n}};
        *topic = (struct alter_partition_reassignments_request_topic){wire_str(TOPIC), {partition, 1}};
        *req = (struct alter_partition_reassignments_request){TIMEOUT_MS, true, {topic, 1}};
        controller_alter_reassignments(c, req, on_reassigned, q);
}

static void on_reassign_result(struct request_to_controller *q)
{
        if (q->error == KAFKA_NONE) {
                for (int32_t i = 0; i < q->move.n; i++)
                        world.partitions[q->move.partition].replicas[i] = q->move.replicas[i];
                if (q->operation)
                        operation_end(q->operation);
        }
        repeat_until_accepted(q);
}

static struct request_to_controller reassignment_of(int32_t partition)
{
        struct request_to_controller q = {
                .ask = ask_reassign,
                .on_result = on_reassign_result,
                .move = {.partition = partition, .n = world.partitions[partition].n_replicas}};

        for (int32_t i = 0; i < q.move.n; i++)
                q.move.replicas[i] = world.partitions[partition].replicas[i];
        return q;
}

void operator_rotate(int32_t partition, void (*done)(void))
{
        struct request_to_controller q = reassignment_of(partition);

        q.move.replicas[0] = world.partitions[partition].replicas[1];
        q.move.replicas[1] = world.partitions[partition].replicas[0];
        q.done = done;
        operator_ask(&q, 0, 0);
}

/* Replaces one replica of partition 0 with a broker that has none. */
static void begin_reassignment(struct operation *o)
{
        struct request_to_controller q = reassignment_of(0);
        int32_t spare = 1;

        while (spare <= world.n_brokers && ids_contain(q.move.replicas, q.move.n, spare))
                spare++;
        if (spare <= world.n_brokers)
                q.move.replicas[draw(2) ? 0 : draw(q.move.n)] = spare;
        q.operation = o;
        operator_ask(&q, 0, 0);
}

/* --- demotions --- */

static void on_demoted(int16_t error, const struct demotion_progress *progress, const struct demotions *list,
                       void *userdata)
{
        struct request_to_controller *q = userdata;

        (void)list;
        q->demotion.is_pending = error == KAFKA_NONE && progress->pending;
        if (error == KAFKA_NONE && !progress->pending && q->operation && q->demotion.op != DEMOTION_UNDO)
                judge_on_demotion_done(q->operation);
        respond(q, error);
}

static void ask_demote(struct controller *c, struct request_to_controller *q)
{
        controller_demotion(c, q->demotion.op, &(struct broker_demotion){.broker = q->demotion.broker},
                            on_demoted, q);
}

void operator_demote(int32_t broker, enum demotion_op op, void (*done)(void))
{
        operator_ask(&(struct request_to_controller){.ask = ask_demote,
                                                     .on_result = repeat_until_accepted,
                                                     .done = done,
                                                     .demotion = {.op = op, .broker = broker}},
                     0, 0);
}

static void on_demote_result(struct request_to_controller *q)
{
        if (q->error != KAFKA_NONE) {
                operator_ask(q, 0, RETRY_MS);
        } else if (q->demotion.op == DEMOTION_UNDO) {
                operation_end(q->operation);
        } else if (q->demotion.is_pending) {
                q->demotion.op = DEMOTION_GET;
                operator_ask(q, 0, RETRY_MS);
        } else {
                q->operation->verdict_ms = time_ms;
                q->demotion.op = DEMOTION_UNDO;
                operator_ask(q, 0, DEMOTED_MS);
        }
}

/* --- preferred elections --- */

static void on_elected(const struct elect_leaders_response *res, void *userdata)
{
        for (int32_t i = 0; res->error_code == KAFKA_NONE && i < res->replica_election_results.n; i++) {
                const struct elect_leaders_response_replica_election_result *topic =
                        &res->replica_election_results.items[i];

                for (int32_t k = 0; k < topic->partition_result.n; k++)
                        if (topic->partition_result.items[k].error_code ==
                            KAFKA_PREFERRED_LEADER_NOT_AVAILABLE)
                                judge_on_failed_election(topic->partition_result.items[k].partition_id);
        }
        respond(userdata, res->error_code);
}

static void ask_elect(struct controller *c, struct request_to_controller *q)
{
        static const struct elect_leaders_request all = {.topic_partitions.n = -1,
                                                         .timeout_ms = TIMEOUT_MS / 2};

        controller_elect_leaders(c, &all, on_elected, q);
}

static void on_elect_result(struct request_to_controller *q)
{
        if (q->error == KAFKA_NONE)
                operation_end(q->operation);
        repeat_until_accepted(q);
}

void operation_begin(struct operation *o)
{
        trace("OPERATION: %s of broker %d", operation_names[o->kind], (int)o->subject->id);
        o->began_ms = time_ms;
        if (o->kind <= OPERATION_DRAIN)
                stop_begin(o);
        else if (o->kind == OPERATION_DECLARE)
                declaration_begin(o);
        else if (o->kind == OPERATION_DEMOTE)
                operator_ask(&(struct request_to_controller){.ask = ask_demote,
                                                             .on_result = on_demote_result,
                                                             .operation = o,
                                                             .demotion = {.op = DEMOTION_PUT,
                                                                          .broker = o->subject->id}},
                             0, 0);
        else if (o->kind == OPERATION_ELECT)
                operator_ask(&(struct request_to_controller){.ask = ask_elect,
                                                             .on_result = on_elect_result,
                                                             .operation = o},
                             0, 0);
        else if (o->kind == OPERATION_REBALANCE)
                operator_rotate(0, NULL);
        else if (o->kind == OPERATION_REASSIGN)
                begin_reassignment(o);
        if (o->kind == OPERATION_REBALANCE || o->kind == OPERATION_NONE)
                operation_end(o);
}
