/* What is concluded from an incomplete answer; see docs/internals/drivers.md. Three scripted brokers
 * host one partition of topic "t", broker 1 is asked to stop, and broker 2 has supplied the view. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <sys/socket.h>

#include <cmocka.h>

#include "base/json_get.h"
#include "driver/kafka/kafka.h"
#include "driver/kafka/step_internal.h"
#include "host/address.h"
#include "host/model.h"
#include "wire/describe_configs.h"
#include "wire/error.h"
#include "wire/list_offsets.h"

#define OMITTED INT16_MAX /* instead of an error code */

void __wrap_kpool_run(struct kpool *pool, struct kpool_call *calls, size_t n, int64_t ms, struct arena *a);
int __wrap_kafka_ask_blocking(struct kafka *driver, enum kafka_resource resource, const struct kafka_node *to,
                              int16_t key, const void *body, void *response);
int64_t __wrap_kpool_received_bytes(const struct kpool *pool);
int __wrap_bind(int fd, const struct sockaddr *address, socklen_t len);
int __wrap_fs_read_file(const char *path, size_t max_bytes, struct buf *out);

static struct kafka k;
static struct driver_request request;
static struct worker_reply reply;
static struct snapshot snapshot;
static int16_t codes[4]; /* by broker ID, which is also the port */
static int16_t slot_error;
static int system_error;
static int32_t ids[] = {1, 2, 3};
static struct metadata_response_broker brokers[] = {
        {.node_id = 1, .port = 1}, {.node_id = 2, .port = 2}, {.node_id = 3, .port = 3}};

static void describe_config(const struct kpool_call *call)
{
        static struct describe_configs_response_result result;
        static struct describe_configs_response_config config;
        const struct describe_configs_request *req = call->body;
        bool of_topic = req->resources.items->resource_type == CONFIG_ENTITY_TOPIC;

        config = (struct describe_configs_response_config){
                .name = wire_str(of_topic ? "min.insync.replicas" : "zookeeper.connect"),
                .value = wire_str(of_topic ? "3" : "z:2181"),
                .config_source = SOURCE_TOPIC};
        result = (struct describe_configs_response_result){.error_code = codes[call->port],
                                                           .resource_name =
                                                                   req->resources.items->resource_name,
                                                           .configs = {&config, 1}};
        *(struct describe_configs_response *)call->response =
                (struct describe_configs_response){.results = {&result, 1}};
}

/* The brokers offer no other request, as in ZooKeeper mode before Kafka 2.4. */
static int respond(const struct kpool_call *call)
{
        static struct list_offsets_response_partition partition;
        static struct list_offsets_response_topic topic = {.partitions = {&partition, 1}};
        static struct metadata_response_topic slot;

        partition.error_code = codes[call->port];
        slot.error_code = slot_error;
        if (call->api->key == KEY_DESCRIBE_CONFIGS)
                describe_config(call);
        else if (call->api->key == KEY_LIST_OFFSETS)
                *(struct list_offsets_response *)call->response =
                        (struct list_offsets_response){.topics = {&topic, codes[call->port] != OMITTED}};
        else if (call->api->key == KEY_METADATA)
                *(struct metadata_response *)call->response =
                        (struct metadata_response){.brokers = {brokers, 3}, .topics = {&slot, 1}};
        else if (call->api->key == KEY_API_VERSIONS)
                *(struct api_versions_response *)call->response = (struct api_versions_response){0};
        else
                return -EPROTONOSUPPORT;
        return 0;
}

void __wrap_kpool_run(struct kpool *pool, struct kpool_call *calls, size_t n, int64_t ms, struct arena *a)
{
        (void)pool, (void)ms, (void)a;
        for (size_t i = 0; i < n; i++)
                calls[i].result = respond(&calls[i]);
}

int __wrap_kafka_ask_blocking(struct kafka *driver, enum kafka_resource resource, const struct kafka_node *to,
                              int16_t key, const void *body, void *response)
{
        (void)resource;
        return kafka_ask(driver, to, key, body, response);
}

