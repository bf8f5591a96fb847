#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "zk/znode.h"
#include "zk/znode_slot.h"

static char name_internal[] = "INTERNAL", name_plain[] = "PLAINTEXT", name_ssl[] = "SSL";
static char host_one[] = "b1.example", host_two[] = "fd00::1", topic_t[] = "t", rack[] = "r\"1\\";
static char admin[] = "http://b1.example:8080";

static int decode_broker(const char *s, struct znode_broker *ret)
{
        return znode_broker_decode(s, strlen(s), ret);
}

static void a_broker_is_written_as_version_5_and_read_back(void **state)
{
        struct znode_endpoint endpoints[] = {
                {name_internal, name_ssl, host_two, 9093},
                {name_plain, name_plain, host_one, 9092},
        };
        struct znode_broker b = {.endpoints = endpoints,
                                 .n_endpoints = 2,
                                 .rack = rack,
                                 .admin_endpoint = admin,
                                 .timestamp_ms = 1700000000000},
                            got;
        struct buf out;

        (void)state;
        buf_init(&out, 0);
        assert_int_equal(znode_broker_encode(&b, &out), 0);
        assert_string_equal(buf_cstr(&out),
                            "{\"features\":{},"
                            "\"listener_security_protocol_map\":{\"INTERNAL\":\"SSL\","
                            "\"PLAINTEXT\":\"PLAINTEXT\"},"
                            "\"endpoints\":[\"INTERNAL://[fd00::1]:9093\",\"PLAINTEXT://b1.example:9092\"],"
                            "\"rack\":\"r\\\"1\\\\\",\"admin_endpoint\":\"http://b1.example:8080\","
                            "\"release\":\"" STEPDOWN_VERSION "\","
                            "\"jmx_port\":-1,\"port\":9092,\"host\":\"b1.example\",\"version\":5,"
                            "\"timestamp\":\"1700000000000\"}");
        assert_int_equal(decode_broker(buf_cstr(&out), &got), 0);
        assert_int_equal(got.n_endpoints, 2);
        assert_string_equal(got.endpoints[0].listener, "INTERNAL");
        assert_string_equal(got.endpoints[0].protocol, "SSL");
        assert_string_equal(got.endpoints[0].host, "fd00::1");
        assert_int_equal(got.endpoints[0].port, 9093);
        assert_string_equal(got.rack, rack);
        assert_string_equal(got.admin_endpoint, admin);
        assert_int_equal(got.timestamp_ms, 1700000000000);
        assert_string_equal(znode_broker_endpoint(&got, "PLAINTEXT")->host, "b1.example");
        assert_string_equal(znode_broker_endpoint(&got, "NONE")->listener, "INTERNAL");
        znode_broker_done(&got);
        buf_done(&out);
}

static void brokers_of_every_earlier_version_are_read(void **state)
{
        struct znode_broker got;

        (void)state;
        assert_int_equal(decode_broker("{\"version\":1,\"host\":\"h\",\"port\":9092,\"jmx_port\":-1,"
                                       "\"timestamp\":\"5\"}",
                                       &got),
                         0);
        assert_string_equal(got.endpoints[0].listener, "PLAINTEXT");
        assert_int_equal(got.endpoints[0].port, 9092);
        znode_broker_done(&got);
        assert_int_equal(
                decode_broker("{\"endpoints\":[\"SSL://h:1\"],\"host\":null,\"port\":-1,\"rack\":null,"
                              "\"version\":3,\"new\":{\"x\":[1]}}",
                              &got),
                0);
        assert_string_equal(got.endpoints[0].protocol, "SSL");
        assert_null(got.rack);
        znode_broker_done(&got);
}

static const char *const bad_brokers[] = {
        "",
        "{",
        "[]",
        "7",
        "null",
        "{}",
        "{\"host\":\"h\"}",
        "{\"host\":\"h\",\"port\":-1}",
        "{\"host\":7,\"port\":9092}",
        "{\"endpoints\":{}}",
        "{\"endpoints\":[7]}",
        "{\"endpoints\":[\"x\"]}",
        "{\"endpoints\":[\"://h:1\"]}",
        "{\"endpoints\":[\"A://h:99999\"]}",
        "{\"endpoints\":[\"A://h:1\",null]}",
        "{\"endpoints\":[\"A://h:1\"],\"rack\":7}",
        "{\"endpoints\":[\"A://h:1\"],\"listener_security_protocol_map\":[]}",
        "{\"endpoints\":[\"A://h:1\"],\"listener_security_protocol_map\":{\"A\":7}}",
        "{\"endpoints\":[\"A://h:1\"],\"timestamp\":\"x\"}",
};

