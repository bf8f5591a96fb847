#include "core.h"

#include <ftw.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "api/api.h"
#include "base/slog.h"
#include "controller/controller.h"
#include "group/coordinator.h"
#include "replica/internal_host.h"
#include "txn/coordinator.h"
#include "kit.h"
#include "net/net_internal.h"
#include "replica/replica_manager.h"
#include "wire/codec.h"
#include "wire/describe_configs.h"
#include "wire/internal_topics.h"
#include "wire/leader_and_isr.h"
#include "wire/produce.h"
#include "wire/record_batch.h"
#include "wire/update_metadata.h"

struct fuzz_core {
        char dir[64];
        struct loop *loop;
        struct log_manager *logs;
        struct metadata_cache *metadata;
        struct replica_manager *replicas;
        struct controller *controller;
        struct group_coordinator *groups;
        struct txn_coordinator *transactions;
        struct api *api;
        struct net_server *server;
        int64_t next_id;
};

/* --- what the composition root would do --- */

static void auto_create(const struct create_topics_request *req, void *userdata)
{
        (void)req;
        (void)userdata;
}

static void want_topic(enum internal_topic topic, void *userdata)
{
        (void)topic;
        (void)userdata;
}

/* There is no ZooKeeper here, so the coordinator serves version 0 too. */
static void zk_offsets(struct group_request *q, void *userdata)
{
        struct fuzz_core *c = userdata;

        group_coordinator_submit(c->groups, q);
}

static void prepare_topics(const struct api_topic *topics, size_t n, void (*fn)(void *fn_userdata),
                           void *fn_userdata, void *userdata)
{
        (void)userdata;
        for (size_t i = 0; i < n; i++)
                FUZZ_CHECK(topics[i].name);
        fn(fn_userdata);
}

static void describe_configs(struct describe_configs_call *call, void *userdata)
{
        (void)userdata;
        call->done(&(struct describe_configs_response){0}, call->userdata);
}

static void ask_controller(int16_t key, int16_t version, const void *body,
                           bool (*is_refused)(const void *response),
                           void (*fn)(const void *response, void *fn_userdata), void *fn_userdata,
                           void *userdata)
{
        (void)key;
        (void)version;
        (void)body;
        (void)is_refused;
        (void)userdata;
        fn(NULL, fn_userdata);
}

static void new_producer_id(void (*fn)(int r, int64_t id, void *fn_userdata), void *fn_userdata,
                            void *userdata)
{
        struct fuzz_core *c = userdata;

        fn(0, c->next_id++, fn_userdata);
}

static void new_producer_ids(void (*fn)(int r, int64_t first, int32_t n, void *fn_userdata),
                             void *fn_userdata, void *userdata)
{
        struct fuzz_core *c = userdata;

        fn(0, c->next_id, 1000, fn_userdata);
        c->next_id += 1000;
}

/* --- its partitions --- */

static struct uuid topic_id(char name)
{
        struct uuid id;

        memset(&id, name, sizeof(id));
        return id;
}

static void lead(struct fuzz_core *c, const char *topic, int32_t partition, int32_t leader)
{
        cleanup_with(arena_donep) struct arena a = {};
        int32_t replicas[] = {1, 2};
        struct leader_and_isr_request_partition_state s;
        struct leader_and_isr_request_topic_state t;
        struct leader_and_isr_request req;
        struct leader_and_isr_response res;

        wire_init(&leader_and_isr_request_wire, &req);
        wire_init_struct(&leader_and_isr_request_topic_state_wire, &t);
        wire_init_struct(&leader_and_isr_request_partition_state_wire, &s);
        s.partition_index = partition;
        s.leader = leader;
        s.leader_epoch = 1;
        s.replicas.items = replicas;
        s.replicas.n = 2;
        s.isr.items = &s.leader;
        s.isr.n = 1;
        t.topic_name = wire_str(topic);
        t.topic_id = topic_id(topic[0]);
        t.partition_states.items = &s;
        t.partition_states.n = 1;
        req.controller_id = 1;
        req.controller_epoch = 1;
        req.broker_epoch = -1;
        req.topic_states.items = &t;
        req.topic_states.n = 1;
        FUZZ_CHECK(replica_manager_leader_and_isr(c->replicas, &req, 7, &a, &res) == 0 &&
                   res.error_code == 0);
        FUZZ_CHECK(res.topics.items[0].partition_errors.items[0].error_code == 0);
}

