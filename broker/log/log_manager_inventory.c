/* The inventory of a log directory: its contents at the last clean shutdown.
 *
 *   {"version":1,"broker_epochs":[newest,...],"logs":{"<topic>-<partition>":[end
 * offset,bytes,epochs,damaged]},"verifying":false}
 *
 * It is synced before the clean-shutdown marker and counts only together with it. A missing or unreadable
 * inventory is no error: the logs are then unverified, as after a crash.
 *
 * Each registration replaces it with one that has "running":true and no logs. Its broker epochs count without
 * the marker, and tell a directory whose broker has crashed from a restored snapshot.
 *
 * Both kinds also have "dirs", the number of log directories, and "complete_since", the first broker epoch
 * since which the broker has had all of them, and has found every log that had committed records. */
#include "log/log_manager_internal.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <limits.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/slog.h"
#include "log/log_damage.h"
#include "log/partition_log_internal.h"

#define INVENTORY_FILE     ".stepdown_inventory"
#define INVENTORY_VERSION  1
#define EPOCH_OF_NO_BROKER 1 /* earlier than any registration */

/* A failure leaves the search to the background verification. */
static void find_holes(const struct managed_log *l, bool shrank)
{
        int r = partition_log_find_holes(l->log, shrank);

        if (r < 0)
                slog_warning("log-verify-failed", "cannot verify a log; retrying later",
                             SL_STR("dir", partition_log_dir(l->log)), SL_ERR(r));
}

static void verify_log(struct managed_log *l, json_t *entry)
{
        int64_t end = partition_log_end_offset(l->log), bytes = partition_log_size_bytes(l->log);
        json_int_t saved_end, saved_bytes;
        int epochs, damaged;
        bool shrank;

        if (json_unpack(entry, "[IIib]", &saved_end, &saved_bytes, &epochs, &damaged) < 0 || epochs < 0 ||
            epochs > l->dir->history.n) {
                l->is_newcomer = true;
                find_holes(l, false);
                return;
        }
        /* A segment that had only deleted records may or may not have been there at the shutdown. */
        if (end == saved_end && (bytes == saved_bytes || l->found_bytes == saved_bytes)) {
                if (!l->start_is_doubtful)
                        l->continuity = (struct log_continuity){.epochs = epochs, .damaged = damaged};
                return;
        }
        shrank = end <= saved_end && bytes < saved_bytes;
        l->is_newcomer = !shrank;
        if (shrank) {
                l->continuity.damaged = true;
                slog_warning("log-shrank", "a log is smaller than at the last clean shutdown",
                             SL_STR("log", l->name), SL_INT("end_offset", end),
                             SL_INT("expected_end_offset", saved_end), SL_INT("bytes", bytes),
                             SL_INT("expected_bytes", saved_bytes));
        }
        find_holes(l, shrank);
}

static bool lacks_checkpointed_log(const struct log_manager *m, const struct managed_dir *d)
{
        size_t cursor = 0, len;
        const void *name;
        void *saved;

        while (d->saved && map_next(d->saved, &cursor, &name, &len, &saved)) {
                int64_t hw = ((struct saved_offsets *)saved)->at[CHECKPOINT_HW];
                const struct managed_log *l = map_get(m->logs, name, len);

                /* A power cut can empty a young log too, and then no files exist that could be brought back.
                 */
                if (l ? d->clean && partition_log_size_bytes(l->log) == 0 &&
                                    partition_log_end_offset(l->log) < hw
                      : hw > 0)
                        return true;
        }
        return false;
}

void manager_read_inventory(struct log_manager *m, struct managed_dir *d)
{
        cleanup_with(json_decrefp) json_t *inventory = NULL;
        json_t *epochs = NULL, *logs = NULL;
        char path[PATH_MAX];
        size_t cursor = 0;
        void *value;
        int version;

        if (manager_path(d, INVENTORY_FILE, NULL, path) < 0)
                return;
        /* Apache Kafka leaves the inventory as it found it, which would make the directory look restored. */
        inventory = d->closed_by_kafka ? NULL : json_load_file(path, 0, NULL);
        /* Whatever the broker had in any earlier epoch was on other storage, as with a restored copy. */
        d->began_empty = !inventory && d->n_partitions == 0;
        if (d->began_empty)
                epoch_history_add(&d->history, EPOCH_OF_NO_BROKER);
        if (!d->clean && !json_is_true(json_object_get(inventory, "running")))
                return; /* a later process has used the directory without recording its epoch */
        if (json_unpack(inventory, "{s:i, s:o, s:o}", "version", &version, "broker_epochs", &epochs, "logs",
                        &logs) < 0 ||
            version != INVENTORY_VERSION)
                epochs = logs = NULL; /* it vouches for no log */
        if (json_is_true(json_object_get(inventory, "verifying")))
                log_manager_set_verifying(m, true);
        if (json_integer_value(json_object_get(inventory, "dirs")) == (json_int_t)m->n_dirs &&
            !lacks_checkpointed_log(m, d))
                d->complete_since = json_integer_value(json_object_get(inventory, "complete_since"));
        for (size_t i = json_array_size(epochs); i > 0; i--)
                epoch_history_add(&d->history, json_integer_value(json_array_get(epochs, i - 1)));
        while (d->clean && map_next(m->logs, &cursor, NULL, NULL, &value)) {
                struct managed_log *l = value;

                if (l->dir == d)
                        verify_log(l, json_object_get(logs, l->name));
        }
}