static void broken_brokers_are_refused(void **state)
{
        struct znode_broker got;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bad_brokers); i++)
                assert_int_equal(decode_broker(bad_brokers[i], &got), -EBADMSG);
}

static void the_controller_is_read_in_every_form(void **state)
{
        struct znode_controller c = {3, 1700000000000}, got;
        char out[ZNODE_SMALL_SIZE];
        size_t n;
        int32_t epoch;

        (void)state;
        n = znode_controller_encode(&c, out);
        assert_string_equal(out, "{\"version\":2,\"brokerid\":3,\"timestamp\":\"1700000000000\","
                                 "\"kraftControllerEpoch\":-1}");
        assert_int_equal(znode_controller_decode(out, n, &got), 0);
        assert_int_equal(got.broker_id, 3);
        assert_int_equal(got.timestamp_ms, 1700000000000);
        assert_int_equal(znode_controller_decode("12", 2, &got), 0);
        assert_int_equal(got.broker_id, 12);
        assert_int_equal(znode_controller_decode("-1", 2, &got), -EBADMSG);
        assert_int_equal(znode_controller_decode("[1]", 3, &got), -EBADMSG);
        assert_int_equal(znode_controller_decode("{\"brokerid\":99999999999}", 24, &got), -EBADMSG);

        n = znode_epoch_encode(ZNODE_MAX_EPOCH, out);
        assert_int_equal(znode_epoch_decode(out, n, &epoch), 0);
        assert_int_equal(epoch, ZNODE_MAX_EPOCH);
        assert_int_equal(znode_epoch_decode("2147483647", 10, &epoch), -EBADMSG); /* nothing can follow it */
        assert_int_equal(znode_epoch_decode("2147483648", 10, &epoch), -EBADMSG);
        assert_int_equal(znode_epoch_decode("", 0, &epoch), -EBADMSG);
        assert_int_equal(znode_epoch_decode("7\0", 2, &epoch), -EBADMSG);
        assert_int_equal(znode_epoch_decode(NULL, 0, &epoch), -EBADMSG);
}

static void a_topic_is_written_as_version_3_and_read_back(void **state)
{
        int32_t r0[] = {1, 2, 3}, r1[] = {2, 3}, add[] = {3}, remove[] = {1};
        struct znode_assignment parts[] = {
                {.partition = 0,
                 .replicas = r0,
                 .n_replicas = 3,
                 .adding = add,
                 .n_adding = 1,
                 .removing = remove,
                 .n_removing = 1},
                {.partition = 10, .replicas = r1, .n_replicas = 2},
        };
        struct znode_topic t = {.partitions = parts, .n_partitions = 2}, got;
        char id[UUID_TEXT_SIZE], want[512];
        struct buf out;

        (void)state;
        buf_init(&out, 0);
        assert_int_equal(uuid_random(&t.id), 0);
        uuid_format(&t.id, id);
        assert_int_equal(znode_topic_encode(&t, &out), 0);
        (void)snprintf(want, sizeof(want),
                       "{\"removing_replicas\":{\"0\":[1]},\"partitions\":{\"0\":[1,2,3],\"10\":[2,3]},"
                       "\"topic_id\":\"%s\",\"adding_replicas\":{\"0\":[3]},\"version\":3}",
                       id);
        assert_string_equal(buf_cstr(&out), want);
        assert_int_equal(znode_topic_decode(want, strlen(want), &got), 0);
        assert_true(uuid_equal(&got.id, &t.id));
        assert_int_equal(got.n_partitions, 2);
        assert_int_equal(got.partitions[1].partition, 10);
        assert_int_equal(got.partitions[0].n_replicas, 3);
        assert_int_equal(got.partitions[0].adding[0], 3);
        assert_int_equal(got.partitions[0].removing[0], 1);
        assert_null(got.partitions[1].adding);
        znode_topic_done(&got);
        buf_done(&out);
}

