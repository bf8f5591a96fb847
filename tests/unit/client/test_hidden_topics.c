/* A fake broker stores the topics "listed" and "other". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/hidden_topics.h"
#include "wire/describe_log_dirs.h"
#include "wire/error.h"
#include "wire/metadata.h"

struct broker {
        int result;
        int16_t log_dirs_error, other_error;
        bool lists_no_directory;
};

static int ask(void *userdata, int16_t key, const void *request, void *response)
{
        static struct describe_log_dirs_response dirs;
        static __typeof__(*dirs.results.items) dir;
        static __typeof__(*dir.topics.items) stored[2];
        static struct metadata_response_topic other;
        const struct metadata_request *named = request;
        const struct broker *b = userdata;

        if (key == KEY_METADATA) {
                assert_true(named->topics.n == 1 && wire_str_equal(named->topics.items->name, "other"));
                assert_false(named->allow_auto_topic_creation);
                other = (struct metadata_response_topic){.name = wire_str("other"),
                                                         .error_code = b->other_error};
                *(struct metadata_response *)response = (struct metadata_response){.topics = {&other, 1}};
                return 0;
        }
        stored[0].name = wire_str("listed");
        stored[1].name = wire_str("other");
        dir = (__typeof__(dir)){.topics = {stored, 2}};
        dirs = (__typeof__(dirs)){.error_code = b->log_dirs_error, .results = {&dir, !b->lists_no_directory}};
        *(struct describe_log_dirs_response *)response = dirs;
        return b->result;
}

static bool is_listed(void *userdata, struct wire_str topic)
{
        (void)userdata;
        return wire_str_equal(topic, "listed");
}

static void expect(struct broker b, int result, const char *text)
{
        struct reason why;

        assert_int_equal(hidden_topics_probe(&(struct hidden_topics_probe){2, ask, is_listed, &b}, &why),
                         result);
        assert_true(text ? strstr(why.text, text) != NULL : why.text[0] == '\0');
}

static void only_a_denied_topic_is_hidden(void **state)
{
        (void)state;
        expect((struct broker){.other_error = KAFKA_TOPIC_AUTHORIZATION_FAILED}, -EACCES,
               "topic other of broker 2");
        expect((struct broker){.other_error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION}, 0, NULL);
        expect((struct broker){0}, 0, NULL);
}

static void a_failed_listing_does_not_count_as_an_empty_one(void **state)
{
        (void)state;
        expect((struct broker){.log_dirs_error = KAFKA_CLUSTER_AUTHORIZATION_FAILED}, -EACCES,
               "Describe on the cluster");
        expect((struct broker){.lists_no_directory = true}, -EACCES, "Describe on the cluster");
        expect((struct broker){.log_dirs_error = KAFKA_UNKNOWN_SERVER_ERROR}, -EREMOTEIO,
               "UNKNOWN_SERVER_ERROR");
        expect((struct broker){.result = -ETIMEDOUT}, -ETIMEDOUT, NULL);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_a_denied_topic_is_hidden),
                cmocka_unit_test(a_failed_listing_does_not_count_as_an_empty_one),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
