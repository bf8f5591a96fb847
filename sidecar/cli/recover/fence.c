#include "cli/recover/fence.h"

#include <errno.h>
#include <string.h>

#include "backup/backup_store.h"
#include "base/clock.h"
#include "base/text.h"

#define POLL_US 200000

void fence_done(struct fence *f)
{
        free(TAKE_PTR(f->replaced));
}

int fence_await_no_brokers(struct fence *f)
{
        int64_t until_ms = clock_mono_ms() + f->timeout_ms;

        for (;;) {
                cleanup_with(arena_donep) struct arena a = {0};
                char **ids;
                size_t n = 0;
                int r = zk_admin_children(f->zk, ZNODE_BROKER_IDS, &a, &ids, &n);

                if (r < 0 || n == 0)
                        return r == -ENOENT ? 0 : r;
                text_copy(f->broker, sizeof(f->broker), ids[0]);
                if (clock_mono_ms() >= until_ms)
                        return -EBUSY;
                (void)usleep(POLL_US);
        }
}

static int put_mark(struct fence *f, const json_t *mark)
{
        cleanup_with(freep) char *text = json_dumps(mark, JSON_COMPACT);

        return text ? backup_put(f->zk, ZNODE_RECOVERY, text) : -ENOMEM;
}

/* The last completed recovery stays on record, so that a second run judges the backups as the first did. */
int fence_raise(struct fence *f)
{
        cleanup_with(arena_donep) struct arena a = {0};
        cleanup_with(backup_marks_done) struct backup_marks last = {0};
        json_auto_t *mark = NULL;
        struct zk_value v;
        int r = MIN(zk_admin_create_chroot(f->zk), 0) ?: zk_admin_get(f->zk, ZNODE_RECOVERY, &a, &v);

        if (r < 0 && r != -ENOENT)
                return r;
        if (r == 0) {
                backup_marks_parse(v.data, v.len, &last);
                f->replaced = strdup(v.data);
                if (!f->replaced)
                        return -ENOMEM;
        }
        mark = json_pack("{s:i, s:b, s:I, s:O*}", "version", 1, "complete", false, "id",
                         (json_int_t)last.recovery_id, "digests", last.digests);
        return put_mark(f, mark);
}

int fence_withdraw(struct fence *f)
{
        if (f->replaced)
                return backup_put(f->zk, ZNODE_RECOVERY, f->replaced);
        return zk_admin_multi(
                f->zk, &(struct zk_op){.type = ZK_OP_DELETE, .path = ZNODE_RECOVERY, .version = -1}, 1);
}

/* The command's step descends from every backup, and keeps the change that recorded the source. */
static int write_lineage(struct fence *f, const struct source *s, const struct backup_marks *marks)
{
        cleanup_with(lineage_done) struct lineage l = {0};
        char writer[UUID_TEXT_SIZE];
        struct uuid id = {0};
        int r = uuid_random(&id);

        uuid_format(&id, writer);
        lineage_assign(&l, s->from ? &s->from->backup.lineage : &marks->lineage);
        r = r ?: lineage_merge(&l, &marks->lineage);
        for (size_t i = 0; r == 0 && i < s->in->n_backups; i++)
                r = lineage_merge(&l, &s->in->backups[i].backup.lineage);
        /* A backup that continues the source must not undo the operator's choice. */
        if (r == 0 && (s->in->choice != NO_CHOICE || l.change.number == 0))
                r = lineage_record(&l, writer,
                                   backup_content_digest(s->from ? &s->from->backup : s->in->present));
        else if (r == 0)
                r = lineage_extend(&l, writer);
        if (r < 0)
                return r;
        return backup_write_lineage(
                f->zk, &(struct backup_marks){.lineage = l, .lineage_version = marks->lineage_version});
}

int fence_complete(struct fence *f, const struct source *s, const struct backup_marks *marks)
{
        json_auto_t *digests = json_array(), *mark = NULL;
        int64_t id = marks->recovery_id;

        for (const struct broker_backup *b = s->in->backups; b < s->in->backups + s->in->n_backups; b++) {
                id = MAX(id, b->backup.recovery_id);
                if (json_array_append_new(digests, json_integer(backup_digest(b->backup.znodes))) < 0)
                        return -ENOMEM;
        }
        /* The clock only keeps the ID above that of an earlier recovery which none of these backups has seen.
         */
        id = MAX(MIN(id, INT64_MAX / 4) + 1, clock_real_ms());
        mark = json_pack("{s:i, s:b, s:I, s:O, s:b}", "version", 1, "complete", true, "id", (json_int_t)id,
                         "digests", digests, "chosen", s->in->choice != NO_CHOICE);
        return write_lineage(f, s, marks) ?: put_mark(f, mark);
}
