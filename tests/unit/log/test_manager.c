#include "log_testing.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/slog.h"
#include "log/log_manager.h"

static const char *dirs_of(void **state, int n)
{
        static char dirs[1024];
        size_t at = 0;

        dirs[0] = '\0';
        for (int i = 0; i < n; i++)
                at += (size_t)snprintf(dirs + at, sizeof(dirs) - at, "%s%s/d%d", i > 0 ? " , " : "",
                                       (char *)*state, i);
        return dirs;
}

static int try_open(void **state, int n_dirs, int32_t broker_id, const char *cluster_id,
                    struct log_manager **ret, char **ret_error)
{
        struct log_manager_options o = {.log_dirs = dirs_of(state, n_dirs),
                                        .broker_id = broker_id,
                                        .defaults = small_config(),
                                        .recovery_threads = 3};

        o.defaults.segment_bytes = 2000;
        *ret_error = NULL;
        return log_manager_open(&o, cluster_id, ret, ret_error);
}

static struct log_manager *open_manager(void **state, int n_dirs)
{
        struct log_manager *m = NULL;
        char *error;

        if (try_open(state, n_dirs, 1, NULL, &m, &error) < 0)
                fail_msg("%s", error);
        return m;
}

static void check_refused(void **state, int n_dirs, int32_t broker_id, const char *cluster_id, int want,
                          const char *word)
{
        struct log_manager *m;
        char *error;

        assert_int_equal(try_open(state, n_dirs, broker_id, cluster_id, &m, &error), want);
        assert_non_null(error);
        if (!strstr(error, word))
                fail_msg("\"%s\" does not say \"%s\"", error, word);
        free(error);
}

static struct partition_log *get(struct log_manager *m, const char *topic, int32_t partition)
{
        struct partition_log *l;

        assert_int_equal(log_manager_get(m, topic, partition, true, &l), 0);
        return l;
}

/* Closes cleanly after a run in broker epoch 10. */
static void run_with_one_log(void **state)
{
        struct log_manager *m = open_manager(state, 1);

        log_manager_add_broker_epoch(m, 10);
        append_many(get(m, "t", 0), 100, (struct made){0}, 1);
        assert_int_equal(log_manager_close_clean(m), 0);
}

static enum log_integrity integrity_after_restart(void **state, int64_t epoch, int64_t in_sync_epoch)
{
        struct log_manager *m = open_manager(state, 1);
        enum log_integrity integrity;

        log_manager_add_broker_epoch(m, epoch);
        integrity = log_manager_integrity(m, "t", 0, in_sync_epoch);
        assert_int_equal(log_manager_close_clean(m), 0);
        return integrity;
}

static void a_log_is_intact_across_clean_restarts_until_a_crash(void **state)
{
        run_with_one_log(state);
        assert_int_equal(integrity_after_restart(state, 20, 10), LOG_INTACT);
        assert_int_equal(integrity_after_restart(state, 30, 10), LOG_INTACT);
        assert_int_equal(integrity_after_restart(state, 40, 35), LOG_DAMAGED); /* a run on other files */
        log_manager_free(open_manager(state, 1));
        assert_int_equal(integrity_after_restart(state, 50, 40), LOG_UNVERIFIED);
        assert_int_equal(integrity_after_restart(state, 60, 40), LOG_UNVERIFIED);
        assert_int_equal(integrity_after_restart(state, 70, 50), LOG_INTACT);
}

static void a_log_without_its_oldest_segment_is_damaged(void **state)
{
        run_with_one_log(state);
        assert_int_equal(unlink(tmpdir_path(state, "d0/t-0/00000000000000000000.log")), 0);
        assert_int_equal(integrity_after_restart(state, 20, 10), LOG_DAMAGED);
        assert_int_equal(integrity_after_restart(state, 30, 10), LOG_DAMAGED);
}

static void a_malformed_inventory_leaves_logs_unverified(void **state)
{
        static const char *const texts[] = {
                "", "[]", "{\"version\":1,\"broker_epochs\":7,\"logs\":null}",
                "{\"version\":1,\"broker_epochs\":[10],\"logs\":{\"t-0\":[100,1,99,false]}}"};

        run_with_one_log(state);
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                file_write(tmpdir_path(state, "d0/.stepdown_inventory"), texts[i], strlen(texts[i]));
                assert_int_equal(integrity_after_restart(state, 20, 10), LOG_UNVERIFIED);
        }
}