/* Clients hear of "t" 0 and 1 on broker 1. */
static void tell_metadata(struct fuzz_core *c)
{
        struct update_metadata_request_endpoint endpoint;
        struct update_metadata_request_live_broker broker;
        struct update_metadata_request_partition_state s[2];
        struct update_metadata_request_topic_state t;
        struct update_metadata_request req;
        struct update_metadata_response res;
        int32_t one = 1;

        wire_init(&update_metadata_request_wire, &req);
        wire_init_struct(&update_metadata_request_topic_state_wire, &t);
        wire_init_struct(&update_metadata_request_live_broker_wire, &broker);
        wire_init_struct(&update_metadata_request_endpoint_wire, &endpoint);
        for (int32_t i = 0; i < 2; i++) {
                wire_init_struct(&update_metadata_request_partition_state_wire, &s[i]);
                s[i].partition_index = i;
                s[i].leader = s[i].leader_epoch = s[i].controller_epoch = 1;
                s[i].isr.items = s[i].replicas.items = &one;
                s[i].isr.n = s[i].replicas.n = 1;
        }
        endpoint.host = wire_str("127.0.0.1"); /* the transaction coordinator connects to it */
        endpoint.listener = wire_str("PLAINTEXT");
        endpoint.port = 1;
        broker.id = 1;
        broker.endpoints.items = &endpoint;
        broker.endpoints.n = 1;
        t.topic_name = wire_str("t");
        t.topic_id = topic_id('t');
        t.partition_states.items = s;
        t.partition_states.n = 2;
        req.controller_id = req.controller_epoch = 1;
        req.broker_epoch = -1;
        req.topic_states.items = &t;
        req.topic_states.n = 1;
        req.live_brokers.items = &broker;
        req.live_brokers.n = 1;
        FUZZ_CHECK(replica_manager_update_metadata(c->replicas, &req, 8, &res) == 0 && res.error_code == 0);
}

static void on_produced(struct replica_response *r, void *userdata)
{
        (void)userdata;
        FUZZ_CHECK(r && !r->failed);
        (void)replica_response_free(r);
}

static void fill(struct fuzz_core *c)
{
        cleanup_with(buf_donep) struct buf data = {};
        const struct replica_call call = {.version = 11, .on_done = on_produced};
        struct record_batch_spec spec = RECORD_BATCH_SPEC_PLAIN;
        struct record_spec records[5];
        struct produce_request_partition p = {.index = 0};
        struct produce_request_topic t = {.name = wire_str("t")};
        struct produce_request req;

        for (int i = 0; i < 5; i++)
                records[i] = (struct record_spec){.timestamp_ms = 1000 + i,
                                                  .key = {.data = (const uint8_t *)"k", .len = 1},
                                                  .value = {.data = (const uint8_t *)"value", .len = 5}};
        for (int i = 0; i < 3; i++)
                FUZZ_CHECK(record_batch_build(&spec, records, 5, &data) == 0);
        wire_init(&produce_request_wire, &req);
        t.partition_data.items = &p;
        t.partition_data.n = 1;
        req.acks = 1;
        req.topic_data.items = &t;
        req.topic_data.n = 1;
        for (size_t at = 0; at < data.len; at += data.len / 3) {
                p.records = (struct wire_bytes){.data = data.data + at, .len = (int32_t)(data.len / 3)};
                replica_manager_produce(c->replicas, &req, &call);
        }
}

/* --- its life --- */

static void open_replicas(struct fuzz_core *c)
{
        struct log_manager_options lo = {.log_dirs = c->dir, .broker_id = 1, .recovery_threads = 1};
        const struct replica_ops ops = {0};
        struct replica_options o;
        char *error = NULL;

        log_config_default(&lo.defaults);
        replica_options_default(&o);
        o.broker_id = 1;
        FUZZ_CHECK(log_manager_open(&lo, "fuzz", &c->logs, &error) == 0);
        FUZZ_CHECK(metadata_cache_new("fuzz", NULL, &c->metadata) == 0);
        FUZZ_CHECK(replica_manager_new(&o, &ops, c->logs, c->metadata, &c->replicas) == 0);
        lead(c, "t", 0, 1);
        lead(c, "t", 1, 1);
        lead(c, "f", 0, 2);
        lead(c, OFFSETS_TOPIC, 0, 1);
        lead(c, TRANSACTIONS_TOPIC, 0, 1);
        tell_metadata(c);
        fill(c);
}

