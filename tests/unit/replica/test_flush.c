/* Topics that ask for syncs, on broker 1 of {1, 2, 3}. Linked with --wrap=fdatasync, mkdir, pread64 and
 * pwrite64: a disk that takes its time, has no room, or fails. */
#include "base/replication_core.h"
#include "log/log_compaction.h"
#include "replica/partition_internal.h"
#include "replica_testing.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "replica/replica_internal.h"

static struct {
        pthread_mutex_t lock;
        pthread_cond_t changed;
        bool held;
        _Atomic bool fails, full, refuses_writes, unreadable;
        _Atomic int n_begun, n_done;
} disk = {.lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

int __real_fdatasync(int fd);
int __wrap_fdatasync(int fd);

int __wrap_fdatasync(int fd)
{
        bool fails;

        pthread_mutex_lock(&disk.lock);
        disk.n_begun++;
        pthread_cond_broadcast(&disk.changed);
        while (disk.held)
                pthread_cond_wait(&disk.changed, &disk.lock);
        disk.n_done++;
        fails = disk.fails;
        pthread_mutex_unlock(&disk.lock);
        errno = EIO;
        return fails ? -1 : __real_fdatasync(fd);
}

int __real_mkdir(const char *path, mode_t mode);
int __wrap_mkdir(const char *path, mode_t mode);

int __wrap_mkdir(const char *path, mode_t mode)
{
        errno = ENOSPC;
        return disk.full ? -1 : __real_mkdir(path, mode);
}

ssize_t __real_pwrite64(int fd, const void *p, size_t n, off_t at);
ssize_t __wrap_pwrite64(int fd, const void *p, size_t n, off_t at);

ssize_t __wrap_pwrite64(int fd, const void *p, size_t n, off_t at)
{
        errno = EIO;
        return disk.refuses_writes ? -1 : __real_pwrite64(fd, p, n, at);
}

ssize_t __real_pread64(int fd, void *p, size_t n, off_t at);
ssize_t __wrap_pread64(int fd, void *p, size_t n, off_t at);

ssize_t __wrap_pread64(int fd, void *p, size_t n, off_t at)
{
        errno = EIO;
        return disk.unreadable ? -1 : __real_pread64(fd, p, n, at);
}

static void hold(bool held)
{
        pthread_mutex_lock(&disk.lock);
        disk.held = held;
        pthread_cond_broadcast(&disk.changed);
        pthread_mutex_unlock(&disk.lock);
}

static void await_sync_number(int n)
{
        pthread_mutex_lock(&disk.lock);
        while (disk.n_begun < n)
                pthread_cond_wait(&disk.changed, &disk.lock);
        pthread_mutex_unlock(&disk.lock);
}

static int setup(void **state)
{
        struct node *n = calloc(1, sizeof(*n));

        assert_non_null(n);
        disk.n_begun = disk.n_done = 0;
        disk.fails = disk.refuses_writes = disk.unreadable = false;
        node_init(n, 1);
        node_start(n);
        *state = n;
        return 0;
}

static int teardown(void **state)
{
        struct node *n = *state;

        hold(false);
        node_done(n);
        free(n);
        return 0;
}

static void ask_for(struct node *n, int64_t messages, int64_t ms)
{
        struct log_config log = n->options.log_defaults;

        log.flush_messages = messages;
        log.flush_ms = ms;
        assert_int_equal(
                replica_manager_set_topic_config(n->rm, TOPIC, &(struct replica_topic_config){.log = &log}),
                0);
}

static void nothing_is_acknowledged_before_it_is_synced(void **state)
{
        struct node *n = *state;
        struct outcome one, all;
        int64_t hw;

        ask_for(n, 1, INT64_MAX);
        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 5}), KAFKA_NONE);
        hold(true);
        outcome_init(&one);
        outcome_init(&all);
        produce(n, 1, 60000, &one);
        await_sync_number(1);
        produce(n, -1, 60000, &all);
        follow(n, 2, 2, 5);
        follow(n, 3, 2, 5);
        assert_false(outcome_arrived(&one));
        assert_false(outcome_arrived(&all));
        assert_int_equal(fetch_now(n, &(struct ask){.offset = 0}, &hw), 0); /* nor read */
        assert_int_equal(hw, 0);
        hold(false);
        outcome_await(&one);
        outcome_await(&all);
        assert_int_equal(produced(&one)->error_code, KAFKA_NONE);
        assert_int_equal(produced(&all)->error_code, KAFKA_NONE);
        outcome_done(&one);
        outcome_done(&all);
}