static void logs_are_created_where_the_fewest_are_and_found_again(void **state)
{
        struct log_manager *m = open_manager(state, 2);
        struct partition_log *l;

        assert_int_equal(log_manager_get(m, "t", 0, false, &l), -ENOENT);
        for (int32_t p = 0; p < 10; p++)
                append_many(get(m, "a-topic.with_signs", p), p, (struct made){0}, 1);
        assert_int_equal(
                count_files(tmpdir_path(state, "d0"), "") - count_files(tmpdir_path(state, "d1"), ""), 0);
        assert_int_equal(log_manager_close_clean(m), 0);

        m = open_manager(state, 2);
        for (int32_t p = 0; p < 10; p++) {
                assert_int_equal(log_manager_get(m, "a-topic.with_signs", p, false, &l), 0);
                assert_int_equal(partition_log_end_offset(l), p);
                assert_int_equal(partition_log_recovery_point(l), p);
                assert_ptr_equal(get(m, "a-topic.with_signs", p), l);
        }
        log_manager_free(m);
}

static void names_that_no_topic_has_are_refused(void **state)
{
        static const char *const bad[] = {"", ".", "..", "a/b", "../x", "a b", "ä", "a\n"};
        struct log_manager *m = open_manager(state, 1);
        struct partition_log *l;
        char name[251];

        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_int_equal(log_manager_get(m, bad[i], 0, true, &l), -EINVAL);
        assert_int_equal(log_manager_get(m, "a", -1, true, &l), -EINVAL);
        memset(name, 'x', 250);
        name[250] = '\0';
        assert_int_equal(log_manager_get(m, name, 0, true, &l), -EINVAL);
        name[249] = '\0';
        assert_int_equal(log_manager_get(m, name, 99999, true, &l), 0);
        assert_int_equal(log_manager_delete(m, name, 99999), 0); /* its new name has room, too */
        log_manager_free(m);
}

static void a_directory_in_use_is_refused(void **state)
{
        struct log_manager *m = open_manager(state, 1);

        check_refused(state, 1, 1, NULL, -EBUSY, "d0/.lock");
        log_manager_free(m);
        log_manager_free(open_manager(state, 1));
}

static void the_lock_conflicts_with_record_locks_and_flock(void **state)
{
        struct log_manager *m = open_manager(state, 1);
        cleanup_with(closep) int fd = open(tmpdir_path(state, "d0/.lock"), O_RDWR | O_CLOEXEC);

        assert_int_equal(lockf(fd, F_TLOCK, 0), -1);
        assert_int_equal(flock(fd, LOCK_EX | LOCK_NB), -1);
        log_manager_free(m);

        assert_int_equal(flock(fd, LOCK_EX | LOCK_NB), 0);
        check_refused(state, 1, 1, NULL, -EBUSY, "d0/.lock");
        assert_int_equal(flock(fd, LOCK_UN), 0);
        assert_int_equal(lockf(fd, F_TLOCK, 0), 0);
        check_refused(state, 1, 1, NULL, -EBUSY, "d0/.lock");
}

/* Not "another broker runs on this directory": it is this one. */
static void a_directory_that_is_named_twice_is_refused(void **state)
{
        struct log_manager_options o = {.broker_id = 1, .defaults = small_config(), .recovery_threads = 1};
        struct log_manager *m;
        char dirs[512], *error = NULL;

        (void)snprintf(dirs, sizeof(dirs), "%s/d0,%s/d0/../d0", (char *)*state, (char *)*state);
        o.log_dirs = dirs;
        assert_int_equal(log_manager_open(&o, "c", &m, &error), -EINVAL);
        assert_non_null(strstr(error, "lists the same directory twice"));
        free(error);
}

