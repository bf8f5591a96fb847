/* The mirror with its consumers, against a fake ZooKeeper that can change between any two reads. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "backup/backup_store.h"
#include "base/slog.h"
#include "config/layered.h"
#include "fake_zookeeper.h"
#include "mirror/subscription.h"
#include "security/acl_znodes.h"

#define ASSIGNMENT      "/brokers/topics/t"
#define SETTINGS        "/config/topics/t"
#define CONFIG(entries) "{\"version\":1,\"config\":{" entries "}}"
#define N_STEPS         60

static const char *const paths[N_LAYERS] = {"/config/brokers/<default>", "/config/brokers/1", SETTINGS};

/* Each write of a layer has a new serial number. 0: the layer has never been written. */
struct combination {
        int serials[N_LAYERS];
};

static struct fixture {
        struct loop *loop;
        struct mirror *mirror;
        struct subscription *subscription;
        struct api_topic topic;
        struct broker_dynamic dynamic;
        struct replication_settings defaults, replication;
        struct combination in_force, applied, history[20 * N_STEPS];
        size_t n_history;
        unsigned seed, random;
        int serial, n_ready, n_deletions;
        bool deletes;
        bool was_read[N_LAYERS]; /* a znode that comes and goes between two reads leaves no trace */
} f;

static int serial_of(const struct layer_view *layer)
{
        return (int)strtol(znode_config_get(&layer->config, "min.insync.replicas") ?: "0", NULL, 10);
}

static bool on_defaults(const struct settings_view *v, void *userdata)
{
        (void)userdata;
        layered_defaults(v, 1, &f.dynamic);
        f.defaults = replication_defaults((struct replication_settings){.min_isr = 1, .unclean = true}, v);
        for (int i = 0; i < LAYER_TOPIC; i++)
                f.applied.serials[i] = serial_of(&v->layers[i]);
        return true;
}

static void on_topic(const char *topic, const struct layer_view *own, void *userdata)
{
        bool was_in_force = false;

        (void)userdata;
        f.deletes = !layered_topic(topic, own, &(struct topic_config){0}) && !f.dynamic.retention_unknown;
        f.replication = replication_overlay(f.defaults, own);
        f.applied.serials[LAYER_TOPIC] = serial_of(own);
        for (int i = 0; i < N_LAYERS; i++)
                f.was_read[i] |= f.applied.serials[i] > 0;
        for (size_t i = 0; i < f.n_history; i++)
                was_in_force |= memcmp(&f.history[i], &f.applied, sizeof(f.applied)) == 0;
        if (f.deletes && !was_in_force)
                fail_msg("seed %u: deleting under %d, %d, %d", f.seed, f.applied.serials[0],
                         f.applied.serials[1], f.applied.serials[2]);
        f.n_deletions += f.deletes;
}

static void on_ready(void *userdata)
{
        (void)userdata;
        f.n_ready++;
}

static void write_layer(int layer)
{
        char text[100];

        f.in_force.serials[layer] = ++f.serial;
        assert_true(f.n_history < ARRAY_SIZE(f.history));
        f.history[f.n_history++] = f.in_force;
        (void)snprintf(text, sizeof(text), CONFIG("\"min.insync.replicas\":\"%d\""), f.serial);
        fake_put(paths[layer], text);
}

static void start(json_t *recalled)
{
        slog_set_default_level(SLOG_ERROR);
        fake_reset();
        f = (struct fixture){.topic.name = "t", .n_history = 1};
        fake_put(ASSIGNMENT, "{}");
        fake_put(ZNODE_CONFIG_CHANGES, "");
        assert_int_equal(loop_new("test", &f.loop), 0);
        assert_int_equal(mirror_new(NULL, 1, recalled, &f.mirror), 0);
        assert_int_equal(
                subscription_new(f.mirror, f.loop,
                                 &(struct subscription_ops){.on_defaults = on_defaults, .on_topic = on_topic},
                                 &f.subscription),
                0);
}

static void finish(void)
{
        mirror_stop(f.mirror);
        (void)loop_free(f.loop);
        (void)subscription_free(f.subscription);
        (void)mirror_free(f.mirror);
}

static void run_mirror(void)
{
        mirror_wake(f.mirror);
        fake_run(fake.thread_loop);
}

static void settle(void)
{
        for (int i = 0; i < 4; i++) {
                run_mirror();
                fake_run(f.loop);
        }
}

