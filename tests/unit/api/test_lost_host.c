#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "api/session.h"
#include "wire/produce.h"

static void produce(struct api_session *s, const char *name, uint8_t id, int32_t index)
{
        struct produce_request_partition partition = {.index = index};
        struct produce_request_topic topic = {
                .name = wire_str(name), .topic_id.bytes = {id}, .partition_data = {&partition, 1}};
        struct produce_request body = {.acks = 1, .topic_data = {&topic, 1}};
        struct net_request net = {.received_us = 5000};

        lost_host_note_request(&(struct api_request){
                .net = &net, .header.api_key = KEY_PRODUCE, .session = s, .body = &body});
}

static void a_producer_spreads_only_within_one_topic(void **state)
{
        struct api_session by_name = {.use.habits.library = LIBRARY_SARAMA};
        struct api_session by_id = {.use.habits.library = LIBRARY_FRANZ_GO};

        (void)state;
        for (int32_t i = 0; i < 4; i++) {
                produce(&by_name, i < 2 ? "a" : "b", 0, i < 2 ? 3 : 4);
                produce(&by_id, "", i < 2 ? 1 : 2, i < 2 ? 3 : 4);
        }
        assert_false(by_name.use.habits.spreads || by_id.use.habits.spreads);
        produce(&by_name, "b", 0, 1);
        produce(&by_id, "", 2, 1);
        assert_true(by_name.use.habits.spreads && by_id.use.habits.spreads);
        assert_int_equal(by_name.use.habits.produced_ms, 5);
}

int main(void)
{
        const struct CMUnitTest tests[] = {cmocka_unit_test(a_producer_spreads_only_within_one_topic)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