static void open_api(struct fuzz_core *c)
{
        const struct controller_options co = {.broker_id = 1};
        struct api_env env = {.auto_create_topics = true,
                              .auto_create = auto_create,
                              .want_topic = want_topic,
                              .zk_offsets = zk_offsets,
                              .prepare_topics = prepare_topics,
                              .describe_configs = describe_configs,
                              .ask_controller = ask_controller,
                              .new_producer_id = new_producer_id,
                              .new_producer_ids = new_producer_ids,
                              .userdata = c};
        const struct group_options go = {.max_session_timeout_ms = INT32_MAX,
                                         .max_size = 9,
                                         .consumer_max_size = 9,
                                         .max_groups = 9,
                                         .max_bytes = 1 << 20,
                                         .retention_check_interval_ms = INT32_MAX};
        struct net_ops ops = {.on_request = api_on_request, .free_session = api_free_session};

        FUZZ_CHECK(controller_new(&co, NULL, &c->controller) == 0 && controller_start(c->controller) == 0);
        FUZZ_CHECK(loop_new("fuzz", &c->loop) == 0);
        FUZZ_CHECK(group_coordinator_new(c->loop, &go, c->replicas, c->metadata, &c->groups) == 0);
        group_coordinator_hosts(c->groups)->n_partitions = 1;
        FUZZ_CHECK(txn_coordinator_new(c->loop, &(struct txn_options){INT32_MAX, INT32_MAX, 9}, "fuzz",
                                       c->replicas, c->metadata, &c->transactions) == 0);
        txn_coordinator_hosts(c->transactions)->n_partitions = 1;
        env.transactions = c->transactions;
        env.groups = c->groups;
        env.control_loop = c->loop;
        env.replicas = c->replicas;
        env.metadata = c->metadata;
        env.controller = c->controller;
        FUZZ_CHECK(api_new(&env, &c->api) == 0);
        api_control_resume(c->api);
        ops.userdata = c->api;
        FUZZ_CHECK(net_server_new(c->loop, "127.0.0.1", 0, NULL, &ops, &c->server) == 0);
}

struct fuzz_core *fuzz_core_new(void)
{
        struct fuzz_core *c = calloc(1, sizeof(*c));

        FUZZ_CHECK(c);
        slog_set_level(SLOG_ERROR);
        (void)snprintf(c->dir, sizeof(c->dir), "%s/stepdown-fuzz-core-XXXXXX", memory_dir());
        FUZZ_CHECK(mkdtemp(c->dir));
        open_replicas(c);
        open_api(c);
        return c;
}

static int remove_one(const char *path, const struct stat *st, int flag, struct FTW *ftw)
{
        (void)st;
        (void)flag;
        (void)ftw;
        return remove(path);
}

struct fuzz_core *fuzz_core_free(struct fuzz_core *c)
{
        replica_manager_shutdown(c->replicas); /* answers what waits */
        controller_stop(c->controller);
        fuzz_core_run(c);
        c->server = net_server_free(c->server);
        fuzz_core_run(c);
        c->transactions = txn_coordinator_free(c->transactions);
        fuzz_core_run(c);
        c->groups = group_coordinator_free(c->groups);
        c->api = api_free(c->api);
        c->loop = loop_free(c->loop);
        c->controller = controller_free(c->controller);
        c->replicas = replica_manager_free(c->replicas);
        c->metadata = metadata_cache_free(c->metadata);
        c->logs = log_manager_free(c->logs);
        FUZZ_CHECK(nftw(c->dir, remove_one, 16, FTW_DEPTH | FTW_PHYS) == 0);
        free(c);
        return NULL;
}

int fuzz_core_connect(struct fuzz_core *c)
{
        int fds[2];

        FUZZ_CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) == 0);
        worker_adopt(c->server->workers[0], &(struct net_arrival){.fd = fds[1],
                                                                  .listener = c->server->listeners,
                                                                  .number = ++c->server->n_accepted,
                                                                  .peer = "fuzz"});
        return fds[0];
}

void fuzz_core_run(struct fuzz_core *c)
{
        turn(c->loop);
}

struct controller *fuzz_core_controller(struct fuzz_core *c)
{
        return c->controller;
}