static void a_directory_of_another_broker_or_cluster_is_refused_with_both_ids(void **state)
{
        struct log_manager *m = open_manager(state, 2);
        cleanup_with(buf_donep) struct buf b = {0};

        assert_string_equal(log_manager_cluster_id(m), "");
        assert_int_equal(log_manager_set_cluster_id(m, "cluster-A"), 0);
        assert_int_equal(log_manager_set_cluster_id(m, "cluster-A"), 0);
        assert_int_equal(log_manager_set_cluster_id(m, "cluster-B"), -EEXIST);
        assert_int_equal(log_manager_close_clean(m), 0);
        file_read(tmpdir_path(state, "d1/meta.properties"), &b);
        assert_non_null(strstr(buf_cstr(&b), "version=0\nbroker.id=1\ncluster.id=cluster-A\n"));

        check_refused(state, 2, 2, NULL, -EINVAL, "broker.id=1, but the configuration has 2");
        check_refused(state, 2, 1, "cluster-B", -EINVAL, "cluster.id=cluster-A, but ZooKeeper has cluster-B");
        m = open_manager(state, 2);
        assert_string_equal(log_manager_cluster_id(m), "cluster-A");
        log_manager_free(m);

        file_write(tmpdir_path(state, "d1/meta.properties"), "version=1\nnode.id=1\n", 20);
        check_refused(state, 2, 1, NULL, -EINVAL, "version=1");
        file_write(tmpdir_path(state, "d1/meta.properties"), "garbage\n", 8);
        check_refused(state, 2, 1, NULL, -EBADMSG, "d1/meta.properties");
        /* and what Kafka writes besides is no garbage */
        file_write(tmpdir_path(state, "d1/meta.properties"),
                   "#\n#Mon Nov 30\r\nfuture.key=1\nbroker.id=1\nversion=0\n", 50);
        log_manager_free(open_manager(state, 2));
}

/* KAFKA-10471, KAFKA-15375 */
static void the_clean_marker_is_there_after_a_clean_close_and_only_until_the_next_start(void **state)
{
        const char *marker = tmpdir_path(state, "d0/.kafka_cleanshutdown");
        struct log_manager *m = open_manager(state, 1);

        append_many(get(m, "t", 0), 5, (struct made){0}, 1);
        assert_int_equal(access(marker, F_OK), -1);
        assert_int_equal(log_manager_close_clean(m), 0);
        assert_int_equal(access(marker, F_OK), 0);
        m = open_manager(state, 1);
        assert_int_equal(access(marker, F_OK), -1);
        log_manager_free(m);
        assert_int_equal(access(marker, F_OK), -1);
}

static void after_a_crash_logs_are_recovered_from_their_recovery_points(void **state)
{
        struct log_manager *m = open_manager(state, 1);
        struct partition_log *l;
        cleanup_with(buf_donep) struct buf b = {0};

        append_many(get(m, "t", 0), 30, (struct made){.value_bytes = 100}, 1);
        assert_int_equal(partition_log_flush(get(m, "t", 0)), 0);
        assert_int_equal(log_manager_write_recovery_points(m), 0);
        file_read(tmpdir_path(state, "d0/recovery-point-offset-checkpoint"), &b);
        assert_string_equal(buf_cstr(&b), "0\n1\nt 0 30\n");
        append_many(get(m, "t", 0), 5, (struct made){.value_bytes = 100}, 1);
        log_manager_free(m);
        assert_int_equal(truncate(last_file(tmpdir_path(state, "d0/t-0"), ".log"),
                                  file_size(last_file(tmpdir_path(state, "d0/t-0"), ".log")) - 1),
                         0);

        m = open_manager(state, 1);
        assert_int_equal(log_manager_get(m, "t", 0, false, &l), 0);
        assert_int_equal(partition_log_end_offset(l), 34);
        assert_int_equal(partition_log_recovery_point(l), 30);
        log_manager_free(m);
}

static void sealed_segments_are_flushed_before_the_recovery_points_are_written(void **state)
{
        struct log_manager *m = open_manager(state, 1);
        cleanup_with(buf_donep) struct buf b = {0};

        append_many(get(m, "t", 0), 3, (struct made){.value_bytes = 100}, 1);
        append_many(get(m, "t", 1), 30, (struct made){.value_bytes = 100}, 1);
        assert_true(partition_log_flush_wanted(get(m, "t", 1)));
        assert_int_equal(log_manager_write_recovery_points(m), 0);
        assert_false(partition_log_flush_wanted(get(m, "t", 1)));
        file_read(tmpdir_path(state, "d0/recovery-point-offset-checkpoint"), &b);
        assert_non_null(strstr(buf_cstr(&b), "t 0 0\n")); /* replication is what keeps this one */
        assert_non_null(strstr(buf_cstr(&b), "t 1 30\n"));
        log_manager_free(m);
}

static void what_retention_deleted_is_unlinked_with_the_recovery_points(void **state)
{
        struct log_manager *m = open_manager(state, 1);
        struct log_config c = small_config();

        c.retention_bytes = 1;
        append_many(get(m, "t", 0), 40, (struct made){.value_bytes = 100}, 1);
        partition_log_set_config(get(m, "t", 0), &c);
        assert_int_equal(log_manager_write_recovery_points(m), 0);
        assert_true(partition_log_retain(get(m, "t", 0), 0, 40) > 0);
        assert_true(count_files(tmpdir_path(state, "d0/t-0"), ".deleted") > 0);
        assert_int_equal(log_manager_write_recovery_points(m), 0);
        assert_int_equal(count_files(tmpdir_path(state, "d0/t-0"), ".deleted"), 0);
        log_manager_free(m);
}