static void partitions_come_out_ascending_whatever_the_order(void **state)
{
        const char *s = "{\"partitions\":{\"10\":[1],\"2\":[2],\"1\":[3],\"0\":[]},\"version\":1}";
        struct znode_topic got;

        (void)state;
        assert_int_equal(znode_topic_decode(s, strlen(s), &got), 0);
        assert_int_equal(got.n_partitions, 4);
        for (size_t i = 1; i < 4; i++)
                assert_true(got.partitions[i].partition > got.partitions[i - 1].partition);
        assert_int_equal(got.partitions[3].replicas[0], 1);
        assert_int_equal(got.partitions[0].n_replicas, 0);
        assert_true(uuid_is_zero(&got.id));
        znode_topic_done(&got);
}

static const char *const bad_topics[] = {
        "{}",
        "{\"partitions\":[]}",
        "{\"partitions\":{\"x\":[1]}}",
        "{\"partitions\":{\"-1\":[1]}}",
        "{\"partitions\":{\"0\":1}}",
        "{\"partitions\":{\"0\":[-1]}}",
        "{\"partitions\":{\"0\":[1.5]}}",
        "{\"partitions\":{\"0\":[1],\"00\":[2]}}",
        "{\"partitions\":{\"0\":[1]},\"topic_id\":\"x\"}",
        "{\"partitions\":{\"0\":[1]},\"topic_id\":7}",
        "{\"partitions\":{\"0\":[1]},\"adding_replicas\":[]}",
        "{\"partitions\":{\"0\":[1]},\"adding_replicas\":{\"0\":[null]}}",
        "{\"partitions\":{\"0\":[1]},\"adding_replicas\":{\"0\":[1],\"00\":[2]}}",
};

static void broken_topics_are_refused(void **state)
{
        struct znode_topic got;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bad_topics); i++)
                assert_int_equal(znode_topic_decode(bad_topics[i], strlen(bad_topics[i]), &got), -EBADMSG);
}

static void a_partition_state_is_written_as_kafka_does_and_read_back(void **state)
{
        struct znode_state st = {5, 1, 3, false, 2, {1, 2}, {0}}, got;
        char out[ZNODE_STATE_SIZE];
        size_t n;

        (void)state;
        n = znode_state_encode(&st, out);
        assert_string_equal(out, "{\"controller_epoch\":5,\"leader\":1,\"version\":1,\"leader_epoch\":3,"
                                 "\"isr\":[1,2]}");
        assert_int_equal(n, strlen(out));
        assert_int_equal(znode_state_decode(out, n, &got), 0);
        assert_true(znode_state_equal(&st, &got));

        /* The widest there is fits. */
        st = (struct znode_state){INT32_MIN, -1, INT32_MIN, true, ZNODE_MAX_REPLICAS, {0}, {0}};
        for (size_t i = 0; i < ZNODE_MAX_REPLICAS; i++)
                st.isr[i] = INT32_MAX;
        n = znode_state_encode(&st, out);
        assert_true(n < ZNODE_STATE_SIZE);
        assert_int_equal(znode_state_decode(out, n, &got), 0);
        assert_true(znode_state_equal(&st, &got));
        got.isr[3] = 1;
        assert_false(znode_state_equal(&st, &got));

        assert_false(got.eligibility.has_uncopied);
        st.eligibility.has_uncopied = true;
        assert_int_equal(znode_state_decode(out, znode_state_encode(&st, out), &got), 0);
        assert_true(got.eligibility.has_uncopied);
}

static const char *const bad_states[] = {
        "",
        "{}",
        "{\"leader\":1,\"leader_epoch\":1,\"isr\":[1]}",
        "{\"controller_epoch\":1,\"leader\":null,\"leader_epoch\":1,\"isr\":[1]}",
        "{\"controller_epoch\":1,\"leader\":1,\"leader_epoch\":1,\"isr\":1}",
        "{\"controller_epoch\":1,\"leader\":1,\"leader_epoch\":1,\"isr\":[\"x\"]}",
        "{\"controller_epoch\":1,\"leader\":1,\"leader_epoch\":4294967296,\"isr\":[1]}",
        "{\"controller_epoch\":1,\"leader\":1,\"leader_epoch\":1,\"isr\":[1],\"leader_recovery_state\":2}",
        "{\"controller_epoch\":1,\"leader\":1,\"leader_epoch\":1,\"isr\":[1]} x",
};

