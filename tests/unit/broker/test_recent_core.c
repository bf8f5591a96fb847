/* How a broker locates the changes that other brokers have recorded, or have been notified of. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "backup/recent_core.h"
#include "mirror/feed_core.h"

static struct backup_marks marks;
static struct backup recorded, lagging;

static int set_up(void **state)
{
        (void)state;
        recorded.znodes = json_pack("{s:s, s:s}", "/config/topics/a", "1", "/config/topics/b", "1");
        lagging.znodes = json_copy(recorded.znodes);
        return lineage_record(&marks.lineage, "w", backup_content_digest(&recorded));
}

static int tear_down(void **state)
{
        (void)state;
        backup_marks_done(&marks);
        backup_done(&recorded);
        backup_done(&lagging);
        return 0;
}

/* A NULL @data deletes @path. */
static void record(const char *path, const char *data)
{
        struct backup read = {.znodes = json_copy(recorded.znodes),
                              .deleting = json_copy(recorded.deleting) ?: json_object()};
        json_auto_t *changes = json_object();
        json_t *tree = path[0] == '/' ? read.znodes : read.deleting;

        assert_int_equal(
                data ? json_object_set_new(tree, path, json_string(data)) : json_object_del(tree, path), 0);
        assert_int_equal(content_compare(changes, recorded.znodes, read.znodes), 0);
        assert_int_equal(recent_update(&marks, &recorded, changes, read.deleting), 0);
        assert_int_equal(lineage_record(&marks.lineage, "w", backup_content_digest(&read)), 0);
        backup_done(&recorded);
        recorded = read;
}

static void collect(const char *path, void *userdata)
{
        assert_int_equal(buf_printf(userdata, "%s ", path), 0);
}

static void assert_differences(const struct backup *b, const char *expected)
{
        cleanup_with(buf_donep) struct buf found = {0};

        assert_true(recent_explains(&marks, b, backup_content_digest(b)));
        recent_each_difference(&marks, b, collect, &found);
        assert_string_equal(buf_cstr(&found), expected);
}

static void a_lagging_broker_finds_changes_creations_and_deletions(void **state)
{
        (void)state;
        record("/config/topics/a", "2");
        record("/config/topics/c", "1");
        record("b", "");
        record("/config/topics/b", NULL);
        assert_differences(&lagging, "/config/topics/a /config/topics/c b /config/topics/b ");
        assert_differences(&recorded, "");
}

static void a_change_that_was_undone_is_no_difference(void **state)
{
        (void)state;
        record("/config/topics/a", "2");
        record("/config/topics/a", "1");
        assert_differences(&lagging, "");
}

static void missing_entries_explain_nothing(void **state)
{
        (void)state;
        record("/config/topics/a", "2");
        json_decref(TAKE_PTR(marks.recent));
        record("/config/topics/b", "2");
        assert_false(recent_explains(&marks, &lagging, backup_content_digest(&lagging)));
        assert_differences(&recorded, "");
}

static void the_oldest_entries_are_dropped(void **state)
{
        cleanup_with(freep) char *text = NULL;
        char path[64];

        (void)state;
        for (int i = 0; i < 600; i++) {
                (void)snprintf(path, sizeof(path), "/config/topics/new-%d", i);
                record(path, "1");
        }
        text = json_dumps(marks.recent, JSON_COMPACT);
        assert_in_range(strlen(text), RECENT_MAX_BYTES * 9 / 10, RECENT_MAX_BYTES + 2);
        assert_non_null(json_object_get(marks.recent, path));
        assert_false(recent_explains(&marks, &lagging, backup_content_digest(&lagging)));
}

