/* Random histories of two brokers: leaders change, also uncleanly, records are deleted, old segments go,
 * processes are killed and come back, disks are full for a while. Whatever has happened, who follows ends
 * with its leader's log. STEPDOWN_SEED, STEPDOWN_RUNS: others, more. Linked with --wrap=pwrite64, write and
 * rename. */
#include "replica_pair.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/parse.h"
#include "replica/replica_internal.h"
#include "wire/record_batch.h"

#define PARTITIONS 4
#define EVENTS     120

struct history {
        struct pair *t;
        unsigned seed, random;
        int32_t epochs[PARTITIONS], leaders[PARTITIONS];
};

/* --- disks that are full: there is room for something now and then --- */

static atomic_bool full;
static atomic_uint refusals;

static bool has_no_room(void)
{
        errno = ENOSPC;
        return atomic_load(&full) && atomic_fetch_add(&refusals, 1) % 5 > 0;
}

ssize_t __real_pwrite64(int fd, const void *p, size_t n, off_t at);
ssize_t __wrap_pwrite64(int fd, const void *p, size_t n, off_t at);
ssize_t __real_write(int fd, const void *p, size_t n);
ssize_t __wrap_write(int fd, const void *p, size_t n);
int __real_rename(const char *from, const char *to);
int __wrap_rename(const char *from, const char *to);

#define BLOCK 4096 /* room is given out by it */

ssize_t __wrap_pwrite64(int fd, const void *p, size_t n, off_t at)
{
        struct stat st;
        off_t room;

        if (!has_no_room() || fstat(fd, &st) < 0)
                return __real_pwrite64(fd, p, n, at);
        room = (st.st_size + BLOCK - 1) / BLOCK * BLOCK - at;
        errno = ENOSPC;
        return room > 0 ? __real_pwrite64(fd, p, MIN(n, (size_t)room), at) : -1;
}

ssize_t __wrap_write(int fd, const void *p, size_t n)
{
        struct stat st;

        return fd > 2 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && has_no_room() ? -1
                                                                                     : __real_write(fd, p, n);
}

int __wrap_rename(const char *from, const char *to)
{
        return has_no_room() ? -1 : __real_rename(from, to);
}

/* --- what happens --- */

static unsigned any(struct history *h, unsigned below)
{
        return (unsigned)rand_r(&h->random) % below;
}

static struct node *leader_of(struct history *h, int32_t p)
{
        return &h->t->peers[h->leaders[p] - 1].node;
}

static void write_some(struct history *h, int32_t p, unsigned n, int16_t acks)
{
        while (n-- > 0) {
                struct outcome o;
                int16_t error;

                outcome_init(&o);
                produce_to(leader_of(h, p), TOPIC, p, atomic_load(&full) ? 1 : acks, DEADLINE_MS,
                           &(struct batch){.n_records = 1 + (int32_t)any(h, 4)}, &o);
                outcome_await(&o);
                error = produced(&o)->error_code;
                assert_true(error == KAFKA_NONE || (atomic_load(&full) && error == KAFKA_STORAGE_ERROR));
                outcome_done(&o);
        }
}

/* Records are of the year 1970: their time is always over. */
static void ask_for_small_segments(struct node *n, bool retain)
{
        struct log_config log = n->options.log_defaults;

        log.segment_bytes = 500;
        log.retention_bytes = 3000;
        log.cleanup = retain ? CLEANUP_DELETE : 0;
        log.index_interval_bytes = 100;
        assert_int_equal(replica_manager_set_topic_config(
                                 n->rm, TOPIC,
                                 &(struct replica_topic_config){.replication.unclean = true, .log = &log}),
                         0);
}

static void start(struct peer *p)
{
        node_start(&p->node);
        ask_for_small_segments(&p->node, true);
        open_server(p);
}

/* Killed: the high watermarks are those of a while ago, and nothing is closed. */
static void kill_and_start(struct peer *p)
{
        char hw[300], before[310];

        (void)snprintf(hw, sizeof(hw), "%s/replication-offset-checkpoint", p->node.dir);
        (void)snprintf(before, sizeof(before), "%s.before", hw);
        (void)!link(hw, before); /* there may be none yet */
        replica_manager_shutdown(p->node.rm);
        close_server(p);
        node_crash(&p->node);
        if (rename(before, hw) < 0)
                (void)unlink(hw);
        start(p);
}

static void delete_records(struct history *h, int32_t index)
{
        struct replica_manager *m = leader_of(h, index)->rm;
        struct partition *p = replica_find(m, wire_str(TOPIC), index);
        uint32_t term;
        int64_t hw = partition_high_watermark(p), offset;

        assert_int_equal(partition_delete_records(p, any(h, 3) ? (int64_t)any(h, (unsigned)hw + 1) : -1,
                                                  &term, &offset),
                         KAFKA_NONE);
        replica_check_waiting(p);
        (void)partition_unref(p);
}

static void lead_anew(struct history *h, int32_t p, int32_t leader)
{
        assign(h->t, p, h->leaders[p] = leader, ++h->epochs[p]);
}

/* Its follower is gone, and not in sync: what is written is committed, and may be deleted. Then the follower
 * is back, as the next leader, perhaps: an unclean election. */
static void go_on_alone(struct history *h, int32_t p)
{
        int32_t leader = h->leaders[p];
        struct lai alone = order(h->t, p, leader, ++h->epochs[p]);

        alone.isr = &leader;
        alone.n_isr = 1;
        assert_int_equal(stop_replica(&h->t->peers[2 - leader].node, p, h->epochs[p], false), KAFKA_NONE);
        assert_int_equal(lai(leader_of(h, p), &alone), KAFKA_NONE);
        write_some(h, p, any(h, 40), -1);
        if (any(h, 2))
                delete_records(h, p);
        lead_anew(h, p, any(h, 2) ? leader : 3 - leader);
}

