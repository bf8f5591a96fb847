/* Which backup a recovery takes, which replicas it compares, and which brokers may start afterwards. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "backup/leftover_core.h"
#include "cli/recover/source_core.h"

#define TOPIC "/brokers/topics/t"
#define ID    "AQAAAAAAAAAAAAAAAAAAAA"

static struct broker_backup brokers[3];
static struct backup zookeeper;
static struct source_input in;
static struct source source;

static void copy(struct backup *to, const struct backup *from)
{
        json_decref(to->znodes);
        to->znodes = json_incref(from->znodes);
        lineage_assign(&to->lineage, &from->lineage);
}

static void start(struct backup *b, const char *writer)
{
        assert_int_equal(lineage_extend(&b->lineage, writer), 0);
}

static void change(struct backup *b, const char *writer, const char *retention)
{
        json_decref(b->znodes);
        b->znodes = json_pack("{s:s}", "/config/topics/t", retention);
        assert_int_equal(lineage_record(&b->lineage, writer, backup_content_digest(b)), 0);
}

/* Brokers 1 and 2 have run since ZooKeeper's backup, and broker 3 has not. */
static int set_up(void **state)
{
        (void)state;
        change(&zookeeper, "past", "short");
        for (int i = 0; i < 3; i++) {
                brokers[i] = (struct broker_backup){.broker = i + 1,
                                                    .standing = i < 2 ? ZOOKEEPER_BEHIND : ZOOKEEPER_CURRENT};
                copy(&brokers[i].backup, &zookeeper);
        }
        in = (struct source_input){brokers, 3, &zookeeper, false, NO_CHOICE};
        return 0;
}

static int tear_down(void **state)
{
        (void)state;
        for (int i = 0; i < 3; i++)
                backup_done(&brokers[i].backup);
        backup_done(&zookeeper);
        return 0;
}

/* The broker whose backup is taken; 0: ZooKeeper's content; -1: the operator must choose. */
static int32_t choose(void)
{
        assert_int_equal(source_choose(&in, &source), 0);
        return source.diverged ? -1 : source.from ? source.from->broker : 0;
}

static void broker_3_starts_on_the_restore(void)
{
        start(&zookeeper, "3:three");
        copy(&brokers[2].backup, &zookeeper);
}

/* The replicas as decimal digits; 0: the operator must choose. */
static int selected(const struct source_partition *p)
{
        struct znode_state state;
        int digits = 0;

        if (!source_select_replicas(&source, p, &state))
                return 0;
        for (size_t i = 0; i < state.n_isr; i++)
                digits = digits * 10 + state.isr[i];
        return digits;
}

#define ASSIGNMENT(...)                                                                                      \
        (&(struct znode_assignment){.replicas = (int32_t[]){__VA_ARGS__},                                    \
                                    .n_replicas = sizeof((int32_t[]){__VA_ARGS__}) / sizeof(int32_t)})

static int compared(const struct znode_state *old)
{
        const struct znode_assignment *a = ASSIGNMENT(3, 1, 2, 4);

        return selected(&(struct source_partition){a, a, a, old, NULL});
}

static void the_descendant_wins(void **state)
{
        (void)state;
        change(&brokers[1].backup, "two", "long");
        broker_3_starts_on_the_restore();
        assert_int_equal(choose(), 2);
}

static void changes_on_the_branch_stay_if_the_lost_history_has_none(void **state)
{
        (void)state;
        change(&zookeeper, "three", "long");
        assert_int_equal(choose(), 0);
}

static void changes_on_both_sides_need_a_choice(void **state)
{
        (void)state;
        change(&brokers[0].backup, "one", "long");
        change(&zookeeper, "three", "shorter");
        change(&zookeeper, "three", "shortest");
        assert_int_equal(choose(), -1);
        in.choice = 1;
        assert_int_equal(choose(), 1);
        in.choice = 3;
        assert_int_equal(choose(), 0);
        in.choice = 4;
        assert_int_equal(source_choose(&in, &source), -ENOENT);
}

static void brokers_of_different_restores_need_a_choice(void **state)
{
        (void)state;
        start(&brokers[0].backup, "one");
        start(&brokers[2].backup, "three");
        brokers[2].standing = ZOOKEEPER_BEHIND;
        in.zookeeper_is_empty = true;
        assert_int_equal(choose(), -1);
        in.choice = 1;
        assert_int_equal(choose(), 1);
        assert_int_equal(compared(NULL), 124);
}