static void host(void)
{
        subscription_add(f.subscription, &f.topic, 1, on_ready, NULL);
        settle();
}

static int sync_all(bool marks_missing)
{
        return mirror_sync(f.mirror,
                           &(struct mirror_sync){.scopes = MIRROR_ALL, .marks_missing = marks_missing});
}

static void change(const char *path, const char *text)
{
        fake_put(path, text);
        fake_notify(path, false);
        settle();
}

/* --- the property --- */

static int draw(int n)
{
        return rand_r(&f.random) % n;
}

static void disturb(void)
{
        int layer = draw(N_LAYERS), kind = draw(16);

        if (kind < 8)
                write_layer(layer);
        if (kind < 6)
                fake_notify(paths[layer], kind >= 4);
        else if (kind == 8 && f.was_read[layer])
                fake_erase(paths[layer]);
        else if (kind == 9)
                fake_erase(draw(2) ? ZNODE_CONFIG_CHANGES : ASSIGNMENT);
        else if (kind == 10)
                fake_put(draw(2) ? ZNODE_CONFIG_CHANGES : ASSIGNMENT, "{}");
        else if (kind == 11)
                fake_expire_session();
        else if (kind == 12)
                fake_deny(draw(2) ? ZNODE_CONFIG_CHANGES : ZNODE_CONFIG_TOPICS, draw(3) == 0);
        else if (kind > 12)
                fake_deny(paths[layer], draw(4) == 0);
}

static int disturb_read(const char *path)
{
        (void)path;
        while (draw(6) == 0)
                disturb();
        return draw(60) == 0 ? -EHOSTUNREACH : 0;
}

static void create_again(void)
{
        subscription_remove(f.subscription, "t");
        f.topic.id.bytes[0]++;
        f.n_history = 0;
        f.was_read[LAYER_TOPIC] = false;
        write_layer(LAYER_TOPIC);
        fake_put(ASSIGNMENT, "{}");
}

static void take_step(void)
{
        int kind = draw(20);

        if (kind == 0)
                create_again();
        if (kind < 3)
                subscription_add(f.subscription, &f.topic, 1, NULL, NULL);
        else if (kind < 6)
                (void)sync_all(kind == 3);
        else if (kind < 10)
                disturb();
        else if (kind < 15)
                run_mirror();
        else
                fake_run(f.loop);
}

static void no_record_is_deleted_under_settings_that_were_never_in_force(void **state)
{
        int n_deletions = 0;

        (void)state;
        for (unsigned seed = 1; seed <= 1000; seed++) {
                start(NULL);
                f.seed = f.random = seed;
                host();
                fake.before_read = disturb_read;
                for (int i = 0; i < N_STEPS; i++)
                        take_step();
                n_deletions += f.n_deletions - 1;

                /* Once everything is repaired, the latest settings apply. */
                fake.before_read = NULL;
                fake_put(ASSIGNMENT, "{}");
                fake_deny(ZNODE_CONFIG_CHANGES, false);
                fake_deny(ZNODE_CONFIG_TOPICS, false);
                for (int layer = 0; layer < N_LAYERS; layer++) {
                        fake_deny(paths[layer], false);
                        write_layer(layer);
                        fake_notify(paths[layer], false);
                }
                assert_int_equal(sync_all(true), 0);
                settle();
                if (!f.deletes || memcmp(&f.applied, &f.in_force, sizeof(f.applied)) != 0)
                        fail_msg("seed %u: the repaired settings do not apply", seed);
                finish();
        }
        assert_true(n_deletions > 1000);
}

/* --- single cases --- */

static int fail_read(const char *path)
{
        (void)path;
        return -EHOSTUNREACH;
}

static void a_read_that_was_lost_is_tried_again_and_waited_for(void **state)
{
        (void)state;
        start(NULL);
        write_layer(LAYER_TOPIC);
        fake.before_read = fail_read;
        host();
        assert_int_equal(f.n_ready, 0);
        fake.before_read = NULL;
        settle();
        assert_int_equal(f.n_ready, 1);
        assert_true(f.replication.sets_min_isr);
        fake.n_reads = 0;
        host();
        assert_int_equal(f.n_ready, 2);
        assert_int_equal(fake.n_reads, 0);
        finish();
}

static void a_stop_ends_the_wait_for_settings(void **state)
{
        (void)state;
        start(NULL);
        fake.before_read = fail_read;
        host();
        finish();
        assert_int_equal(f.n_ready, 1);
        assert_false(f.deletes);
}