static void broken_states_are_refused_and_leave_the_result_alone(void **state)
{
        struct znode_state got = {.leader = 77};
        char many[2048] = "{\"controller_epoch\":1,\"leader\":1,\"leader_epoch\":1,\"isr\":[1";

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bad_states); i++)
                assert_int_equal(znode_state_decode(bad_states[i], strlen(bad_states[i]), &got), -EBADMSG);
        for (size_t i = 0; i < ZNODE_MAX_REPLICAS; i++)
                (void)strncat(many, ",1", sizeof(many) - strlen(many) - 1);
        (void)strncat(many, "]}", sizeof(many) - strlen(many) - 1);
        assert_int_equal(znode_state_decode(many, strlen(many), &got), -EBADMSG);
        assert_int_equal(got.leader, 77);
}

/* R55: what the tool's manual shows is not even JSON. */
static void a_list_written_by_hand_with_quotes_and_trailing_commas_is_read(void **state)
{
        const char *s = "{\"partitions\":\n [{\"topic\": \"a,]\", \"partition\": \"0\",},\n"
                        "  {\"topic\": \"b\\\"\", \"partition\": 12, \"replicas\": [1,\"2\",3 , ],},\n ],\n}";
        struct znode_partition_list got;

        (void)state;
        assert_int_equal(znode_partitions_decode(s, strlen(s), &got), 0);
        assert_int_equal(got.n, 2);
        assert_string_equal(got.items[0].topic, "a,]");
        assert_int_equal(got.items[0].partition, 0);
        assert_null(got.items[0].replicas);
        assert_string_equal(got.items[1].topic, "b\"");
        assert_int_equal(got.items[1].partition, 12);
        assert_int_equal(got.items[1].n_replicas, 3);
        assert_int_equal(got.items[1].replicas[1], 2);
        znode_partitions_done(&got);
}

static void a_list_of_partitions_is_written_as_kafka_does(void **state)
{
        int32_t replicas[] = {1, 2};
        struct znode_partition items[] = {{topic_t, 0, replicas, 2}, {topic_t, 1, NULL, 0}};
        struct znode_partition_list l = {items, 2};
        struct buf out;

        (void)state;
        buf_init(&out, 0);
        assert_int_equal(znode_partitions_encode(&l, &out), 0);
        assert_string_equal(buf_cstr(&out), "{\"version\":1,\"partitions\":["
                                            "{\"topic\":\"t\",\"partition\":0,\"replicas\":[1,2]},"
                                            "{\"topic\":\"t\",\"partition\":1}]}");
        buf_done(&out);
}

static const char *const bad_lists[] = {
        "{}",
        "{\"partitions\":{}}",
        "{\"partitions\":[1]}",
        "{\"partitions\":[{\"topic\":\"\",\"partition\":0}]}",
        "{\"partitions\":[{\"topic\":\"t\"}]}",
        "{\"partitions\":[{\"topic\":\"t\",\"partition\":-1}]}",
        "{\"partitions\":[{\"topic\":\"t\",\"partition\":\"x\"}]}",
        "{\"partitions\":[,]}",
        "{,}",
        "{\"partitions\":[{\"topic\":\"t\",\"partition\":0,,}]}",
        "{\"partitions\":[{\"topic\":\"t\",\"partition\":0,\"replicas\":7}]}",
        "{\"partitions\":[{\"topic\":\"t\",\"partition\":0},\"",
};

static void broken_lists_are_refused(void **state)
{
        struct znode_partition_list got;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bad_lists); i++)
                assert_int_equal(znode_partitions_decode(bad_lists[i], strlen(bad_lists[i]), &got), -EBADMSG);
}