static void backups_without_a_lineage_are_ordered_only_by_equality(void **state)
{
        (void)state;
        change(&brokers[0].backup, "one", "long");
        lineage_done(&zookeeper.lineage);
        for (int i = 0; i < 3; i++)
                lineage_done(&brokers[i].backup.lineage);
        assert_int_equal(choose(), -1);
        copy(&brokers[1].backup, &brokers[0].backup);
        assert_int_equal(choose(), 1);
        /* A cluster that has run since its recovery may have later changes. */
        brokers[0].standing = brokers[1].standing = ZOOKEEPER_INCOMPLETE;
        assert_int_equal(choose(), -1);
}

static void a_branch_that_committed_nothing_is_not_compared(void **state)
{
        struct znode_state old = {
                .leader = 3, .n_isr = 1, .isr = {3}, .eligibility = {.n = 1, .replicas = {{2, 9}}}};

        (void)state;
        assert_int_equal(choose(), 1);
        assert_int_equal(compared(&old), 3124);
        broker_3_starts_on_the_restore();
        assert_int_equal(choose(), 1);
        assert_int_equal(compared(&old), 124);
        old = (struct znode_state){.leader = -1, .n_isr = 2, .isr = {3, 1}}; /* of an earlier recovery */
        assert_int_equal(compared(&old), 3124);
        old.isr[0] = 2;
        assert_int_equal(compared(&old), 124);
}

static void a_branch_that_may_have_committed_needs_a_choice(void **state)
{
        const struct znode_state old = {.leader = 3, .n_isr = 2, .isr = {3, 4}};

        (void)state;
        broker_3_starts_on_the_restore();
        assert_int_equal(choose(), 1);
        assert_int_equal(compared(&old), 0);
        in.choice = 2;
        assert_int_equal(choose(), 2);
        assert_int_equal(compared(&old), 124);
        in.choice = 3;
        assert_int_equal(choose(), 0);
        assert_int_equal(compared(&old), 34);
}

static void a_reassignment_hides_neither_history(void **state)
{
        struct znode_state old = {.leader = 3, .n_isr = 1, .isr = {3}};
        const struct znode_assignment *lost = ASSIGNMENT(1, 2), *branch = ASSIGNMENT(3),
                                      *both = ASSIGNMENT(2, 3);

        (void)state;
        broker_3_starts_on_the_restore();
        assert_int_equal(choose(), 1);
        assert_int_equal(selected(&(struct source_partition){lost, lost, branch, &old, NULL}), 0);
        assert_int_equal(selected(&(struct source_partition){branch, both, branch, &old, NULL}), 0);
        assert_int_equal(selected(&(struct source_partition){branch, NULL, branch, &old, NULL}), 3);
        old.eligibility = (struct znode_eligibility){.n = 1, .replicas = {{2, 9}}};
        assert_int_equal(selected(&(struct source_partition){lost, lost, both, &old, NULL}), 12);
        assert_int_equal(selected(&(struct source_partition){both, ASSIGNMENT(1, 2, 3), both, &old, NULL}),
                         0);
}

static void a_broker_that_was_left_out_hides_neither_history(void **state)
{
        const struct znode_state old = {
                .leader = 3, .n_isr = 1, .isr = {3}, .eligibility = {.n = 1, .replicas = {{2, 9}}}};
        const struct znode_assignment *a = ASSIGNMENT(3, 4);

        (void)state;
        broker_3_starts_on_the_restore();
        in.n_backups = 2;
        assert_int_equal(choose(), 1);
        assert_int_equal(compared(&old), 124);
        assert_int_equal(
                selected(&(struct source_partition){a, a, a, &(struct znode_state){.leader = 3}, NULL}), 0);
}

static void a_recovery_covers_only_the_backups_that_it_includes(void **state)
{
        cleanup_with(backup_marks_done) struct backup_marks marks = {0};
        struct backup *b = &brokers[0].backup;

        (void)state;
        b->serial = 5;
        lineage_assign(&marks.lineage, &zookeeper.lineage);
        assert_int_equal(backup_judge(b, 5, &marks), ZOOKEEPER_CURRENT);
        assert_int_equal(backup_judge(b, 4, &marks), ZOOKEEPER_BEHIND);
        marks.recovery_id = 1;
        assert_int_equal(backup_judge(b, 4, &marks), ZOOKEEPER_RECOVERED);
        change(b, "one", "long");
        assert_int_equal(backup_judge(b, 4, &marks), ZOOKEEPER_INCOMPLETE);
        assert_true(backup_is_displaced(b, &marks));
        assert_int_equal(lineage_merge(&marks.lineage, &b->lineage), 0);
        assert_int_equal(backup_judge(b, 4, &marks), ZOOKEEPER_RECOVERED);
        assert_false(backup_is_displaced(b, &marks));
        marks.was_chosen = true;
        assert_true(backup_is_displaced(b, &marks));
}

