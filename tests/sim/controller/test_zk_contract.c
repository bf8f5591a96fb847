/* What the simulator assumes of ZooKeeper. The same tests run against its fake and against a real server. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdatomic.h>
#include <stdio.h>

#include "base/slog.h"
#include "zk_contract.h"

#define OPS_MAX 3

/* Static wherever a watch is armed, because that can fire when the session is closed. */
struct call {
        atomic_int n_results, n_notifications;
        int r, op_results[OPS_MAX];
        char data[64];
        struct zk_stat stat;
        size_t n_children;
};

static void on_result(const struct zk_result *res, void *userdata)
{
        struct call *c = userdata;

        c->r = res->r;
        c->stat = res->stat;
        c->n_children = res->n_children;
        (void)snprintf(c->data, sizeof(c->data), "%s", res->data ?: "");
        for (size_t i = 0; res->op_results && i < MIN(res->n_ops, (size_t)OPS_MAX); i++)
                c->op_results[i] = res->op_results[i];
        c->n_results++;
}

static void on_watch(const char *path, void *userdata)
{
        (void)path;
        ((struct call *)userdata)->n_notifications++;
}

static bool has_result(void *userdata)
{
        return ((struct call *)userdata)->n_results > 0;
}

static bool is_notified(void *userdata)
{
        return ((struct call *)userdata)->n_notifications > 0;
}

static int await(struct call *c, int submitted)
{
        assert_int_equal(submitted, 0);
        contract_wait(has_result, c);
        return c->r;
}

static int create(const struct session *s, const char *path, bool is_ephemeral)
{
        struct call c = {0};

        return await(&c, zk_create(s->z, s->loop, path, "first", is_ephemeral, false, on_result, &c));
}

static int set(const struct session *s, const char *path, int32_t version)
{
        struct call c = {0};

        return await(&c, zk_set(s->z, s->loop, path, "second", version, on_result, &c));
}

static int delete_node(const struct session *s, const char *path, int32_t version)
{
        struct call c = {0};

        return await(&c, zk_delete(s->z, s->loop, path, version, on_result, &c));
}

static int get(const struct session *s, const char *path, zk_watch_fn watch, struct call *c)
{
        return await(c, zk_get(s->z, s->loop, path, watch, on_result, c));
}

static int list(const struct session *s, const char *path, struct call *c)
{
        return await(c, zk_children(s->z, s->loop, path, NULL, on_result, c));
}

/* A notification precedes the result of any read that shows its change. */
static void await_notifications(void)
{
        assert_int_equal(get(&subject, "/absent", NULL, &(struct call){0}), -ENOENT);
}

static void a_write_needs_the_current_version_and_a_parent(void **state)
{
        struct call c = {0};

        (void)state;
        assert_int_equal(create(&subject, "/versions/child", false), -ENOENT);
        assert_int_equal(create(&subject, "/versions", false), 0);
        assert_int_equal(create(&witness, "/versions", false), -EEXIST);
        assert_int_equal(set(&witness, "/versions", 0), 0);
        assert_int_equal(set(&subject, "/versions", 0), -ESTALE);
        assert_int_equal(create(&subject, "/versions/child", false), 0);
        assert_int_equal(get(&subject, "/versions", NULL, &c), 0);
        assert_string_equal(c.data, "second");
        assert_true(c.stat.version == 1 && c.stat.cversion == 1 && c.stat.num_children == 1);
        assert_true(c.stat.mzxid > c.stat.czxid && c.stat.ephemeral_owner == 0);
        assert_int_equal(delete_node(&subject, "/versions", -1), -ENOTEMPTY);
        assert_int_equal(delete_node(&subject, "/versions/child", 1), -ESTALE);
        assert_int_equal(delete_node(&subject, "/versions/child", 0), 0);
}

static void a_listing_has_the_zxid_of_the_last_change_to_its_children(void **state)
{
        struct call child = {0}, before = {0}, after = {0};

        (void)state;
        assert_int_equal(create(&subject, "/listed", false), 0);
        assert_int_equal(create(&subject, "/listed/child", false), 0);
        assert_int_equal(set(&subject, "/listed/child", 0), 0);
        assert_int_equal(get(&subject, "/listed/child", NULL, &child), 0);
        assert_int_equal(list(&subject, "/listed", &before), 0);
        assert_int_equal(before.stat.pzxid, child.stat.czxid);
        assert_int_equal(delete_node(&subject, "/listed/child", -1), 0);
        assert_int_equal(list(&subject, "/listed", &after), 0);
        assert_true(after.stat.pzxid > child.stat.mzxid);
}