static void only_a_quorum_proves_that_a_topic_has_no_settings(void **state)
{
        (void)state;
        start(NULL);
        host();
        assert_true(f.deletes);
        create_again();
        fake.unreplicated = SETTINGS;
        host();
        assert_true(f.replication.sets_min_isr);
        finish();
}

static void settings_that_only_the_backup_remembers_are_unknown_and_get_marked(void **state)
{
        (void)state;
        for (int layer = 0; layer < N_LAYERS; layer++) {
                const char *last = CONFIG("\"min.insync.replicas\":\"7\"");
                json_auto_t *backup = json_pack("{s:s}", paths[layer], last);

                start(backup);
                host();
                assert_false(f.deletes || f.replication.unclean);
                assert_true(f.replication.min_isr_unknown);
                assert_int_equal(f.replication.min_isr, 7);
                assert_int_equal(sync_all(true), 0); /* although its folder is missing too */
                assert_null(fake_data(ZNODE_CONFIG_CHANGE_PREFIX "0000000000"));
                assert_string_equal(fake_data(paths[layer]) + strlen(MIRROR_MISSING_PREFIX), last);
                settle();
                assert_false(f.deletes);
                finish();
        }
}

static void the_settings_of_an_offline_broker_get_marked(void **state)
{
        (void)state;
        start(NULL);
        host();
        fake_put("/config/brokers/2", CONFIG("\"log.retention.ms\":\"-1\""));
        assert_int_equal(sync_all(true), 0);
        fake_erase("/config/brokers/2");
        assert_int_equal(sync_all(true), 0);
        assert_non_null(fake_data("/config/brokers/2"));
        settle();
        assert_true(f.deletes);
        finish();
}

static void a_deleted_topic_and_deleted_throttles_are_not_missing(void **state)
{
        (void)state;
        start(NULL);
        write_layer(LAYER_TOPIC);
        fake_put(paths[LAYER_BROKER], CONFIG("\"leader.replication.throttled.rate\":\"7\""));
        host();
        fake_erase(paths[LAYER_BROKER]);
        fake_erase(SETTINGS);
        fake_erase(ASSIGNMENT);
        assert_int_equal(sync_all(true), 0);
        settle();
        assert_null(fake_data(SETTINGS));
        assert_null(fake_data(paths[LAYER_BROKER]));
        assert_false(f.dynamic.retention_unknown);
        assert_false(f.deletes);
        finish();
}

static void an_invalid_value_is_unknown_only_where_it_matters(void **state)
{
        static const char *const keeping[] = {"",
                                              "{",
                                              "{\"retention.ms\":\"-1\"}",
                                              CONFIG("\"retention.ms\":\"forever\""),
                                              CONFIG("\"cleanup.policy\":\"compacted\""),
                                              CONFIG("\"min.compaction.lag.ms\":\"1d\""),
                                              CONFIG("\"delete.retention.ms\":\"1d\"")};

        (void)state;
        start(NULL);
        host();
        for (size_t i = 0; i < ARRAY_SIZE(keeping); i++) {
                change(SETTINGS, keeping[i]);
                assert_false(f.deletes);
                change(SETTINGS, CONFIG("\"segment.ms\":\"soon\""));
                assert_true(f.deletes);
        }
        change(SETTINGS, CONFIG("\"min.insync.replicas\":\"two\""));
        assert_true(f.replication.min_isr_unknown);
        f.history[0].serials[LAYER_TOPIC] = INT32_MAX;
        change(SETTINGS, CONFIG("\"min.insync.replicas\":\"2147483647\""));
        assert_false(f.replication.min_isr_unknown);
        finish();
}

static int host_in_the_rebuild(const char *path)
{
        static int n_others;

        if (!strstr(path, "/other"))
                return 0;
        if (++n_others == 1) {
                write_layer(LAYER_TOPIC);
                subscription_add(f.subscription, &f.topic, 1, on_ready, NULL);
        } else if (n_others == ZK_READ_BATCH * 3 / 2) {
                fake_run(f.loop);
                assert_int_equal(f.n_ready, 1);
        }
        return 0;
}

static void a_new_topic_overtakes_a_rebuild_and_a_change_causes_none(void **state)
{
        char path[64];

        (void)state;
        start(NULL);
        for (int i = 0; i < 3 * ZK_READ_BATCH; i++) {
                (void)snprintf(path, sizeof(path), "/config/topics/other%d", i);
                fake_put(path, CONFIG(""));
        }
        assert_int_equal(sync_all(false), 0);
        fake.before_read = host_in_the_rebuild;
        fake_notify(path, true);
        run_mirror();
        assert_int_equal(f.n_ready, 1);
        fake.n_reads = 0;
        change(path, CONFIG(""));
        assert_in_range(fake.n_reads, 1, 10);
        finish();
}

