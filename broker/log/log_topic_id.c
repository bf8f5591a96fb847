/* partition.metadata: whose data this is, so that a topic of the same name that was made anew does not take
 * it over. A log without data is nobody's, so the file comes with the first append (as Kafka's does). It is
 * not synced: when a power loss takes it, the controller tells the id again. */
#include "log/partition_log_internal.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/slog.h"
#include "log/checkpoint.h"

#define FILE_MAX 4096

int log_read_topic_id_file(const char *path, struct uuid *ret)
{
        static const char head[] = "version: 0\n", key[] = "topic_id: ";
        cleanup_with(buf_donep) struct buf text = {0};
        char *at, *end;
        int r;

        buf_init(&text, 0);
        r = fs_read_file(path, FILE_MAX, &text);
        if (r < 0)
                return r == -EFBIG ? -EBADMSG : r;
        if (!buf_cstr(&text))
                return -ENOMEM;
        at = strncmp((char *)text.data, head, strlen(head)) == 0 ? strstr((char *)text.data, key) : NULL;
        if (!at)
                return -EBADMSG;
        at += strlen(key);
        end = strpbrk(at, "\r\n");
        if (end)
                *end = '\0';
        return uuid_parse(at, ret) < 0 ? -EBADMSG : 0;
}

int log_read_topic_id(struct partition_log *l)
{
        char path[PATH_MAX];
        int r = log_path(l, PARTITION_METADATA, path);

        if (r == 0)
                r = log_read_topic_id_file(path, &l->topic_id);
        if (r == -EBADMSG)
                slog_warning("partition-metadata-dropped",
                             "partition.metadata is corrupt; the controller will resend the topic ID",
                             SL_STR("dir", l->dir));
        return r == -ENOENT || r == -EBADMSG ? 0 : r;
}

int log_write_topic_id(struct partition_log *l)
{
        char path[PATH_MAX], text[64], id[UUID_TEXT_SIZE];
        int r = log_path(l, PARTITION_METADATA, path), n;

        uuid_format(&l->topic_id, id);
        n = snprintf(text, sizeof(text), "version: 0\ntopic_id: %s\n", id);
        if (r == 0)
                r = checkpoint_replace_unsynced(path, text, (size_t)n);
        if (r == 0)
                l->topic_id_unwritten = false;
        return r;
}

int log_forget_topic_id(struct partition_log *l)
{
        char path[PATH_MAX];
        int r = log_path(l, PARTITION_METADATA, path);

        if (r == 0 && unlink(path) < 0 && errno != ENOENT)
                r = -errno;
        if (r == 0)
                l->topic_id = (struct uuid){0};
        return r;
}

int partition_log_topic_id(const struct partition_log *l, struct uuid *ret)
{
        if (uuid_is_zero(&l->topic_id))
                return -ENOENT;
        *ret = l->topic_id;
        return 0;
}

int partition_log_set_topic_id(struct partition_log *l, const struct uuid *id)
{
        if (!uuid_is_zero(&l->topic_id))
                return uuid_equal(&l->topic_id, id) ? 0 : -EEXIST;
        l->topic_id = *id;
        l->topic_id_unwritten = true;
        return atomic_load(&l->end_offset) > 0 ? log_write_topic_id(l) : 0;
}