static void a_serial_number_that_has_caught_up_hides_no_loss(void **state)
{
        cleanup_with(backup_marks_done) struct backup_marks marks = {0};
        cleanup_with(backup_done) struct backup newest = {0}, rival = {0};
        struct backup *lost = &brokers[0].backup, *branch = &brokers[2].backup;

        (void)state;
        start(lost, "1:lost");
        lost->serial = 5;
        broker_3_starts_on_the_restore();
        branch->serial = 6;
        lineage_assign(&marks.lineage, &zookeeper.lineage);
        backup_collect(&newest, &rival, lost);
        backup_collect(&newest, &rival, branch);
        assert_int_equal(backup_judge(&newest, 6, &marks), ZOOKEEPER_CURRENT);
        assert_int_equal(backup_judge_both(&newest, &rival, 6, &marks), ZOOKEEPER_BEHIND);
        assert_int_equal(newest.serial, 5);
        assert_int_equal(lineage_merge(&marks.lineage, &newest.lineage), 0);
        assert_int_equal(backup_judge_both(&newest, &rival, 6, &marks), ZOOKEEPER_CURRENT);
}

static void a_lineage_forgets_old_starts_but_not_its_content(void **state)
{
        struct lineage_step first;
        char writer[16];

        (void)state;
        start(&zookeeper, "first");
        first = zookeeper.lineage.head;
        for (int i = 0; i < LINEAGE_MAX_WRITERS; i++) {
                (void)snprintf(writer, sizeof(writer), "w%d", i);
                start(&zookeeper, writer);
        }
        assert_int_equal(json_object_size(zookeeper.lineage.writers), LINEAGE_MAX_WRITERS);
        assert_false(lineage_includes(&zookeeper.lineage, &first));
        assert_false(lineage_excludes(&zookeeper.lineage, &first));
        assert_true(lineage_includes(&zookeeper.lineage, &brokers[0].backup.lineage.change));
}

static void a_directory_is_a_leftover_only_if_it_was_once_assigned(void **state)
{
        cleanup_with(backup_done) struct backup own = {.znodes = json_pack("{s:s}", TOPIC,
                                                                           "{\"version\":3,\"topic_id\":\"" ID
                                                                           "\",\"partitions\":{\"0\":[1]}}")};
        json_auto_t *deleted = json_object(), *unreadable = json_pack("{s:n}", TOPIC);
        json_auto_t *deletion = json_pack("{s:b}", TOPIC, 0);
        const struct replica_directory old = {1, "t", 0, {{1}}}, successor = {1, "t", 0, {{2}}};

        (void)state;
        assert_false(leftover_is_proven(&old, &own, own.znodes) ||
                     leftover_is_proven(&old, &own, unreadable));
        assert_true(leftover_is_proven(&old, &own, deleted));
        assert_false(leftover_is_proven(&successor, &own, deleted));

        assert_int_equal(leftover_note_retired(&own, 1, deletion), 0);
        (void)json_object_clear(own.znodes);
        assert_true(leftover_is_proven(&old, &own, deleted));
        assert_false(leftover_is_proven(&successor, &own, deleted));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(the_descendant_wins),
                TEST(changes_on_the_branch_stay_if_the_lost_history_has_none),
                TEST(changes_on_both_sides_need_a_choice),
                TEST(brokers_of_different_restores_need_a_choice),
                TEST(backups_without_a_lineage_are_ordered_only_by_equality),
                TEST(a_branch_that_committed_nothing_is_not_compared),
                TEST(a_branch_that_may_have_committed_needs_a_choice),
                TEST(a_reassignment_hides_neither_history),
                TEST(a_broker_that_was_left_out_hides_neither_history),
                TEST(a_recovery_covers_only_the_backups_that_it_includes),
                TEST(a_serial_number_that_has_caught_up_hides_no_loss),
                TEST(a_lineage_forgets_old_starts_but_not_its_content),
                TEST(a_directory_is_a_leftover_only_if_it_was_once_assigned),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