static void high_watermarks_come_back_for_every_partition(void **state)
{
        struct log_manager *m = open_manager(state, 2);
        const struct log_hw hws[] = {{"t", 0, 7}, {"t", 1, 3}, {"gone", 0, 9}};

        for (int32_t p = 0; p < 3; p++)
                append_many(get(m, "t", p), 10, (struct made){0}, 1);
        assert_int_equal(log_manager_checkpointed_hw(m, "t", 0), 0);
        assert_int_equal(log_manager_write_hw_checkpoint(m, hws, 3), 0);
        log_manager_free(m);

        m = open_manager(state, 2);
        assert_int_equal(log_manager_checkpointed_hw(m, "t", 0), 7);
        assert_int_equal(log_manager_checkpointed_hw(m, "t", 1), 3);
        assert_int_equal(log_manager_checkpointed_hw(m, "t", 2), 0);
        assert_int_equal(log_manager_checkpointed_hw(m, "none", 2), 0);
        /* a partition that is not told of keeps what it had (KAFKA-769) */
        assert_int_equal(log_manager_write_hw_checkpoint(m, &(struct log_hw){"t", 2, 4}, 1), 0);
        assert_int_equal(log_manager_close_clean(m), 0);
        m = open_manager(state, 2);
        assert_int_equal(log_manager_checkpointed_hw(m, "t", 0), 7);
        assert_int_equal(log_manager_checkpointed_hw(m, "t", 2), 4);
        /* at most the log's end (KAFKA-539) */
        assert_int_equal(partition_log_truncate_to(get(m, "t", 0), 5), 0);
        assert_int_equal(log_manager_close_clean(m), 0);
        m = open_manager(state, 2);
        assert_int_equal(log_manager_checkpointed_hw(m, "t", 0), 5);
        log_manager_free(m);
}

/* KAFKA-405, 509: named in the error; and any damage is refused or means what it says. */
static void a_malformed_checkpoint_stops_the_start(void **state)
{
        static const char *const files[] = {"replication-offset-checkpoint",
                                            "recovery-point-offset-checkpoint"};
        static const char *const bad[] = {"0\n",           "0\n2\nt 0 1\n",  "0\n1\nt 0\n",
                                          "0\n1\nt x 1\n", "0\n1\nt 0 -1\n", "0\n1\nt 0 1",
                                          "1\n0\n",        "0\n0\nt 0 1\n",  "0\n1\n 0 1\n"};
        char path[64];

        log_manager_free(open_manager(state, 1));
        for (size_t f = 0; f < ARRAY_SIZE(files); f++) {
                (void)snprintf(path, sizeof(path), "d0/%s", files[f]);
                for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
                        file_write(tmpdir_path(state, path), bad[i], strlen(bad[i]));
                        check_refused(state, 1, 1, NULL, -EBADMSG, files[f]);
                }
                assert_int_equal(unlink(tmpdir_path(state, path)), 0);
                log_manager_free(open_manager(state, 1));
        }
}

static void checkpoints_that_kafka_left_empty_are_accepted(void **state)
{
        struct log_manager *m = open_manager(state, 1);

        append_many(get(m, "t", 0), 5, (struct made){0}, 1);
        log_manager_free(m);
        file_write(tmpdir_path(state, "d0/cleaner-offset-checkpoint"), "", 0);
        file_write(tmpdir_path(state, "d0/replication-offset-checkpoint"), "", 0);
        file_write(tmpdir_path(state, "d0/recovery-point-offset-checkpoint"), "", 0);
        file_write(tmpdir_path(state, "d0/log-start-offset-checkpoint"), "", 0);
        m = open_manager(state, 1);
        assert_int_equal(partition_log_end_offset(get(m, "t", 0)), 5);
        log_manager_free(m);
}