struct log_continuity manager_continuity(const struct managed_log *l)
{
        int64_t refilled_offset = atomic_load(&l->log->refilled_offset);
        bool is_refilled = partition_log_end_offset(l->log) >= refilled_offset;

        if (refilled_offset < 0)
                return l->continuity;
        return (struct log_continuity){.epochs = is_refilled ? MIN(l->continuity.epochs, 1) : 0,
                                       .damaged = true};
}

/* Topic names need no JSON escapes. */
static int put_logs(const struct log_manager *m, const struct managed_dir *d, struct buf *out)
{
        const char *separator = "";
        size_t cursor = 0;
        void *value;
        int r = 0;

        while (r == 0 && map_next(m->logs, &cursor, NULL, NULL, &value)) {
                const struct managed_log *l = value;
                struct log_continuity continuity = manager_continuity(l);

                if (l->dir != d)
                        continue;
                r = buf_printf(out, "%s\n\"%s\":[%" PRId64 ",%" PRId64 ",%d,%s]", separator, l->name,
                               partition_log_end_offset(l->log), partition_log_size_bytes(l->log),
                               continuity.epochs, continuity.damaged ? "true" : "false");
                separator = ",";
        }
        return r;
}

static int write_inventory(const struct log_manager *m, const struct managed_dir *d, bool is_running)
{
        cleanup_with(buf_donep) struct buf text = {0};
        char path[PATH_MAX];
        int r = manager_path(d, INVENTORY_FILE, NULL, path);

        buf_init(&text, 0);
        if (r == 0)
                r = buf_printf(&text, "{\"version\":%d,\"broker_epochs\":[", INVENTORY_VERSION);
        for (int i = 0; r == 0 && i < d->history.n; i++)
                r = buf_printf(&text, "%s%" PRId64, i > 0 ? "," : "", d->history.epochs[i]);
        if (r == 0)
                r = buf_printf(&text, "],\"dirs\":%zu,\"complete_since\":%" PRId64 ",%s\"logs\":{", m->n_dirs,
                               d->complete_since, is_running ? "\"running\":true," : "");
        if (r == 0 && !is_running)
                r = put_logs(m, d, &text);
        if (r == 0)
                r = buf_printf(&text, "},\"verifying\":%s}\n", atomic_load(&m->verifying) ? "true" : "false");
        return r < 0 ? r : fs_write_atomic(path, text.data, text.len);
}

int manager_write_inventory(const struct log_manager *m, const struct managed_dir *d)
{
        return write_inventory(m, d, false);
}

/* An inventory that lacked this epoch would make the directory look restored, so a full disk keeps none. */
void log_manager_store_broker_epochs(const struct log_manager *m)
{
        char path[PATH_MAX];

        for (const struct managed_dir *d = m->dirs; d < m->dirs + m->n_dirs; d++)
                if (!atomic_load(&d->failed) && write_inventory(m, d, true) < 0 &&
                    manager_path(d, INVENTORY_FILE, NULL, path) == 0)
                        (void)unlink(path);
}

bool log_manager_has_unverified(const struct log_manager *m)
{
        map_for_each (struct managed_log, l, m->logs)
                if (l->continuity.epochs == 0)
                        return true;
        return atomic_load(&m->verifying);
}

void log_manager_set_verifying(struct log_manager *m, bool verifying)
{
        atomic_store(&m->verifying, verifying);
}

void log_manager_add_broker_epoch(struct log_manager *m, int64_t broker_epoch)
{
        size_t cursor = 0;
        void *value;

        for (size_t i = 0; i < m->n_dirs; i++) {
                epoch_history_add(&m->dirs[i].history, broker_epoch);
                m->dirs[i].complete_since = m->dirs[i].complete_since ?: broker_epoch;
        }
        while (map_next(m->logs, &cursor, NULL, NULL, &value)) {
                struct managed_log *l = value;

                l->continuity = manager_continuity(l);
                atomic_store(&l->log->refilled_offset, -1);
                log_continuity_extend(&l->continuity);
        }
}

bool log_manager_is_complete_since(const struct log_manager *m, int64_t broker_epoch)
{
        for (const struct managed_dir *d = m->dirs; d < m->dirs + m->n_dirs; d++)
                if (d->complete_since > broker_epoch || !epoch_history_has(&d->history, broker_epoch))
                        return false;
        return true;
}

void log_manager_distrust_all(struct log_manager *m)
{
        size_t cursor = 0;
        void *value;

        while (map_next(m->logs, &cursor, NULL, NULL, &value))
                ((struct managed_log *)value)->continuity = (struct log_continuity){.damaged = true};
}
