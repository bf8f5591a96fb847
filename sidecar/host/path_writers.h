/* Who, apart from root, can change what a path leads to. Any thread.
 *
 * It considers the owner, the mode and the POSIX ACL of the file, and of every directory and link on the way
 * from "/", also for a relative path. */
#pragma once

#include <sys/types.h>

#include "base/util.h"

#define PATH_WRITERS_MAX 32

enum writer_kind { WRITER_USER, WRITER_GROUP, WRITER_EVERYONE };

struct path_writers {
        struct path_writer {
                enum writer_kind kind;
                id_t id;
                char where[200];   /* the first file or directory that it can change; may be truncated */
        } items[PATH_WRITERS_MAX]; /* distinct, in the order of the path */
        int n;
};

/* A missing file has the writers of the directory in which it would be created. After an error the list is
 * incomplete, and proves nothing:
 *   -ENOENT  the file is missing from a directory such as /tmp, where anyone could create it
 *   -E2BIG   too many writers     -ELOOP, -ENAMETOOLONG, -EACCES, …  the path cannot be followed */
int path_find_writers(const char *path, struct path_writers *ret) must_check;