static void the_lone_leader_of_two_replicas_syncs_before_it_acknowledges(void **state)
{
        static const int32_t replicas[] = {1, 2};
        const struct lai alone = {
                .leader = 1, .epoch = 5, .replicas = replicas, .n_replicas = 2, .isr = replicas, .n_isr = 1};
        struct node *n = *state;
        const struct replica_topic_config unset = {.replication.min_isr = REPLICATION_UNSET,
                                                   .log = &n->options.log_defaults};
        struct outcome all;
        int n_syncs;

        assert_int_equal(replica_manager_set_topic_config(n->rm, TOPIC, &unset), 0);
        assert_int_equal(lai(n, &alone), KAFKA_NONE);
        hold(true);
        n_syncs = disk.n_begun;
        outcome_init(&all);
        produce(n, -1, 60000, &all);
        assert_false(outcome_arrived(&all));
        await_sync_number(n_syncs + 1);
        assert_false(outcome_arrived(&all));
        hold(false);
        outcome_await(&all);
        assert_int_equal(produced(&all)->error_code, KAFKA_NONE);
        outcome_done(&all);
}

/* The request's timeout is for the other replicas; some clients send none with acks=1. */
static void our_own_disk_is_waited_for_whatever_the_timeout(void **state)
{
        struct node *n = *state;
        struct outcome o;

        ask_for(n, 1, INT64_MAX);
        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 5}), KAFKA_NONE);
        hold(true);
        outcome_init(&o);
        produce(n, 1, 0, &o);
        await_sync_number(1);
        assert_false(outcome_arrived(&o));
        hold(false);
        outcome_await(&o);
        assert_int_equal(produced(&o)->error_code, KAFKA_NONE);
        outcome_done(&o);
}

static void what_comes_during_a_sync_shares_the_next(void **state)
{
        struct node *n = *state;
        struct outcome o[50];

        ask_for(n, 1, INT64_MAX);
        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 5}), KAFKA_NONE);
        hold(true);
        for (int i = 0; i < 50; i++) {
                outcome_init(&o[i]);
                produce(n, 1, 60000, &o[i]);
                if (i == 0)
                        await_sync_number(1);
        }
        hold(false);
        for (int i = 0; i < 50; i++) {
                outcome_await(&o[i]);
                assert_int_equal(produced(&o[i])->error_code, KAFKA_NONE);
                outcome_done(&o[i]);
        }
        assert_int_equal(disk.n_done, 3); /* the first sync is one of the epoch's file, too */
}

static void who_waits_hears_of_a_disk_that_fails(void **state)
{
        struct node *n = *state;
        struct outcome o;

        ask_for(n, 1, INT64_MAX);
        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 5}), KAFKA_NONE);
        hold(true);
        outcome_init(&o);
        produce(n, 1, 60000, &o);
        disk.fails = true;
        hold(false);
        outcome_await(&o);
        assert_int_equal(produced(&o)->error_code, KAFKA_STORAGE_ERROR);
        outcome_done(&o);
        node_crash(n); /* no clean end on such a disk */
}

/* They do not know the other code, or go on asking the same broker when they hear it. */
static void old_clients_hear_that_who_has_lost_his_disk_does_not_lead(void **state)
{
        struct node *n = *state;

        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 5}), KAFKA_NONE);
        disk.refuses_writes = true;
        n->produce_version = 7;
        assert_int_equal(produce_now(n, 1), KAFKA_NOT_LEADER_OR_FOLLOWER);
        n->produce_version = 9;
        assert_int_equal(produce_now(n, 1), KAFKA_STORAGE_ERROR);
        assert_int_equal(fetch_now(n, &(struct ask){.version = 4}, NULL), -KAFKA_NOT_LEADER_OR_FOLLOWER);
        assert_int_equal(fetch_now(n, &(struct ask){.version = 12}, NULL), -KAFKA_STORAGE_ERROR);
        node_crash(n);
}