static void a_deleted_log_is_gone_and_an_interrupted_deletion_is_finished(void **state)
{
        struct log_manager *m = open_manager(state, 1);
        struct partition_log *l;

        append_many(get(m, "t", 0), 5, (struct made){0}, 1);
        append_many(get(m, "t", 1), 5, (struct made){0}, 1);
        assert_int_equal(log_manager_delete(m, "t", 0), 0);
        assert_int_equal(log_manager_delete(m, "t", 0), -ENOENT);
        assert_int_equal(access(tmpdir_path(state, "d0/t-0"), F_OK), -1);
        assert_int_equal(count_files(tmpdir_path(state, "d0"), "-delete"), 1); /* only renamed */
        assert_int_equal(log_manager_write_recovery_points(m), 0);
        assert_int_equal(count_files(tmpdir_path(state, "d0"), "-delete"), 0);
        assert_int_equal(partition_log_end_offset(get(m, "t", 0)), 0); /* made anew */
        log_manager_free(m);

        assert_int_equal(
                rename(tmpdir_path(state, "d0/t-1"), tmpdir_path(state, "d0/t-1.0123456789abcdef-delete")),
                0);
        m = open_manager(state, 1);
        assert_int_equal(log_manager_get(m, "t", 1, false, &l), -ENOENT);
        assert_int_equal(log_manager_write_recovery_points(m), 0);
        assert_int_equal(count_files(tmpdir_path(state, "d0"), "-delete"), 0);
        log_manager_free(m);
}

static void a_deleted_log_stays_readable_for_who_holds_it(void **state)
{
        struct log_manager *m = open_manager(state, 1);
        struct partition_log *l = partition_log_ref(get(m, "t", 0));
        int64_t first, last;

        append_many(l, 5, (struct made){0}, 1);
        assert_int_equal(log_manager_delete(m, "t", 0), 0);
        read_range(l, 0, 5, 1 << 20, true, &first, &last);
        assert_int_equal(last, 4);
        assert_int_equal(append_made(l, &(struct made){0}, 1, NULL), -EIO);
        partition_log_unref(l);
        log_manager_free(m);
}

static void a_topics_id_stays_with_its_partitions(void **state)
{
        struct log_manager *m = open_manager(state, 1);
        struct uuid id, other, back;
        struct partition_log *l;
        cleanup_with(buf_donep) struct buf b = {0};

        assert_int_equal(uuid_random(&id), 0);
        assert_int_equal(uuid_random(&other), 0);
        assert_int_equal(log_manager_set_topic_id(m, "t", 0, &id), -ENOENT);
        l = get(m, "t", 0);
        assert_int_equal(log_manager_topic_id(m, "t", 0, &back), -ENOENT);
        assert_int_equal(log_manager_set_topic_id(m, "t", 0, &id), 0);
        assert_int_equal(access(tmpdir_path(state, "d0/t-0/partition.metadata"), F_OK), -1);
        append_many(l, 1, (struct made){0}, 1); /* it is the data's */
        log_manager_free(m);
        m = open_manager(state, 1);
        assert_int_equal(log_manager_topic_id(m, "t", 0, &back), 0);
        assert_true(uuid_equal(&id, &back));
        assert_int_equal(log_manager_set_topic_id(m, "t", 0, &id), 0);
        assert_int_equal(log_manager_set_topic_id(m, "t", 0, &other), -EEXIST);
        log_manager_free(m);

        file_read(tmpdir_path(state, "d0/t-0/partition.metadata"), &b);
        assert_memory_equal(buf_cstr(&b), "version: 0\ntopic_id: ", 21);
        slog_set_level(SLOG_ERROR);
        for (size_t i = 0; i < 33; i++) { /* cut short by a power loss: told again */
                file_write(tmpdir_path(state, "d0/t-0/partition.metadata"), b.data, i);
                m = open_manager(state, 1);
                assert_int_equal(log_manager_topic_id(m, "t", 0, &back), -ENOENT);
                log_manager_free(m);
        }
}

static void what_is_no_partition_is_left_alone(void **state)
{
        static const char *const others[] = {"d0/lost+found", "d0/t-x",  "d0/t-01", "d0/-1",
                                             "d0/t-",         "d0/t--1", "d0/t-+1", "d0/notes"};
        struct log_manager *m;

        log_manager_free(open_manager(state, 1));
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                assert_int_equal(mkdir(tmpdir_path(state, others[i]), 0755), 0);
        m = open_manager(state, 1);
        assert_int_equal(log_manager_close_clean(m), 0);
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                assert_int_equal(access(tmpdir_path(state, others[i]), F_OK), 0);
}

