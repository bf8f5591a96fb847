#include "backup/content_core.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#define MAX_SEARCHES 32 /* more of them cost as much as formatting all members again */

static int64_t checksum_of(const char *path, const json_t *value)
{
        return value ? backup_checksum(path, value) : 0;
}

static bool shows_reassignment(const char *path, const json_t *value)
{
        const char *text = backup_kind_of(path) == BACKUP_TOPIC ? json_string_value(value) : NULL;

        return text && (strstr(text, "\"adding_replicas\":{\"") || strstr(text, "\"removing_replicas\":{\""));
}

static int index_add(struct content_index *ix, const char *path, const json_t *value)
{
        ix->digest += checksum_of(path, value);
        ix->n_unreadable += json_is_null(value);
        if (shows_reassignment(path, value) && json_object_set(ix->reassigning, path, json_true()) < 0)
                return -ENOMEM;
        return backup_put_member(&ix->members, path, value);
}

/* A member is a comma and two JSON values, in which every quote is escaped, so its text occurs only once. */
static int index_remove(struct content_index *ix, const char *path, const json_t *value)
{
        cleanup_with(buf_donep) struct buf member = {0};
        struct buf *all = &ix->members;
        int r = backup_put_member(&member, path, value);
        uint8_t *at;

        if (r < 0)
                return r;
        at = memmem(all->data, all->len, member.data, member.len);
        assert(at);
        all->len -= member.len;
        memmove(at, at + member.len, all->len - (size_t)(at - all->data));
        ix->digest -= checksum_of(path, value);
        ix->n_unreadable -= json_is_null(value);
        (void)json_object_del(ix->reassigning, path); /* it may be absent */
        return 0;
}

void content_index_done(struct content_index *ix)
{
        json_decref(ix->reassigning);
        buf_done(&ix->members);
        *ix = (struct content_index){0};
}

int content_index_build(struct content_index *ix, json_t *znodes)
{
        const char *path;
        json_t *value;
        int r;

        content_index_done(ix);
        ix->reassigning = json_object();
        r = ix->reassigning ? 0 : -ENOMEM;
        json_object_foreach(znodes, path, value)
        {
                r = r ?: index_add(ix, path, value);
        }
        if (r < 0)
                content_index_done(ix);
        return r;
}

int content_note(json_t *changes, const json_t *znodes, const char *path, json_t *value)
{
        const json_t *old = json_object_get(znodes, path);

        if (old == value || json_equal(old, value))
                return 0;
        return json_object_set(changes, path, value ?: json_false()) < 0 ? -ENOMEM : 0;
}

int content_compare(json_t *changes, json_t *before, json_t *after)
{
        const char *path;
        json_t *value;
        int r = 0;

        json_object_foreach(before, path, value)
        {
                if (!json_object_get(after, path))
                        r = r ?: content_note(changes, before, path, NULL);
        }
        json_object_foreach(after, path, value)
        {
                r = r ?: content_note(changes, before, path, value);
        }
        return r;
}

const json_t *content_value(const json_t *znodes, const json_t *changes, const char *path)
{
        const json_t *value = json_object_get(changes, path) ?: json_object_get(znodes, path);

        return json_is_false(value) ? NULL : value;
}

int64_t content_digest_after(const struct content_index *ix, const json_t *znodes, json_t *changes)
{
        int64_t digest = ix->digest;
        const char *path;
        json_t *value;

        assert(ix->reassigning);
        json_object_foreach(changes, path, value)
        {
                digest += checksum_of(path, json_is_false(value) ? NULL : value) -
                          checksum_of(path, json_object_get(znodes, path));
        }
        return digest;
}

int content_apply(struct content_index *ix, json_t *znodes, json_t *changes)
{
        size_t n_searches = 0;
        const char *path;
        json_t *value;
        int r = 0;

        assert(ix->reassigning);
        json_object_foreach(changes, path, value)
        {
                const json_t *old = json_object_get(znodes, path);

                n_searches += old != NULL;
                if (old && n_searches <= MAX_SEARCHES)
                        r = index_remove(ix, path, old);
                if (r == 0 && json_is_false(value))
                        (void)json_object_del(znodes, path); /* it exists */
                else if (r == 0 && json_object_set(znodes, path, value) < 0)
                        r = -ENOMEM;
                else if (r == 0 && n_searches <= MAX_SEARCHES)
                        r = index_add(ix, path, value);
                if (r < 0) {
                        content_index_done(ix);
                        return r;
                }
        }
        return n_searches > MAX_SEARCHES ? content_index_build(ix, znodes) : 0;
}