static void a_multi_applies_all_of_its_operations_or_none(void **state)
{
        struct zk_op ops[OPS_MAX] = {{ZK_OP_CREATE, "/multi/child", NULL, -1},
                                     {ZK_OP_CHECK, "/multi", NULL, 7},
                                     {ZK_OP_SET, "/multi", "second", 0}};
        struct call failed = {0}, applied = {0};

        (void)state;
        assert_int_equal(create(&subject, "/multi", false), 0);
        assert_int_equal(await(&failed, zk_multi(subject.z, subject.loop, ops, OPS_MAX, on_result, &failed)),
                         -ESTALE);
        assert_int_equal(failed.op_results[1], -ESTALE);
        assert_int_equal(failed.op_results[2], -ECANCELED);
        assert_int_equal(get(&witness, "/multi/child", NULL, &(struct call){0}), -ENOENT);
        ops[1].version = 0;
        assert_int_equal(
                await(&applied, zk_multi(subject.z, subject.loop, ops, OPS_MAX, on_result, &applied)), 0);
        assert_int_equal(applied.stat.version, 1);
        assert_int_equal(get(&witness, "/multi/child", NULL, &(struct call){0}), 0);
}

static void a_watch_fires_once_and_only_for_its_kind_of_change(void **state)
{
        static struct call missing, exists, data, children;

        (void)state;
        assert_int_equal(get(&subject, "/watched", on_watch, &missing), -ENOENT);
        assert_int_equal(
                await(&exists, zk_exists(subject.z, subject.loop, "/watched", on_watch, on_result, &exists)),
                -ENOENT);
        assert_int_equal(create(&witness, "/watched", false), 0);
        assert_int_equal(get(&subject, "/watched", on_watch, &data), 0);
        assert_true(exists.n_notifications == 1 && missing.n_notifications == 0);
        assert_int_equal(await(&children, zk_children(subject.z, subject.loop, "/watched", on_watch,
                                                      on_result, &children)),
                         0);
        assert_int_equal(set(&witness, "/watched", -1), 0);
        assert_int_equal(set(&witness, "/watched", -1), 0);
        await_notifications();
        assert_true(data.n_notifications == 1 && children.n_notifications == 0);
        assert_int_equal(create(&witness, "/watched/child", false), 0);
        await_notifications();
        assert_true(exists.n_notifications == 1 && data.n_notifications == 1 &&
                    children.n_notifications == 1);
}

static void a_lost_response_leaves_the_write_applied_and_earlier_watches_armed(void **state)
{
        static struct call earlier, read, write;

        (void)state;
        assert_int_equal(create(&subject, "/lost", false), 0);
        assert_int_equal(get(&subject, "/lost", on_watch, &earlier), 0);
        contract_hold_responses();
        assert_int_equal(
                zk_create(subject.z, subject.loop, "/lost/child", NULL, true, false, on_result, &write), 0);
        assert_int_equal(zk_get(subject.z, subject.loop, "/lost", on_watch, on_result, &read), 0);
        for (int tries = 0; get(&witness, "/lost/child", NULL, &(struct call){0}) != 0; tries++)
                assert_true(tries < 1000000);
        contract_reconnect();
        assert_int_equal(await(&write, 0), -ECONNRESET);
        (void)await(&read, 0);
        assert_int_equal(set(&witness, "/lost", -1), 0);
        await_notifications();
        assert_int_equal(earlier.n_notifications, 1);
        assert_int_equal(read.n_notifications, read.r == 0 ? 1 : 0);
        assert_int_equal(get(&witness, "/lost/child", NULL, &(struct call){0}), 0);
}

static void expiry_deletes_the_ephemerals_and_fires_the_watches_of_both_sides(void **state)
{
        static struct call own, foreign;

        (void)state;
        assert_int_equal(create(&subject, "/ephemeral", true), 0);
        assert_int_equal(create(&subject, "/persistent", false), 0);
        assert_int_equal(get(&subject, "/persistent", on_watch, &own), 0);
        assert_int_equal(get(&witness, "/ephemeral", on_watch, &foreign), 0);
        assert_int_equal(foreign.stat.ephemeral_owner, zk_session_id(subject.z));
        contract_expire();
        contract_wait(is_notified, &foreign);
        assert_int_equal(get(&witness, "/ephemeral", NULL, &(struct call){0}), -ENOENT);
        contract_wait(is_notified, &own);
        assert_int_equal(set(&subject, "/persistent", -1), -EOWNERDEAD);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, contract_connect, contract_disconnect)

int main(int argc, char **argv)
{
        const struct CMUnitTest tests[] = {
                TEST(a_write_needs_the_current_version_and_a_parent),
                TEST(a_listing_has_the_zxid_of_the_last_change_to_its_children),
                TEST(a_multi_applies_all_of_its_operations_or_none),
                TEST(a_watch_fires_once_and_only_for_its_kind_of_change),
                TEST(a_lost_response_leaves_the_write_applied_and_earlier_watches_armed),
                TEST(expiry_deletes_the_ephemerals_and_fires_the_watches_of_both_sides),
        };

        slog_set_level(SLOG_ERROR);
        contract_use_helper(argc > 1 ? argv[1] : NULL);
        return cmocka_run_group_tests(tests, contract_start_server, contract_stop_server);
}