/* What was written before waits for followers, who ask another leader by now. */
static void who_waits_for_followers_hears_of_it_too(void **state)
{
        struct node *n = *state;
        struct outcome before, o;

        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 5}), KAFKA_NONE);
        outcome_init(&before);
        outcome_init(&o);
        produce(n, -1, 60000, &before);
        disk.refuses_writes = true;
        produce(n, -1, 60000, &o);
        outcome_await(&o);
        outcome_await(&before);
        assert_int_equal(produced(&o)->error_code, KAFKA_STORAGE_ERROR);
        assert_int_equal(produced(&before)->error_code, KAFKA_STORAGE_ERROR);
        outcome_done(&before);
        outcome_done(&o);
        node_crash(n);
}

/* Somebody else found it: a checkpoint, or the neighbour's log in the same folder. */
static void a_replica_that_nobody_uses_hears_that_its_log_has_failed(void **state)
{
        struct node *n = *state;
        struct partition_log *log;
        struct replica_info i;
        int64_t begin_ms;

        node_stop(n);
        n->options.replica_high_watermark_checkpoint_interval_ms = 20;
        node_start(n);
        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 5}), KAFKA_NONE);
        assert_int_equal(produce_now(n, 1), KAFKA_NONE);
        assert_int_equal(log_manager_get(n->logs, TOPIC, 0, false, &log), 0);
        disk.fails = true;
        assert_int_equal(partition_log_flush(log), -EIO);
        begin_ms = clock_mono_ms();
        do {
                assert_in_range(clock_mono_ms() - begin_ms, 0, DEADLINE_MS);
                usleep(500);
                info(n, 0, &i);
        } while (i.role != REPLICA_OFFLINE);
        node_crash(n);
}

/* What a checkpoint of the log directory says of the partition; -1: nothing. */
static int64_t saved(const struct node *n, const char *file)
{
        char path[400], line[64];
        long long offset = -1;
        FILE *f;

        (void)snprintf(path, sizeof(path), "%s/%s", n->dir, file);
        f = fopen(path, "re");
        while (f && fgets(line, sizeof(line), f))
                (void)sscanf(line, TOPIC " 0 %lld", &offset);
        if (f)
                (void)fclose(f);
        return offset;
}

static void await_saved(const struct node *n, const char *file, int64_t offset)
{
        int64_t deadline_ms = clock_mono_ms() + DEADLINE_MS;

        while (saved(n, file) != offset && clock_mono_ms() < deadline_ms)
                usleep(500);
        assert_int_equal(saved(n, file), offset);
}

/* After a power loss a start reads nothing below the recovery point it finds. The high watermark may stand:
 * what came in the place of what was cut is committed by now. */
static void a_cut_is_checkpointed_soon_whatever_the_high_watermark_does(void **state)
{
        static const char points[] = "recovery-point-offset-checkpoint";
        struct node *n = *state;
        struct partition_log *log;

        node_stop(n);
        n->options.replica_high_watermark_checkpoint_interval_ms = 20;
        node_start(n);
        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 5}), KAFKA_NONE);
        for (int i = 0; i < 3; i++)
                assert_int_equal(produce_now(n, 1), KAFKA_NONE);
        await_saved(n, "replication-offset-checkpoint", 0);
        assert_int_equal(log_manager_get(n->logs, TOPIC, 0, false, &log), 0);
        assert_int_equal(partition_log_flush(log), 0);
        assert_int_equal(log_manager_write_recovery_points(n->logs), 0);
        assert_int_equal(saved(n, points), 3);
        assert_int_equal(partition_log_truncate_to(log, 1), 0);
        await_saved(n, points, 1);
        node_crash(n);
}