static void configurations_keep_text_and_read_bare_values(void **state)
{
        const char *s = "{\"version\":1,\"config\":{\"a\":\"x\",\"b\":7,\"c\":true,\"d\":\"\"}}";
        struct znode_config got, none;
        struct buf out;

        (void)state;
        assert_int_equal(znode_config_decode(s, strlen(s), &got), 0);
        assert_string_equal(znode_config_get(&got, "a"), "x");
        assert_string_equal(znode_config_get(&got, "b"), "7");
        assert_string_equal(znode_config_get(&got, "c"), "true");
        assert_string_equal(znode_config_get(&got, "d"), "");
        assert_null(znode_config_get(&got, "e"));
        buf_init(&out, 0);
        assert_int_equal(znode_config_encode(&got, &out), 0);
        assert_non_null(strstr(buf_cstr(&out), "\"b\":\"7\""));
        assert_int_equal(znode_config_decode(buf_cstr(&out), out.len, &none), 0);
        assert_int_equal(none.n, 4);
        znode_config_done(&none);
        znode_config_done(&got);
        assert_int_equal(znode_config_decode("{\"version\":1}", 13, &none), 0);
        assert_int_equal(none.n, 0);
        assert_int_equal(znode_config_decode("{\"configs\":{}}", 14, &none), -EBADMSG);
        assert_int_equal(znode_config_decode("{\"config\":[]}", 13, &none), -EBADMSG);
        assert_int_equal(znode_config_decode("{\"config\":{\"a\":{}}}", 19, &none), -EBADMSG);
        out.len = 0;
        assert_int_equal(znode_config_change_encode("topics/t", &out), 0);
        assert_string_equal(buf_cstr(&out), "{\"version\":2,\"entity_path\":\"topics/t\"}");
        buf_done(&out);
}

static void small_nodes_round_trip(void **state)
{
        struct znode_producer_ids p = {3, 1000, 1999}, got;
        char out[ZNODE_STATE_SIZE], id[ZNODE_SMALL_SIZE], text[UUID_TEXT_SIZE];
        struct uuid u;
        int32_t broker;
        size_t n;

        (void)state;
        n = znode_producer_ids_encode(&p, out);
        assert_int_equal(znode_producer_ids_decode(out, n, &got), 0);
        assert_int_equal(got.first, 1000);
        assert_int_equal(got.last, 1999);
        assert_int_equal(
                znode_producer_ids_decode("{\"broker\":1,\"block_start\":5,\"block_end\":4}", 42, &got),
                -EBADMSG);
        assert_int_equal(uuid_random(&u), 0);
        uuid_format(&u, text);
        n = znode_cluster_id_encode(&u, out);
        assert_int_equal(znode_cluster_id_decode(out, n, id), 0);
        assert_string_equal(id, text);
        assert_int_equal(znode_cluster_id_decode("{\"id\":\"made by hand\"}", 21, id), 0);
        assert_string_equal(id, "made by hand");
        assert_int_equal(znode_cluster_id_decode("{\"id\":\"\"}", 9, id), -EBADMSG);
        n = znode_log_dir_event_encode(4, out);
        assert_int_equal(znode_log_dir_event_decode(out, n, &broker), 0);
        assert_int_equal(broker, 4);
}

