#include "backup/recent_core.h"

#include <errno.h>
#include <string.h>

#define ENTRY_OVERHEAD_BYTES 14 /* ten digits and the punctuation */

static int64_t checksum_in(const struct backup *b, const char *path)
{
        const json_t *data = json_object_get(path[0] == '/' ? b->znodes : b->deleting, path);

        return data ? backup_checksum(path, data) : 0;
}

static int64_t recorded_checksum(const json_t *entry)
{
        return (uint32_t)json_integer_value(entry);
}

bool recent_explains(const struct backup_marks *marks, const struct backup *b)
{
        int64_t digest = backup_content_digest(b);
        const char *path;
        json_t *entry;

        json_object_foreach(marks->recent, path, entry)
        {
                digest += recorded_checksum(entry) - checksum_in(b, path);
        }
        return lineage_records(&marks->lineage, digest);
}

void recent_each_difference(const struct backup_marks *marks, const struct backup *b,
                            void (*fn)(const char *path, void *userdata), void *userdata)
{
        const char *path;
        json_t *entry;

        json_object_foreach(marks->recent, path, entry)
        {
                if (recorded_checksum(entry) != checksum_in(b, path))
                        fn(path, userdata);
        }
}

/* Makes @path the newest entry, unless @recent already has its checksum. */
static int note_path(json_t *recent, const char *path, const struct backup *read)
{
        const json_t *entry = json_object_get(recent, path);
        int64_t checksum = checksum_in(read, path);

        if (entry && recorded_checksum(entry) == checksum)
                return 0;
        (void)json_object_del(recent, path);
        return json_object_set_new(recent, path, json_integer(checksum)) < 0 ? -ENOMEM : 0;
}

/* Notes the members of @these that @those lacks, or has with another value. */
static int note_unequal(json_t *recent, json_t *these, const json_t *those, const struct backup *read)
{
        const char *path;
        json_t *value;
        int r = 0;

        json_object_foreach(these, path, value)
        {
                if (r == 0 && !json_equal(value, json_object_get(those, path)))
                        r = note_path(recent, path, read);
        }
        return r;
}

static void drop_oldest(json_t *recent)
{
        size_t bytes = 0;
        const char *path;
        json_t *entry;
        void *next;

        json_object_foreach(recent, path, entry)
        {
                bytes += strlen(path) + ENTRY_OVERHEAD_BYTES;
        }
        json_object_foreach_safe(recent, next, path, entry)
        {
                if (bytes <= RECENT_MAX_BYTES)
                        return;
                bytes -= strlen(path) + ENTRY_OVERHEAD_BYTES;
                (void)json_object_del(recent, path);
        }
}

int recent_update(struct backup_marks *marks, const struct backup *before, const struct backup *read)
{
        json_auto_t *recent = marks->recent ? json_copy(marks->recent) : json_object();
        int r = recent ? note_unequal(recent, marks->recent, NULL, read) : -ENOMEM;

        r = r ?: note_unequal(recent, before->znodes, read->znodes, read);
        r = r ?: note_unequal(recent, read->znodes, before->znodes, read);
        r = r ?: note_unequal(recent, before->deleting, read->deleting, read);
        r = r ?: note_unequal(recent, read->deleting, before->deleting, read);
        if (r < 0)
                return r;
        drop_oldest(recent);
        json_decref(marks->recent);
        marks->recent = TAKE_PTR(recent);
        return 0;
}