static void a_leader_that_cannot_read_its_log_gives_way_if_others_have_it(void **state)
{
        static const struct ask from_the_beginning = {.replica_id = 2, .epoch = 5};
        struct node *n = *state;
        struct replica_info i;

        assert_int_equal(replica_manager_set_topic_config(
                                 n->rm, TOPIC, &(struct replica_topic_config){.replication.min_isr = 1}),
                         0);
        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 5, .isr = (int32_t[]){1}, .n_isr = 1}),
                         KAFKA_NONE);
        assert_int_equal(produce_now(n, 1), KAFKA_NONE);
        assert_int_equal(produce_now(n, 1), KAFKA_NONE); /* the newest batch alone needs no read */
        disk.unreadable = true;
        assert_int_equal(fetch_now(n, &from_the_beginning, NULL), -KAFKA_STORAGE_ERROR);
        info(n, 0, &i);
        assert_int_equal(i.role, REPLICA_LEADER); /* it goes on with what can be read */
        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 5, .partition_epoch = 1}), KAFKA_NONE);
        assert_int_equal(fetch_now(n, &from_the_beginning, NULL), -KAFKA_STORAGE_ERROR);
        info(n, 0, &i);
        assert_int_equal(i.role, REPLICA_OFFLINE);
        disk.unreadable = false;
}

/* KAFKA-9769: the controller says again what could not be done for the moment; but it elects another leader.
 */
static void a_replica_for_which_there_is_no_room_may_be_made_later(void **state)
{
        struct node *n = *state;

        disk.full = true;
        assert_int_equal(lai(n, &(struct lai){.leader = 2, .epoch = 5}), KAFKA_UNKNOWN_SERVER_ERROR);
        assert_int_equal(lai(n, &(struct lai){.partition = 1, .leader = 1, .epoch = 5}), KAFKA_STORAGE_ERROR);
        disk.full = false;
        assert_int_equal(lai(n, &(struct lai){.leader = 2, .epoch = 5}), KAFKA_NONE);
        assert_int_equal(lai(n, &(struct lai){.partition = 1, .leader = 2, .epoch = 6}), KAFKA_NONE);
}

/* KAFKA-10314, KAFKA-13815: only a restart, which looks at the disk, makes anything of it again. */
static void a_replica_on_a_failed_disk_is_not_made_anew_elsewhere(void **state)
{
        struct node *n = *state;
        struct outcome o;
        struct replica_info i;

        ask_for(n, 1, INT64_MAX);
        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 5}), KAFKA_NONE);
        disk.fails = true;
        outcome_init(&o);
        produce(n, 1, 60000, &o);
        outcome_await(&o);
        assert_int_equal(produced(&o)->error_code, KAFKA_STORAGE_ERROR);
        outcome_done(&o);
        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 6}), KAFKA_STORAGE_ERROR);
        assert_int_equal(lai(n, &(struct lai){.leader = 2, .epoch = 7}), KAFKA_STORAGE_ERROR);
        assert_int_equal(stop_replica(n, 0, 7, false), KAFKA_STORAGE_ERROR);
        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 8}), KAFKA_STORAGE_ERROR);
        info(n, 0, &i);
        assert_int_equal(i.role, REPLICA_OFFLINE);
        node_crash(n);
}

static void an_interval_or_a_number_of_records_is_kept(void **state)
{
        struct node *n = *state;
        int64_t deadline = clock_mono_ms() + DEADLINE_MS;

        ask_for(n, 3, INT64_MAX);
        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 5}), KAFKA_NONE);
        assert_int_equal(produce_now(n, 1), KAFKA_NONE); /* nobody waits */
        assert_int_equal(produce_now(n, 1), KAFKA_NONE);
        assert_int_equal(disk.n_begun, 0);
        assert_int_equal(produce_now(n, 1), KAFKA_NONE);
        await_sync_number(1);
        ask_for(n, INT64_MAX, 10);
        assert_int_equal(produce_now(n, 1), KAFKA_NONE);
        while (disk.n_done < 2 && clock_mono_ms() < deadline)
                usleep(1000);
        assert_in_range(disk.n_done, 2, 3);
}

