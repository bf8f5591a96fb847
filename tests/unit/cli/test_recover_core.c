/* The plan of stepdown recover-metadata, where its sources disagree. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/json_get.h"
#include "cli/recover/recover_core.h"

#define TOPIC                "/brokers/topics/t"
#define CONFIG               "/config/topics/t"
#define OLD_ID               "AQAAAAAAAAAAAAAAAAAAAA"
#define ASSIGNED(partitions) "{\"version\":3,\"topic_id\":\"" OLD_ID "\",\"partitions\":" partitions "}"
#define SHORT_RETENTION      "{\"version\":1,\"config\":{\"retention.ms\":\"1\"}}"

enum { NO_ID, OLD, NEW };

static struct recover_plan plan;
static struct found_replica replicas[8];
static size_t n_replicas;
static json_t *deleting;

static void on_disk(int32_t broker, int32_t partition, uint8_t id)
{
        replicas[n_replicas++] = (struct found_replica){.broker = broker, .log = {"t", partition, {{id}}, 0}};
}

static json_t *with_topic(const char *assignment)
{
        return json_pack("{s:s, s:s}", TOPIC, assignment, CONFIG, SHORT_RETENTION);
}

/* The directories of brokers 1 to 3 are given. */
static void make(json_t *backup, json_t *present)
{
        const struct recover_input in = {backup, present,  false,      (int32_t[]){1, 2, 3},
                                         3,      replicas, n_replicas, deleting};

        recover_plan_done(&plan);
        assert_int_equal(recover_plan_make(&in, &plan), 0);
        json_decref(backup);
        json_decref(present);
        json_decref(TAKE_PTR(deleting));
        n_replicas = 0;
}

static bool has(const char *path, const char *text)
{
        return strstr(json_get_text(plan.znodes, path), text);
}

static void a_replica_that_the_backup_lacks_is_assigned(void **state)
{
        (void)state;
        on_disk(3, 0, OLD);
        make(with_topic(ASSIGNED("{\"0\":[2,1]}")), json_object());
        assert_true(has(TOPIC, "\"0\":[2,1,3]") && has(CONFIG, SHORT_RETENTION));
        assert_int_equal(json_array_size(plan.notices), 1);
}

static void unknown_partitions_may_be_on_the_broker_that_was_not_given(void **state)
{
        (void)state;
        on_disk(2, 2, OLD);
        make(with_topic(ASSIGNED("{\"0\":[1,4]}")), json_object());
        assert_true(has(TOPIC, "\"1\":[4]") && has(TOPIC, "\"2\":[2,4]"));
}

static void a_reassignment_keeps_all_its_replicas(void **state)
{
        (void)state;
        make(with_topic(ASSIGNED(
                     "{\"0\":[2,1]},\"adding_replicas\":{\"0\":[2]},\"removing_replicas\":{\"0\":[1]}")),
             json_object());
        assert_true(has(TOPIC, "\"0\":[2,1]"));
        assert_false(has(TOPIC, "\"0\":[1]") || has(TOPIC, "\"0\":[2]"));
}

static void no_recovered_znode_permits_the_deletion_of_a_log(void **state)
{
        const char *moved = ASSIGNED("{\"0\":[2]},\"removed_replicas\":{\"0\":[1]}");

        (void)state;
        make(with_topic(moved), json_object());
        assert_true(has(TOPIC, "\"0\":[2]") && !has(TOPIC, "removed_replicas"));
        make(NULL, with_topic(moved));
        assert_true(has(TOPIC, "\"0\":[2]") && !has(TOPIC, "removed_replicas"));
}

static void a_topic_that_was_created_again_does_not_inherit_the_retention(void **state)
{
        (void)state;
        on_disk(1, 0, OLD);
        on_disk(2, 0, NEW);
        on_disk(3, 0, NEW);
        make(NULL, with_topic(ASSIGNED("{\"0\":[1,2]}")));
        assert_true(has(TOPIC, "\"0\":[2,3]") && !has(TOPIC, OLD_ID) &&
                    has(CONFIG, "\"retention.ms\":\"-1\""));
}