static void the_drain_slot_round_trips_with_any_text(void **state)
{
        cleanup_with(freep) struct znode_slot *s = calloc(1, sizeof(*s)), *got = calloc(1, sizeof(*got));
        struct slot_holder h = {.broker = 1,
                                .epoch = 42,
                                .drain_id = "a\"b\\",
                                .reason = "wei\xc3\x9f\n",
                                .state = SLOT_RETURNING,
                                .since_ms = 1,
                                .expires_ms = 2,
                                .terms = {.at_limit = LIMIT_STOPS, .deadline_ms = 3},
                                .leaders = 7,
                                .asked_ago_ms = 4};
        cleanup_with(buf_donep) struct buf out = {0};
        char text[SLOT_HOLDER_TEXT_SIZE];

        (void)state;
        assert_true(s && got);
        s->shutdown = SHUTDOWN_PROVEN;
        for (s->n_holders = 0; s->n_holders < 3; s->n_holders++)
                s->holders[s->n_holders] = h;
        s->waiting[s->n_waiting++] = (struct slot_waiter){.broker = 2, .epoch = 43, .since_ms = 9};
        s->ended[s->n_ended++] =
                (struct slot_ended){.drain_id = "old", .note = "why", .epoch = 5, .how = SLOT_END_REPLACED};
        assert_int_equal(znode_slot_encode(s, &out), 0);
        assert_int_equal(znode_slot_decode((const char *)out.data, out.len, got), 0);
        assert_true(got->shutdown == SHUTDOWN_PROVEN && got->n_holders == 3 && got->n_waiting == 1 &&
                    got->n_ended == 1);
        assert_string_equal(got->holders[2].drain_id, h.drain_id);
        assert_string_equal(got->holders[2].reason, h.reason);
        assert_int_equal(got->holders[2].state, SLOT_RETURNING);
        assert_int_equal(got->holders[2].leaders, 7);
        assert_int_equal(got->holders[2].missing, -1);
        assert_int_equal(got->ended[0].how, SLOT_END_REPLACED);
        for (size_t len = 0; len < out.len; len++) /* cut anywhere it is no slot */
                assert_int_equal(znode_slot_decode((const char *)out.data, len, got), -EBADMSG);
        slot_holder_text(&h, text);
        assert_non_null(
                strstr(text, "broker 1 (epoch 42, returning since 1970-01-01T00:00:00Z, at most until "));
}

static void slots_that_are_none_are_refused(void **state)
{
        static const char *const bad[] = {
                "[]",
                "{}",
                "{\"version\":2}",
                "{\"version\":1,\"holders\":{}}",
                "{\"version\":1,\"holders\":[{}]}",
                "{\"version\":1,\"holders\":[{\"broker\":-1,\"epoch\":1}]}",
                "{\"version\":1,\"holders\":[{\"broker\":1,\"epoch\":1,\"state\":\"sleeping\"}]}",
                "{\"version\":1,\"waiting\":[{\"broker\":1}]}",
                "{\"version\":1,\"ended\":[{\"broker\":1,\"epoch\":1,\"note\":7}]}",
        };
        cleanup_with(freep) struct znode_slot *got = calloc(1, sizeof(*got));

        (void)state;
        assert_non_null(got);
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_int_equal(znode_slot_decode(bad[i], strlen(bad[i]), got), -EBADMSG);
        assert_int_equal(znode_slot_decode("{\"version\":1}", 13, got), 0);
        assert_int_equal(got->n_holders, 0);
}

static void paths_are_kafkas_and_the_longest_one_fits(void **state)
{
        char path[ZNODE_PATH_SIZE], longest[250];

        (void)state;
        znode_path_broker(7, path);
        assert_string_equal(path, "/brokers/ids/7");
        znode_path_delete_topic("t", path);
        assert_string_equal(path, "/admin/delete_topics/t");
        znode_path_topic_config("t", path);
        assert_string_equal(path, "/config/topics/t");
        memset(longest, 'x', 249);
        longest[249] = '\0';
        znode_path_state(longest, INT32_MAX, path);
        assert_non_null(strstr(path, "x/partitions/2147483647/state"));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_broker_is_written_as_version_5_and_read_back),
                cmocka_unit_test(brokers_of_every_earlier_version_are_read),
                cmocka_unit_test(broken_brokers_are_refused),
                cmocka_unit_test(the_controller_is_read_in_every_form),
                cmocka_unit_test(a_topic_is_written_as_version_3_and_read_back),
                cmocka_unit_test(partitions_come_out_ascending_whatever_the_order),
                cmocka_unit_test(broken_topics_are_refused),
                cmocka_unit_test(a_partition_state_is_written_as_kafka_does_and_read_back),
                cmocka_unit_test(broken_states_are_refused_and_leave_the_result_alone),
                cmocka_unit_test(a_list_written_by_hand_with_quotes_and_trailing_commas_is_read),
                cmocka_unit_test(a_list_of_partitions_is_written_as_kafka_does),
                cmocka_unit_test(broken_lists_are_refused),
                cmocka_unit_test(configurations_keep_text_and_read_bare_values),
                cmocka_unit_test(small_nodes_round_trip),
                cmocka_unit_test(the_drain_slot_round_trips_with_any_text),
                cmocka_unit_test(slots_that_are_none_are_refused),
                cmocka_unit_test(paths_are_kafkas_and_the_longest_one_fits),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
