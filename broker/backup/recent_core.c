#include "backup/recent_core.h"

#include <errno.h>
#include <string.h>

#define ENTRY_OVERHEAD_BYTES 14 /* ten digits and the punctuation */

/* @changes may be NULL. */
static int64_t checksum_in(const struct backup *b, const json_t *changes, const char *path)
{
        const json_t *data =
                path[0] == '/' ? content_value(b->znodes, changes, path) : json_object_get(b->deleting, path);

        return data ? backup_checksum(path, data) : 0;
}

static int64_t recorded_checksum(const json_t *entry)
{
        return (uint32_t)json_integer_value(entry);
}

bool recent_explains(const struct backup_marks *marks, const struct backup *b, int64_t digest)
{
        const char *path;
        json_t *entry;

        json_object_foreach(marks->recent, path, entry)
        {
                digest += recorded_checksum(entry) - checksum_in(b, NULL, path);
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
                if (recorded_checksum(entry) != checksum_in(b, NULL, path))
                        fn(path, userdata);
        }
}

/* Makes each key of @paths the newest entry, unless @recent already has its checksum. */
static int note_paths(json_t *recent, json_t *paths, const struct backup *b, const json_t *changes)
{
        const char *path;
        json_t *value;

        json_object_foreach(paths, path, value)
        {
                const json_t *entry = json_object_get(recent, path);
                const int64_t checksum = checksum_in(b, changes, path);

                if (entry && recorded_checksum(entry) == checksum)
                        continue;
                (void)json_object_del(recent, path);
                if (json_object_set_new(recent, path, json_integer(checksum)) < 0)
                        return -ENOMEM;
        }
        return 0;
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

int recent_update(struct backup_marks *marks, const struct backup *before, json_t *changes, json_t *deleting)
{
        json_auto_t *recent = marks->recent ? json_copy(marks->recent) : json_object(),
                    *requests = json_object();
        const struct backup after = {.znodes = before->znodes, .deleting = deleting};
        int r = recent && requests ? content_compare(requests, before->deleting, deleting) : -ENOMEM;

        r = r ?: note_paths(recent, marks->recent, &after, changes);
        r = r ?: note_paths(recent, changes, &after, changes);
        r = r ?: note_paths(recent, requests, &after, changes);
        if (r < 0)
                return r;
        drop_oldest(recent);
        json_decref(marks->recent);
        marks->recent = TAKE_PTR(recent);
        return 0;
}