static void a_partition_in_two_directories_is_refused(void **state)
{
        struct log_manager *m = open_manager(state, 2);

        (void)get(m, "t", 0);
        log_manager_free(m);
        assert_int_equal(mkdir(tmpdir_path(state, "d1/t-0"), 0755), 0);
        check_refused(state, 2, 1, NULL, -EEXIST, "keep one");
}

static void a_log_that_cannot_be_read_is_named(void **state)
{
        struct log_manager *m = open_manager(state, 1);

        append_many(get(m, "t", 3), 5, (struct made){0}, 1);
        log_manager_free(m);
        assert_int_equal(unlink(last_file(tmpdir_path(state, "d0/t-3"), ".log")), 0);
        assert_int_equal(mkdir(tmpdir_path(state, "d0/t-3/00000000000000000000.log"), 0755), 0);
        check_refused(state, 1, 1, NULL, -EISDIR, "t-3");
}

/* KIP-112: what is in it is not known any more, all else goes on; sound again, it is back. */
static void a_directory_that_fails_at_the_start_is_left_out(void **state)
{
        struct log_manager *m = open_manager(state, 3);
        struct partition_log *l;

        for (int32_t p = 0; p < 6; p++)
                append_many(get(m, "t", p), 5, (struct made){0}, 1);
        assert_int_equal(log_manager_close_clean(m), 0);
        for (int how = 0; how < 2; how++) {
                const char *bad = tmpdir_path(state, how ? "d0/t-0" : "d1");
                const char *aside = tmpdir_path(state, "aside");
                int known = 0;

                assert_int_equal(rename(bad, aside), 0);
                if (how) { /* one of its logs cannot be read */
                        assert_int_equal(mkdir(bad, 0755), 0);
                        assert_int_equal(mkdir(tmpdir_path(state, "d0/t-0/00000000000000000000.log"), 0755),
                                         0);
                } else { /* it is no directory at all */
                        file_write(bad, "", 0);
                }
                m = open_manager(state, 3);
                assert_true(log_manager_lost_logs(m));
                assert_int_equal(log_manager_dir_failed(m, 0), how == 1);
                assert_int_equal(log_manager_dir_failed(m, 1), how == 0);
                for (int32_t p = 0; p < 6; p++)
                        known += log_manager_get(m, "t", p, false, &l) == 0;
                assert_int_equal(known, 4);
                append_many(get(m, "new", how), 1, (struct made){0}, 1);
                assert_null(strstr(partition_log_dir(get(m, "new", how)), how ? "/d0/" : "/d1/"));
                assert_int_equal(log_manager_write_recovery_points(m), 0);
                assert_int_equal(log_manager_write_hw_checkpoint(m, NULL, 0), 0);
                assert_int_equal(log_manager_close_clean(m), -EIO);
                if (how)
                        assert_int_equal(rmdir(tmpdir_path(state, "d0/t-0/00000000000000000000.log")), 0);
                assert_int_equal(remove(bad), 0);
                assert_int_equal(rename(aside, bad), 0);
        }
        m = open_manager(state, 3);
        assert_false(log_manager_lost_logs(m));
        for (int32_t p = 0; p < 6; p++)
                assert_int_equal(partition_log_end_offset(get(m, "t", p)), 5);
        log_manager_free(m);
}

/* A checkpoint is written every few seconds: by that it shows, also where nobody writes records. */
static void a_directory_that_fails_later_takes_its_logs_along(void **state)
{
        struct log_manager *m = open_manager(state, 2);
        struct log_hw hws[2] = {{.topic = "t", .partition = 0, .hw = 3},
                                {.topic = "t", .partition = 1, .hw = 4}};
        cleanup_with(buf_donep) struct buf text = {0};

        for (int32_t p = 0; p < 2; p++)
                append_many(get(m, "t", p), 5, (struct made){0}, 1);
        /* what stands in the way of its checkpoint is no disk that is full */
        assert_int_equal(mkdir(tmpdir_path(state, "d0/replication-offset-checkpoint.tmp"), 0755), 0);
        assert_int_equal(log_manager_write_hw_checkpoint(m, hws, 2), 0);
        assert_true(log_manager_dir_failed(m, 0) && !log_manager_dir_failed(m, 1));
        assert_false(log_manager_lost_logs(m));
        for (int32_t p = 0; p < 2; p++) {
                bool sound = strstr(partition_log_dir(get(m, "t", p)), "/d1/");

                assert_int_equal(partition_log_failed(get(m, "t", p)), !sound);
                assert_int_equal(append_made(get(m, "t", p), &(struct made){0}, 1, NULL), sound ? 0 : -EIO);
        }
        file_read(tmpdir_path(state, "d1/replication-offset-checkpoint"), &text);
        assert_non_null(strstr(buf_cstr(&text), "\nt "));
        assert_int_equal(log_manager_write_recovery_points(m), 0);
        assert_int_equal(log_manager_close_clean(m), -EIO);
        assert_int_equal(access(tmpdir_path(state, "d0/.kafka_cleanshutdown"), F_OK), -1);
        assert_int_equal(access(tmpdir_path(state, "d1/.kafka_cleanshutdown"), F_OK), 0);
}

