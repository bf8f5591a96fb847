/* With flush.messages=1 a follower reports only synced records to its leader. Broker 1 leads and broker 2
 * follows. Linked with --wrap=fs_sync_dir to fail the first sync of the follower's log. */
#include "replica_pair.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"

static char failing_dir[300];
static _Atomic int sync_error, n_failed_syncs;

int __real_fs_sync_dir(const char *path);
int __wrap_fs_sync_dir(const char *path);

int __wrap_fs_sync_dir(const char *path)
{
        int error = sync_error;

        if (error == 0 || !strstr(path, failing_dir))
                return __real_fs_sync_dir(path);
        n_failed_syncs++;
        return error;
}

static void require_syncs_that_fail(struct node *n, int error)
{
        struct log_config log = n->options.log_defaults;

        (void)snprintf(failing_dir, sizeof(failing_dir), "%s/" TOPIC "-0", n->dir);
        n_failed_syncs = 0;
        sync_error = error;
        log.flush_messages = 1;
        assert_int_equal(
                replica_manager_set_topic_config(n->rm, TOPIC, &(struct replica_topic_config){.log = &log}),
                0);
}

/* Four failures span at least one retry delay, in which a wrongly sent fetch reaches the leader. */
static void assert_commit_waits_for_the_sync(struct pair *t)
{
        int64_t deadline_ms = clock_mono_ms() + DEADLINE_MS;
        struct replica_info i;

        while (n_failed_syncs < 4 && clock_mono_ms() < deadline_ms)
                usleep(1000);
        info(&t->peers[0].node, 0, &i);
        sync_error = 0;
        assert_true(n_failed_syncs >= 4);
        assert_int_equal(i.high_watermark, 0);
        await_end(&t->peers[0].node, 0, 1, 1);
}

static void a_record_is_not_committed_until_a_failed_sync_succeeds(void **state)
{
        struct pair *t = *state;

        assign(t, 0, 1, 1);
        require_syncs_that_fail(&t->peers[1].node, -EMFILE);
        write_one(&t->peers[0].node, 0, 1, KAFKA_NONE);
        assert_commit_waits_for_the_sync(t);
}

/* No append precedes the first fetch of an epoch, as after a restart or a leader change. */
static void a_new_leader_epoch_does_not_report_an_unsynced_tail(void **state)
{
        struct pair *t = *state;

        assign(t, 0, 1, 1);
        require_syncs_that_fail(&t->peers[1].node, -ENOSPC);
        write_one(&t->peers[0].node, 0, 1, KAFKA_NONE);
        await_end(&t->peers[1].node, 0, 1, 0);
        assign(t, 0, 1, 2);
        n_failed_syncs = 0;
        assert_commit_waits_for_the_sync(t);
}

int main(void)
{
#define TEST(fn) cmocka_unit_test_setup_teardown(fn, pair_setup, pair_teardown)
        const struct CMUnitTest tests[] = {
                TEST(a_record_is_not_committed_until_a_failed_sync_succeeds),
                TEST(a_new_leader_epoch_does_not_report_an_unsynced_tail),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
