/* The same bytes as a .txnindex, as a marker and as a record of __transaction_state, whose key is as long as
 * the first byte says. */
#include "fuzz.h"

#include <errno.h>

#include "base/slog.h"
#include "kit.h"
#include "log/checkpoint.h"
#include "log/txn_index.h"
#include "txn/shard.h"
#include "wire/txn_marker.h"

static void as_index(const uint8_t *data, size_t size)
{
        static const atomic_bool gone;
        static char dir[64];
        cleanup_with(segment_unrefp) struct segment *s = NULL;
        cleanup_with(buf_donep) struct buf found = {0};
        char path[4096];

        (void)snprintf(dir, sizeof(dir), "%s/stepdown-fuzz-txn-XXXXXX", memory_dir());
        FUZZ_CHECK(mkdtemp(dir));
        FUZZ_CHECK(segment_new(dir, &gone, 0, 0, 4096, &s) == 0);
        FUZZ_CHECK(segment_own_path(s, SEGMENT_SUFFIX_TXNINDEX, path) == 0 &&
                   checkpoint_replace_unsynced(path, data, size) == 0);
        FUZZ_CHECK(segment_own_path(s, SEGMENT_SUFFIX_LOG, path) == 0 &&
                   checkpoint_replace_unsynced(path, "", 0) == 0);
        FUZZ_CHECK(txn_index_load(s, INT64_MAX) == -EBADMSG || s->txns.n == 0); /* it has no checksum */
        FUZZ_CHECK(txn_index_truncate(s, INT64_MAX) == 0);
        FUZZ_CHECK(txn_index_read(s, 0, INT64_MAX, &found) >= 0);
        for (size_t i = 0; i < found.len / sizeof(struct aborted_txn); i++) {
                const struct aborted_txn *t = (const struct aborted_txn *)found.data + i;

                FUZZ_CHECK(t->first_offset < t->last_offset &&
                           (i == 0 || t[-1].last_offset < t->last_offset));
        }
        FUZZ_CHECK(txn_index_remove(s) == 0 && unlink(path) == 0 && rmdir(dir) == 0);
}

static void as_marker(const uint8_t *data, size_t size)
{
        cleanup_with(buf_donep) struct buf built = {0};
        struct txn_marker m, again;
        struct record_batch b;

        if (record_batch_parse(data, size, &b) < 0 || !txn_marker_parse(&b, &m))
                return;
        FUZZ_CHECK(txn_marker_build(&m, 0, &built) == 0 &&
                   record_batch_parse(built.data, built.len, &b) == 0);
        FUZZ_CHECK(txn_marker_parse(&b, &again) && again.commit == m.commit &&
                   again.coordinator_epoch == m.coordinator_epoch);
}

/* Whatever state is loaded, its transaction ends and its ID expires. */
static void as_state(const uint8_t *data, size_t size)
{
        struct txn_env env = {.options = {1000, 1000, 9}, .real_ms = 1000};
        int32_t key_len = (int32_t)MIN((size_t)data[0], size - 1);
        const struct record r = {.key = {data + 1, key_len},
                                 .value = {data + 1 + key_len, (int32_t)size - 1 - key_len}};
        struct txn_shard *s = txn_shard_new(&env);
        struct list none = LIST_INIT(none);
        int e;

        timer_wheel_init(&env.timers, 0);
        e = txn_shard_replay(s, &r);
        FUZZ_CHECK(e == 0 || e == -EBADMSG);
        txn_shard_activate(s);
        for (int i = 0; i < 2; i++) {
                env.now_ms += INT32_MAX;
                (void)txn_run_timer(&env);
                list_for_each_safe (node, next, &s->decided) {
                        list_remove(node);
                        txn_complete(list_entry(node, struct txn, decided_node));
                }
        }
        FUZZ_CHECK(env.n_ids == 0 && env.n_open == 0);
        txn_shard_free(s, &none);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        slog_set_level(SLOG_ERROR);
        as_index(data, size);
        as_marker(data, size);
        if (size > 0)
                as_state(data, size);
        return 0;
}