/* More than are synced one by one. */
static void many_logs_close_clean_and_open_again(void **state)
{
        struct log_manager *m = open_manager(state, 1);

        for (int32_t p = 0; p < 100; p++)
                append_many(get(m, "t", p), 3, (struct made){.producer_id = 4}, 1);
        assert_int_equal(log_manager_close_clean(m), 0);
        m = open_manager(state, 1);
        for (int32_t p = 0; p < 100; p++) {
                struct log_append_info info;

                assert_int_equal(partition_log_recovery_point(get(m, "t", p)), 3);
                assert_int_equal(append_made(get(m, "t", p), &(struct made){.producer_id = 4, .sequence = 2},
                                             1, &info),
                                 0);
                assert_true(info.duplicate);
        }
        log_manager_free(m);
}

static void count_log(const char *topic, int32_t partition, struct partition_log *l, void *userdata)
{
        assert_string_equal(topic, "t");
        assert_int_equal(partition_log_end_offset(l), partition);
        *(int *)userdata += 1;
}

static void each_visits_every_log_once(void **state)
{
        struct log_manager *m = open_manager(state, 1);
        int n = 0;

        for (int32_t p = 0; p < 7; p++)
                append_many(get(m, "t", p), p, (struct made){0}, 1);
        log_manager_each(m, count_log, &n);
        assert_int_equal(n, 7);
        log_manager_free(m);
}

static int quiet_setup(void **state)
{
        slog_set_level(SLOG_WARNING);
        return tmpdir_setup(state);
}

static void a_crash_is_told_from_a_restored_snapshot(void **state)
{
        for (int64_t in_sync_epoch = 20; in_sync_epoch <= 25; in_sync_epoch += 5) {
                struct log_manager *m = open_manager(state, 1);

                (void)get(m, "t", 0);
                log_manager_add_broker_epoch(m, in_sync_epoch == 20 ? 20 : 22);
                log_manager_store_broker_epochs(m);
                log_manager_free(m);
                assert_int_equal(integrity_after_restart(state, in_sync_epoch + 1, in_sync_epoch),
                                 in_sync_epoch == 20 ? LOG_UNVERIFIED : LOG_DAMAGED);
        }
}

static void a_broker_knows_since_when_it_has_had_all_its_logs(void **state)
{
        static const struct {
                int n_dirs;
                const char *removed;
                bool is_complete;
        } runs[] = {{2, NULL, true},  {1, NULL, false}, {1, NULL, true},
                    {2, NULL, false}, {2, "d1", false}, {2, "d0/t-0", false}};
        struct log_manager *m = open_manager(state, 2);
        int64_t epoch = 10;

        log_manager_add_broker_epoch(m, epoch);
        append_many(get(m, "t", 0), 100, (struct made){0}, 1);
        assert_int_equal(log_manager_write_hw_checkpoint(m, &(struct log_hw){"t", 0, 100}, 1), 0);
        assert_int_equal(log_manager_close_clean(m), 0);
        for (size_t i = 0; i < ARRAY_SIZE(runs); i++) {
                char away[4096];

                (void)snprintf(away, sizeof(away), "%s%zu", tmpdir_path(state, "away"), i);
                if (runs[i].removed)
                        assert_int_equal(rename(tmpdir_path(state, runs[i].removed), away), 0);
                m = open_manager(state, runs[i].n_dirs);
                log_manager_add_broker_epoch(m, ++epoch);
                log_manager_store_broker_epochs(m);
                assert_int_equal(log_manager_is_complete_since(m, epoch - 1), runs[i].is_complete);
                assert_true(log_manager_is_complete_since(m, epoch));
                log_manager_free(m);
        }
}