int64_t __wrap_kpool_received_bytes(const struct kpool *pool)
{
        (void)pool;
        return 0;
}

int __wrap_bind(int fd, const struct sockaddr *address, socklen_t len)
{
        (void)fd, (void)address, (void)len;
        errno = system_error;
        return -1;
}

int __wrap_fs_read_file(const char *path, size_t max_bytes, struct buf *out)
{
        (void)path, (void)max_bytes, (void)out;
        return -system_error;
}

static int tear_down(void **state)
{
        (void)state;
        (void)kafka_readings_free(k.readings);
        (void)shared_view_unref(k.round->source);
        arena_done(&k.arena);
        snapshot_done(&snapshot);
        json_decref(TAKE_PTR(reply.body));
        return 0;
}

static int set_up(void **state)
{
        struct metadata_response_partition partition = {
                .leader_id = 2, .replica_nodes = {ids, 3}, .isr_nodes = {ids, 3}};
        struct metadata_response_topic topic = {.name = wire_str("t"), .partitions = {&partition, 1}};
        struct kafka_view *v;

        (void)state;
        memset(codes, 0, sizeof(codes));
        request = (struct driver_request){.op = DRIVER_CHECK, .broker = 1};
        k = (struct kafka){.request = &request, .reply = &reply, .local_id = 1, .topic = "slot"};
        arena_init(&k.arena, 0);
        assert_int_equal(kafka_parse_bootstrap(&k, "127.0.0.1:1"), 0);
        assert_int_equal(kafka_begin_round(&k, 0), 0);
        v = &k.round->view;
        assert_int_equal(snapshot_add_topic(&topic, &snapshot), 0);
        assert_int_equal(view_set_brokers(v, &(struct metadata_response){.brokers = {brokers, 3}}), 0);
        assert_int_equal(view_set_topics(v, &snapshot, &k.arena), 0);
        for (int i = 0; i < 3; i++)
                v->nodes[i].contact = CONTACT_RESPONDS;
        v->controller_available = true;
        k.round->via = k.round->slot_leader = view_node(v, 2);
        return 0;
}

static void a_topic_with_an_error_instead_of_partitions_prevents_a_verdict(void **state)
{
        struct metadata_response_topic topic = {.name = wire_str("u"),
                                                .error_code = KAFKA_LEADER_NOT_AVAILABLE};
        struct kafka_view *v = &k.round->view;

        (void)state;
        assert_int_equal(snapshot_add_topic(&topic, &snapshot), 0);
        assert_int_equal(snapshot.topic_error, KAFKA_NONE);
        topic.error_code = KAFKA_UNKNOWN_SERVER_ERROR;
        assert_int_equal(snapshot_add_topic(&topic, &snapshot), 0);
        v->n_topics = v->n_partitions = 0;
        assert_int_equal(view_set_topics(v, &snapshot, &k.arena), 0);
        k.round->step.view_age = VIEW_RECENT;
        assert_int_equal(kafka_assess(&k, view_node(v, 1)), -EREMOTEIO);
}

static void a_topic_that_the_stopping_broker_does_not_know_keeps_its_minimum(void **state)
{
        (void)state;
        codes[1] = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        assert_int_equal(kafka_load_min_isr(&k, 1), 0);
        assert_int_equal(k.round->view.topics->min_isr, 3);
}