struct copy {
        json_t *znodes;
        struct content_index index;
        uint64_t clock;
};

static void copy_done(struct copy *copy)
{
        json_decref(copy->znodes);
        content_index_done(&copy->index);
}

/* Returns the number of changes, and checks them against a comparison of everything. */
static size_t update_copy(struct copy *copy)
{
        const struct mirror_core *c = mirror_lock(f.mirror);
        json_auto_t *changes = json_object(), *all = json_object();

        if (!copy->znodes)
                assert_int_equal(content_index_build(&copy->index, copy->znodes = json_object()), 0);
        assert_int_equal(backup_read_changes(c, copy->clock, copy->znodes, &copy->index, changes), 0);
        assert_int_equal(backup_read_changes(c, 0, copy->znodes, &copy->index, all), 0);
        copy->clock = c->clock;
        mirror_unlock(f.mirror);
        assert_true(json_equal(changes, all));
        assert_int_equal(content_apply(&copy->index, copy->znodes, changes), 0);
        return json_object_size(changes);
}

static void a_backup_gets_every_change_however_many_there_are(void **)
{
        cleanup_with(copy_done) struct copy copy = {0};
        static const size_t counts[] = {1, 40, MIRROR_JOURNAL + 1};
        char path[64];

        start(NULL);
        assert_int_equal(sync_all(false), 0);
        (void)update_copy(&copy);
        for (size_t step = 0; step < 2 * ARRAY_SIZE(counts); step++) {
                for (size_t i = 0; i < counts[step / 2]; i++) {
                        (void)snprintf(path, sizeof(path), "/kafka-acl/Topic/%zu", i);
                        if (step % 2)
                                fake_erase(path);
                        else
                                fake_put(path, "{}");
                }
                assert_int_equal(sync_all(false), 0);
                assert_int_equal(update_copy(&copy), counts[step / 2]);
        }
        finish();
}

static void a_denied_folder_is_not_empty_for_the_acls_or_the_backup(void **state)
{
        static const char *const denied[] = {"/kafka-acl/Topic/t", "/kafka-acl/Topic", "/kafka-acl"};
        cleanup_with(copy_done) struct copy copy = {0};
        size_t n_others;

        (void)state;
        start(NULL);
        assert_int_equal(sync_all(false), 0);
        (void)update_copy(&copy);
        n_others = json_object_size(copy.znodes);
        fake_put(denied[0], "{\"version\":1,\"acls\":[]}");
        for (size_t i = 0; i < ARRAY_SIZE(denied); i++) {
                cleanup_with(acl_set_done) struct acl_set acls = {0};
                const struct mirror_core *c;

                fake_deny(denied[i], true);
                assert_int_equal(sync_all(false), 0);
                c = mirror_lock(f.mirror);
                assert_int_equal(acls_update(c, 0, &acls), -EPERM);
                mirror_unlock(f.mirror);
                (void)update_copy(&copy);
                assert_true(json_is_null(json_object_get(copy.znodes, denied[i])));
                assert_int_equal(json_object_size(copy.znodes), n_others + 1);
                fake_deny(denied[i], false);
        }
        finish();
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(no_record_is_deleted_under_settings_that_were_never_in_force),
                cmocka_unit_test(a_read_that_was_lost_is_tried_again_and_waited_for),
                cmocka_unit_test(a_stop_ends_the_wait_for_settings),
                cmocka_unit_test(only_a_quorum_proves_that_a_topic_has_no_settings),
                cmocka_unit_test(settings_that_only_the_backup_remembers_are_unknown_and_get_marked),
                cmocka_unit_test(the_settings_of_an_offline_broker_get_marked),
                cmocka_unit_test(a_deleted_topic_and_deleted_throttles_are_not_missing),
                cmocka_unit_test(an_invalid_value_is_unknown_only_where_it_matters),
                cmocka_unit_test(a_new_topic_overtakes_a_rebuild_and_a_change_causes_none),
                cmocka_unit_test(a_backup_gets_every_change_however_many_there_are),
                cmocka_unit_test(a_denied_folder_is_not_empty_for_the_acls_or_the_backup),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