static void a_run_of_apache_kafka_is_not_taken_for_a_restore(void **state)
{
        static const char marker[] = "{\"version\":0,\"brokerEpoch\":15}";

        run_with_one_log(state);
        file_write(tmpdir_path(state, "d0/.kafka_cleanshutdown"), marker, strlen(marker));
        assert_int_equal(integrity_after_restart(state, 20, 15), LOG_UNVERIFIED);
}

static void a_log_on_a_new_disk_never_passes_for_an_earlier_one(void **state)
{
        struct log_manager *m = open_manager(state, 1);

        log_manager_add_broker_epoch(m, 20);
        log_manager_store_broker_epochs(m);
        append_many(get(m, "t", 0), 10, (struct made){0}, 1);
        log_manager_free(m);
        m = open_manager(state, 1);
        log_manager_add_broker_epoch(m, 30);
        assert_true(log_manager_is_restored(m, "t", 0, 10));
        assert_false(log_manager_is_restored(m, "t", 0, 20));
        assert_int_equal(log_manager_integrity(m, "t", 0, 10), LOG_DAMAGED);
        log_manager_free(m);
}

static void a_log_that_is_copied_to_a_new_disk_after_a_start_is_not_taken_for_a_restore(void **state)
{
        struct log_manager *m;
        char away[4096];

        run_with_one_log(state);
        (void)snprintf(away, sizeof(away), "%s", tmpdir_path(state, "away"));
        assert_int_equal(rename(tmpdir_path(state, "d0/t-0"), away), 0);
        assert_int_equal(unlink(tmpdir_path(state, "d0/.stepdown_inventory")), 0);
        (void)integrity_after_restart(state, 20, 10);
        assert_int_equal(rename(away, tmpdir_path(state, "d0/t-0")), 0);
        m = open_manager(state, 1);
        log_manager_add_broker_epoch(m, 30);
        assert_false(log_manager_is_restored(m, "t", 0, 10));
        log_manager_free(m);
}

static void the_logs_of_an_unmounted_volume_are_recreated_in_its_place(void **state)
{
        struct log_manager *m;

        run_with_one_log(state);
        m = open_manager(state, 2);
        for (int32_t partition = 0; partition < 5; partition++) {
                log_manager_recreate(m, "t", partition);
                assert_non_null(
                        strstr(partition_log_dir(get(m, "t", partition)), partition == 0 ? "/d0/" : "/d1/"));
        }
        log_manager_free(m);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, quiet_setup, tmpdir_teardown)
                T(a_log_is_intact_across_clean_restarts_until_a_crash),
                T(a_log_without_its_oldest_segment_is_damaged),
                T(a_malformed_inventory_leaves_logs_unverified),
                T(logs_are_created_where_the_fewest_are_and_found_again),
                T(names_that_no_topic_has_are_refused),
                T(a_directory_in_use_is_refused),
                T(the_lock_conflicts_with_record_locks_and_flock),
                T(a_directory_that_is_named_twice_is_refused),
                T(a_directory_of_another_broker_or_cluster_is_refused_with_both_ids),
                T(the_clean_marker_is_there_after_a_clean_close_and_only_until_the_next_start),
                T(after_a_crash_logs_are_recovered_from_their_recovery_points),
                T(sealed_segments_are_flushed_before_the_recovery_points_are_written),
                T(what_retention_deleted_is_unlinked_with_the_recovery_points),
                T(high_watermarks_come_back_for_every_partition),
                T(a_malformed_checkpoint_stops_the_start),
                T(checkpoints_that_kafka_left_empty_are_accepted),
                T(a_deleted_log_is_gone_and_an_interrupted_deletion_is_finished),
                T(a_deleted_log_stays_readable_for_who_holds_it),
                T(a_topics_id_stays_with_its_partitions),
                T(what_is_no_partition_is_left_alone),
                T(a_partition_in_two_directories_is_refused),
                T(a_log_that_cannot_be_read_is_named),
                T(a_directory_that_fails_at_the_start_is_left_out),
                T(a_directory_that_fails_later_takes_its_logs_along),
                T(many_logs_close_clean_and_open_again),
                T(each_visits_every_log_once),
                T(a_crash_is_told_from_a_restored_snapshot),
                T(a_broker_knows_since_when_it_has_had_all_its_logs),
                T(a_run_of_apache_kafka_is_not_taken_for_a_restore),
                T(a_log_on_a_new_disk_never_passes_for_an_earlier_one),
                T(a_log_that_is_copied_to_a_new_disk_after_a_start_is_not_taken_for_a_restore),
                T(the_logs_of_an_unmounted_volume_are_recreated_in_its_place),
#undef T
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