static void only_explicit_results_show_that_a_leader_has_moved(void **state)
{
        static const struct {
                int16_t own, successor;
                int32_t led;
                bool ready;
        } rows[] = {{KAFKA_NOT_LEADER_OR_FOLLOWER, KAFKA_NONE, 0, true},
                    {KAFKA_UNKNOWN_TOPIC_OR_PARTITION, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, 0, true},
                    {KAFKA_NONE, KAFKA_NOT_LEADER_OR_FOLLOWER, 1, false},
                    {KAFKA_UNKNOWN_SERVER_ERROR, KAFKA_UNKNOWN_SERVER_ERROR, 1, false},
                    {OMITTED, OMITTED, 1, false}};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                int32_t led;
                bool ready;

                codes[1] = rows[i].own;
                codes[2] = rows[i].successor;
                assert_int_equal(kafka_probe_leaders(&k, view_node(&k.round->view, 1), &led, &ready), 0);
                assert_int_equal(led, rows[i].led);
                assert_int_equal(ready, rows[i].ready);
        }
}

static void an_unreported_setting_or_an_invalid_name_makes_the_slot_unusable(void **state)
{
        (void)state;
        k.round->store_responds = true;
        assert_int_equal(slot_verify(&k), -EACCES);
        assert_non_null(strstr(reply.why.text, "reports no cleanup.policy"));
        slot_error = KAFKA_INVALID_TOPIC_EXCEPTION;
        assert_int_equal(slot_read(&k), -EACCES);
        assert_non_null(strstr(reply.why.text, "correct drain.slot.topic"));
}

static void a_quorum_request_without_a_response_does_not_disprove_zookeeper(void **state)
{
        (void)state;
        request.op = DRIVER_CLUSTER;
        request.host.scope = HOST_GOES_DOWN;
        k.round->view.kraft = true;
        k.round->view.controller_available = false;
        assert_int_equal(kafka_report_cluster(&k), 0);
        assert_string_equal(json_get_text(reply.body, "zookeeper_connect"), "z:2181");
}

static enum ruling_decision advise(void)
{
        const struct stop_facts facts = step_facts(&k.round->step);

        return stop_ruling(&facts, (struct stop_policy){.advisory = true}).decision;
}

static void a_check_does_not_advise_waiting_for_what_needs_an_operator(void **state)
{
        struct kafka_node *own = view_node(&k.round->view, 1);

        (void)state;
        own->contact = CONTACT_UNKNOWN;
        assert_int_equal(advise(), RULING_WAIT);
        k.round->step.slot_is_damaged = true;
        assert_int_equal(advise(), RULING_REJECT);
        k.round->step.slot_is_damaged = false;
        own->login_failure = "wrong password";
        assert_int_equal(advise(), RULING_REJECT);
        assert_int_equal(kafka_load_view(&k, 1), -EACCES);
        assert_non_null(strstr(reply.why.text, "Kafka 2.4 or later"));
}

static void only_an_error_about_the_address_places_it_elsewhere(void **state)
{
        (void)state;
        system_error = EADDRNOTAVAIL;
        assert_int_equal(address_place("192.0.2.1"), PLACE_ELSEWHERE);
        system_error = EPERM;
        assert_int_equal(address_place("192.0.2.1"), PLACE_UNKNOWN);
}

static void a_process_that_cannot_be_read_may_be_the_node(void **state)
{
        json_auto_t *processes = NULL;
        int64_t pid;

        (void)state;
        system_error = ESRCH;
        processes = host_processes();
        assert_int_equal(json_array_size(processes), 0);
        json_decref(processes);
        system_error = EMFILE;
        processes = host_processes();
        assert_true(json_array_size(processes) > 0);
        assert_int_equal(host_liveness(processes, "kafka.service", &pid), LIVENESS_UNKNOWN);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(a_topic_with_an_error_instead_of_partitions_prevents_a_verdict),
                TEST(a_topic_that_the_stopping_broker_does_not_know_keeps_its_minimum),
                TEST(only_explicit_results_show_that_a_leader_has_moved),
                TEST(an_unreported_setting_or_an_invalid_name_makes_the_slot_unusable),
                TEST(a_quorum_request_without_a_response_does_not_disprove_zookeeper),
                TEST(a_check_does_not_advise_waiting_for_what_needs_an_operator),
                TEST(only_an_error_about_the_address_places_it_elsewhere),
                TEST(a_process_that_cannot_be_read_may_be_the_node),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