/* With texts that resemble the members around them, and with more changes than are searched for. */
static void a_changed_backup_equals_one_that_is_built_anew(void **)
{
        static const char *const texts[] = {"1", "1,", "\",\"/brokers/topics/1\":\"1\"",
                                            "{\"adding_replicas\":{\"0\":[1]}}", NULL};
        cleanup_with(content_index_done) struct content_index ix = {0}, fresh = {0};
        unsigned seed = 1;

        assert_int_equal(content_index_build(&ix, recorded.znodes), 0);
        for (int round = 0; round < 200; round++) {
                cleanup_with(backup_done) struct backup parsed = {0};
                cleanup_with(buf_donep) struct buf text = {0};
                json_auto_t *changes = json_object(), *wanted = json_copy(recorded.znodes);

                for (int i = round % 10 ? 3 : 150; i > 0; i--) {
                        const size_t choice = (size_t)rand_r(&seed) % (ARRAY_SIZE(texts) + 1);
                        char path[40];

                        (void)snprintf(path, sizeof(path), "/brokers/topics/%d%s", rand_r(&seed) % 50,
                                       i % 2 ? "," : "");
                        if (choice == ARRAY_SIZE(texts))
                                (void)json_object_del(wanted, path);
                        else
                                json_object_set_new(wanted, path, json_string(texts[choice]) ?: json_null());
                }
                assert_int_equal(content_compare(changes, recorded.znodes, wanted), 0);
                assert_int_equal(content_digest_after(&ix, recorded.znodes, changes), backup_digest(wanted));
                assert_int_equal(content_apply(&ix, recorded.znodes, changes)
                                         ?: content_index_build(&fresh, wanted),
                                 0);
                assert_true(ix.digest == fresh.digest && ix.n_unreadable == fresh.n_unreadable &&
                            json_equal(ix.reassigning, fresh.reassigning));
                assert_int_equal(backup_format(&recorded, &ix.members, &text)
                                         ?: backup_parse((char *)text.data, text.len, &parsed),
                                 0);
                assert_true(json_equal(parsed.znodes, wanted) && json_equal(recorded.znodes, wanted));
                assert_int_equal(ix.members.len, fresh.members.len);
        }
}

static void notifications_are_counted_although_some_were_deleted(void **state)
{
        const struct feed_position five = feed_position_of(7, 5, 5), absent = {0};

        (void)state;
        assert_int_equal(feed_count_between(five, feed_position_of(7, 10, 0)), 0);
        assert_int_equal(feed_count_between(five, feed_position_of(7, 12, 2)), 2);
        assert_int_equal(feed_count_between(absent, five), 5);
        assert_int_equal(feed_count_between(five, absent), -1);
        assert_int_equal(feed_count_between(five, feed_position_of(8, 6, 6)), -1);
        assert_int_equal(feed_count_between(five, feed_position_of(7, INT32_MIN, 2)), -1);
}

static void a_notification_names_its_znode(void **state)
{
        static const struct {
                enum feed_kind kind;
                const char *text, *path;
        } rows[] = {
                {FEED_LITERAL, "Group:a:b", "/kafka-acl/Group/a:b"},
                {FEED_LITERAL, "TRANSACTIONAL_ID:x", "/kafka-acl/TransactionalId/x"},
                {FEED_LITERAL, "Group", NULL},
                {FEED_LITERAL, "Groups:g", NULL},
                {FEED_PREFIXED, "{\"resourceType\":\"TOPIC\",\"name\":\"p\"}",
                 "/kafka-acl-extended/prefixed/Topic/p"},
                {FEED_PREFIXED, "{\"resourceType\":\"Topic\",\"name\":\"p\"}",
                 "/kafka-acl-extended/prefixed/Topic/p"},
                {FEED_PREFIXED, "{}", NULL},
                {FEED_CONFIGS, "{\"version\":2,\"entity_path\":\"users/u/clients/c\"}",
                 "/config/users/u/clients/c"},
                {FEED_CONFIGS, "", NULL},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                cleanup_with(freep) char *path = NULL;

                assert_int_equal(notification_decode(rows[i].kind, rows[i].text, strlen(rows[i].text), &path),
                                 rows[i].path ? 0 : -EBADMSG);
                assert_string_equal(path ?: "", rows[i].path ?: "");
        }
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(a_lagging_broker_finds_changes_creations_and_deletions),
                TEST(a_change_that_was_undone_is_no_difference),
                TEST(missing_entries_explain_nothing),
                TEST(the_oldest_entries_are_dropped),
                TEST(a_changed_backup_equals_one_that_is_built_anew),
                TEST(notifications_are_counted_although_some_were_deleted),
                TEST(a_notification_names_its_znode),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