static void one_foreign_replica_does_not_take_over_an_empty_topic(void **state)
{
        (void)state;
        on_disk(1, 0, NEW);
        on_disk(2, 0, NO_ID);
        on_disk(3, 0, NO_ID);
        make(with_topic(ASSIGNED("{\"0\":[2,3]}")), json_object());
        assert_true(has(TOPIC, "\"0\":[2,3]") && has(TOPIC, OLD_ID));
}

static void a_deleted_user_loses_its_credentials_and_a_deleted_topic_stays(void **state)
{
        (void)state;
        make(json_object(),
             json_pack("{s:s, s:s}", "/config/users/a", "secret", TOPIC, ASSIGNED("{\"0\":[1]}")));
        assert_true(has("/config/users/a", "\"config\":{}") && has(TOPIC, OLD_ID));
}

static void what_the_broker_could_not_read_is_neither_emptied_nor_opened(void **state)
{
        (void)state;
        make(json_pack("{s:n, s:n}", "/config/users", "/kafka-acl/Topic/t"),
             json_pack("{s:s}", "/config/users/a", "secret"));
        assert_true(has("/config/users/a", "secret") && has("/kafka-acl/Topic/*", "Deny"));
}

static void a_directory_without_an_id_adds_no_partition(void **state)
{
        (void)state;
        on_disk(3, 5, NO_ID);
        make(with_topic(ASSIGNED("{\"0\":[1,2]}")), json_object());
        assert_false(has(TOPIC, "\"1\":"));
        on_disk(3, 1, NO_ID);
        on_disk(2, 2, OLD);
        make(with_topic(ASSIGNED("{\"0\":[1,2]}")), json_object());
        assert_true(has(TOPIC, "\"1\":[3]") && has(TOPIC, "\"2\":[2]"));
}

static void a_leftover_neither_revives_nor_replaces_a_topic(void **state)
{
        (void)state;
        on_disk(3, 0, OLD);
        replicas[0].is_leftover = true;
        make(json_object(), json_object());
        assert_null(json_object_get(plan.znodes, TOPIC));
        on_disk(3, 0, NEW);
        replicas[0].is_leftover = true;
        make(with_topic(ASSIGNED("{\"0\":[1,2]}")), json_object());
        assert_true(has(TOPIC, OLD_ID) && has(TOPIC, "\"0\":[1,2]"));
}

static void a_deletion_resumes_unless_the_topic_may_have_a_successor(void **state)
{
        (void)state;
        for (int id = OLD; id <= NEW; id++) {
                on_disk(1, 0, (uint8_t)id);
                on_disk(3, 0, OLD);
                deleting = json_pack("{s:s, s:s}", "t", "", "unknown", "");
                make(with_topic(ASSIGNED("{\"0\":[1,3]}")), json_object());
                assert_int_equal(json_object_size(plan.deleting), id == OLD);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_replica_that_the_backup_lacks_is_assigned),
                cmocka_unit_test(unknown_partitions_may_be_on_the_broker_that_was_not_given),
                cmocka_unit_test(a_reassignment_keeps_all_its_replicas),
                cmocka_unit_test(no_recovered_znode_permits_the_deletion_of_a_log),
                cmocka_unit_test(a_topic_that_was_created_again_does_not_inherit_the_retention),
                cmocka_unit_test(one_foreign_replica_does_not_take_over_an_empty_topic),
                cmocka_unit_test(a_deleted_user_loses_its_credentials_and_a_deleted_topic_stays),
                cmocka_unit_test(what_the_broker_could_not_read_is_neither_emptied_nor_opened),
                cmocka_unit_test(a_directory_without_an_id_adds_no_partition),
                cmocka_unit_test(a_leftover_neither_revives_nor_replaces_a_topic),
                cmocka_unit_test(a_deletion_resumes_unless_the_topic_may_have_a_successor),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