static int64_t size_after_compaction(struct node *n)
{
        struct replica_info i;

        (void)replica_on_cleaner(NULL, n->rm); /* its own thread comes by in 15 s */
        info(n, 0, &i);
        return i.size_bytes;
}

static void lead_a_compactable_log(struct node *n)
{
        struct log_config log = n->options.log_defaults;
        const struct replica_topic_config topic = {.log = &log};

        log.segment_bytes = 200;
        assert_int_equal(replica_manager_set_topic_config(n->rm, TOPIC, &topic), 0);
        assert_int_equal(
                lai(n, &(struct lai){.leader = 1, .epoch = 5, .replicas = (int32_t[]){1}, .n_replicas = 1}),
                KAFKA_NONE);
        for (int i = 0; i < 10; i++)
                assert_int_equal(produce_now(n, 1), KAFKA_NONE);
        assert_int_equal(log_manager_write_recovery_points(n->logs), 0);
        log.cleanup = CLEANUP_COMPACT;
        assert_int_equal(replica_manager_set_topic_config(n->rm, TOPIC, &topic), 0);
}

static struct partition *_Atomic repaired_in_step;

int __real_log_compaction_step(struct log_compaction *c);
int __wrap_log_compaction_step(struct log_compaction *c);

/* A fake of a step that meets damage, whose repair finishes before the step returns. */
int __wrap_log_compaction_step(struct log_compaction *c)
{
        struct partition *p = atomic_exchange(&repaired_in_step, NULL);

        if (!p)
                return __real_log_compaction_step(c);
        pthread_mutex_lock(&p->lock);
        atomic_store(&p->damaged, true);
        partition_update_damage(p);
        pthread_mutex_unlock(&p->lock);
        (void)partition_unref(p);
        return -EBADMSG;
}

static void compaction_resumes_after_a_repair_that_finished_first(void **state)
{
        struct node *n = *state;
        int64_t size;

        lead_a_compactable_log(n);
        repaired_in_step = replica_find(n->rm, wire_str(TOPIC), 0);
        size = size_after_compaction(n);
        assert_true(size_after_compaction(n) < size);
}

/* To read all that is before a damaged batch, and to write it, four times a minute, for nothing. */
static void a_compaction_that_failed_is_not_tried_again_at_once(void **state)
{
        struct node *n = *state;
        struct partition *p;
        int64_t size;

        lead_a_compactable_log(n);
        disk.unreadable = true;
        size = size_after_compaction(n);
        disk.unreadable = false;
        assert_int_equal(size_after_compaction(n), size);
        p = replica_find(n->rm, wire_str(TOPIC), 0);
        p->compact_at_ms = 0; /* ten minutes later */
        (void)partition_unref(p);
        assert_true(size_after_compaction(n) < size);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
                T(nothing_is_acknowledged_before_it_is_synced),
                T(the_lone_leader_of_two_replicas_syncs_before_it_acknowledges),
                T(our_own_disk_is_waited_for_whatever_the_timeout),
                T(what_comes_during_a_sync_shares_the_next),
                T(who_waits_hears_of_a_disk_that_fails),
                T(old_clients_hear_that_who_has_lost_his_disk_does_not_lead),
                T(who_waits_for_followers_hears_of_it_too),
                T(a_replica_that_nobody_uses_hears_that_its_log_has_failed),
                T(a_cut_is_checkpointed_soon_whatever_the_high_watermark_does),
                T(a_leader_that_cannot_read_its_log_gives_way_if_others_have_it),
                T(a_replica_for_which_there_is_no_room_may_be_made_later),
                T(a_replica_on_a_failed_disk_is_not_made_anew_elsewhere),
                T(an_interval_or_a_number_of_records_is_kept),
                T(a_compaction_that_failed_is_not_tried_again_at_once),
                T(compaction_resumes_after_a_repair_that_finished_first),
#undef T
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