/* Reassigned away, and back. */
static void make_anew(struct history *h, int32_t p)
{
        struct node *follower = &h->t->peers[2 - h->leaders[p]].node;

        int16_t error;

        h->epochs[p]++;
        while ((error = stop_replica(follower, p, h->epochs[p], true)) != KAFKA_NONE)
                assert_true(atomic_load(&full) && error == KAFKA_STORAGE_ERROR);
        lead_anew(h, p, h->leaders[p]);
}

static void happen(struct history *h)
{
        int32_t p = (int32_t)any(h, PARTITIONS), leader = h->leaders[p];
        int victim = (int)any(h, 2);

        switch (any(h, 24)) {
        case 0: /* the leader has what nobody else has, and is not elected */
                assert_int_equal(stop_replica(&h->t->peers[2 - leader].node, p, h->epochs[p], false),
                                 KAFKA_NONE);
                write_some(h, p, any(h, 5), 1);
                lead_anew(h, p, 3 - leader);
                break;
        case 1:
                lead_anew(h, p, 3 - leader);
                break;
        case 2:
                lead_anew(h, p, leader);
                break;
        case 3:
                if (any(h, 2) > 0)
                        break;
                atomic_store(&full, false);
                if (any(h, 2))
                        kill_and_start(&h->t->peers[victim]);
                else {
                        peer_stop(&h->t->peers[victim]);
                        start(&h->t->peers[victim]);
                }
                for (p = 0; p < PARTITIONS; p++)
                        lead_anew(h, p, any(h, 3) ? h->leaders[p] : 2 - victim);
                break;
        case 4:
        case 5:
                delete_records(h, p);
                break;
        case 6:
                go_on_alone(h, p);
                break;
        case 8:
                if (any(h, 4) == 0)
                        make_anew(h, p);
                break;
        case 7:
                atomic_store(&full, any(h, 3) == 0);
                break;
        default:
                write_some(h, p, 1, any(h, 8) ? 1 : -1);
        }
}

static void read_from(struct node *n, int32_t p, int64_t from, int64_t end, struct buf *ret)
{
        struct partition_log *l;
        size_t got = 1;

        buf_init(ret, 0);
        assert_int_equal(log_manager_get(n->logs, TOPIC, p, false, &l), 0);
        while (from < end && got > 0) {
                struct record_batch_iter it;
                struct record_batch b;
                size_t at = ret->len;

                assert_int_equal(partition_log_read(l, from, end, 1 << 20, true, ret, &got), 0);
                it = record_batch_iter(ret->data + at, got);
                while (record_batch_iter_next(&it, &b) > 0)
                        from = record_batch_last_offset(&b) + 1;
        }
        assert_int_equal(from, MAX(from, end));
}

static void check_same(struct history *h, int32_t p)
{
        struct node *leader = leader_of(h, p), *follower = &h->t->peers[2 - h->leaders[p]].node;
        cleanup_with(buf_donep) struct buf x = {0}, y = {0};
        struct replica_info a, b;
        int64_t from;

        write_one(leader, p, -1, KAFKA_NONE);
        info(leader, p, &a);
        await_end(follower, p, a.end_offset, a.end_offset);
        info(follower, p, &b);
        info(leader, p, &a);
        from = MAX(a.start_offset, b.start_offset);
        read_from(leader, p, from, a.end_offset, &x);
        read_from(follower, p, from, a.end_offset, &y);
        assert_int_equal(x.len, y.len);
        assert_memory_equal(x.data, y.data, x.len);
}

static void run(struct pair *t, unsigned seed)
{
        struct history h = {.t = t, .seed = seed, .random = seed};

        for (int32_t p = 0; p < PARTITIONS; p++)
                lead_anew(&h, p, 1 + p % 2);
        for (int i = 0; i < EVENTS; i++)
                happen(&h);
        atomic_store(&full, false);
        for (int i = 0; i < 2; i++)
                ask_for_small_segments(&t->peers[i].node, false); /* nothing goes while it is read */
        for (int32_t p = 0; p < PARTITIONS; p++)
                check_same(&h, p);
}

static unsigned setting(const char *name, int32_t value)
{
        if (getenv(name))
                assert_int_equal(parse_int32(getenv(name), 1, INT32_MAX, &value), 0);
        return (unsigned)value;
}

static void who_follows_ends_with_its_leaders_log(void **state)
{
        unsigned first = setting("STEPDOWN_SEED", 1), n = setting("STEPDOWN_RUNS", 3);

        (void)pair_teardown(state);
        for (unsigned seed = first; seed < first + n; seed++) {
                struct pair *t;

                assert_int_equal(pair_setup(state), 0);
                t = *state;
                for (int i = 0; i < 2; i++) {
                        struct peer *p = &t->peers[i];

                        peer_stop(p);
                        p->node.options.min_insync_replicas = 1;
                        p->node.options.log_retention_check_interval_ms = 3;
                        p->node.options.replica_high_watermark_checkpoint_interval_ms = 5;
                        p->node.options.log_flush_offset_checkpoint_interval_ms = 7;
                        start(p);
                }
                print_message("seed %u\n", seed);
                run(t, seed);
                if (seed + 1 < first + n)
                        (void)pair_teardown(state);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(who_follows_ends_with_its_leaders_log, pair_setup,
                                                pair_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
