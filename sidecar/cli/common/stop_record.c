#include "cli/common/stop_record.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/json_get.h"
#include "cli/common/cli.h"
#include "cli/common/deputy.h"
#include "cli/common/kafka_user.h"
#include "drain/drain_record.h"

#define NOT_ROOTS 1 /* serve(): the caller must use its own rights */

static char *directory_of(const char *path)
{
        const char *slash = strrchr(path, '/');

        return slash ? strndup(path, (size_t)(slash - path)) : strdup(".");
}

static int write_beside(const char *record)
{
        cleanup_with(freep) char *path = NULL;
        int r;

        if (asprintf(&path, "%s.dry-run.%d", record, (int)getpid()) < 0) {
                path = NULL;
                return -ENOMEM;
        }
        r = fs_write_atomic(path, "\n", 1);
        (void)unlink(path);
        return r;
}

static int perform(const char *path, const json_t *request)
{
        if (json_has_text(request, "op", "begin"))
                return drain_record_begin(path);
        if (json_has_text(request, "op", "write"))
                return drain_record_write_json(path, json_object_get(request, "status"));
        if (json_has_text(request, "op", "none"))
                return drain_record_none(path, json_get_text(request, "why"));
        if (json_has_text(request, "op", "exit"))
                return drain_record_exit(path);
        return json_has_text(request, "op", "try") ? write_beside(path) : -EINVAL;
}

static const char *chosen_path(const struct stop_record_paths *paths)
{
        return *paths->option ?: *paths->configured ?: STOP_RECORD_DEFAULT;
}

static bool is_needed(void *userdata)
{
        cleanup_with(freep) char *directory = userdata ? directory_of(chosen_path(userdata)) : NULL;
        struct account user;

        return directory && !kafka_user_controls(directory, &user);
}

static int serve(const json_t *request, json_t *response, void *userdata)
{
        const char *path = userdata ? chosen_path(userdata) : NULL;

        (void)response;
        /* A configuration of Kafka's user could name any of root's files. */
        return path && json_has_text(request, "path", path) ? perform(path, request) : NOT_ROOTS;
}

static int call(const char *path, json_t *request)
{
        json_auto_t *owned = request;
        int r;

        if (json_object_set_new(owned, "path", json_string_nocheck(path)) < 0)
                return -ENOMEM;
        r = deputy_call(json_incref(owned), NULL);
        return r == NOT_ROOTS ? perform(path, owned) : r;
}

void stop_record_prepare(struct stop_record_paths *paths)
{
        deputy_appoint(&(struct deputy_work){.serve = serve, .is_needed = is_needed, .userdata = paths});
}

void stop_record_enter(const char *path)
{
        cleanup_with(freep) char *directory = directory_of(path);
        struct account user;
        struct reason why;

        if (geteuid() != 0 || !kafka_user_controls(directory, &user))
                return;
        /* The stop must still wait, and the record's own functions follow no link. */
        if (kafka_user_enter(directory, &why) < 0)
                (void)cli_fail(0, "drain", "%s", why.text);
}

int stop_record_begin(const char *path)
{
        return call(path, json_pack("{s:s}", "op", "begin"));
}

int stop_record_write(const char *path, const struct stop_status *s)
{
        return call(path, json_pack("{s:s, s:o}", "op", "write", "status", drain_status_to_json(s)));
}

int stop_record_none(const char *path, const char *why)
{
        return call(path, json_pack("{s:s, s:s}", "op", "none", "why", why));
}

int stop_record_exit(const char *path)
{
        return call(path, json_pack("{s:s}", "op", "exit"));
}

int stop_record_try(const char *path)
{
        return call(path, json_pack("{s:s}", "op", "try"));
}
