/* A file is another one when its inode or its time is: a Secret's volume exchanges a symbolic link in the
 * path. */
#include "http/renewal.h"

#include <string.h>
#include <sys/stat.h>

#include "base/slog.h"

static struct renewal_mark look_at(const char *path)
{
        struct stat st;

        if (!path || path[0] == '\0' || stat(path, &st) < 0)
                return (struct renewal_mark){0};
        return (struct renewal_mark){.inode = st.st_ino,
                                     .modified_ns =
                                             st.st_mtim.tv_sec * INT64_C(1000000000) + st.st_mtim.tv_nsec};
}

void renewal_begin(struct renewal *r, const struct http_files *files)
{
        r->marks[0] = look_at(files->cert);
        r->marks[1] = look_at(files->key);
        r->marks[2] = look_at(files->client_ca);
        r->marks[3] = look_at(files->token);
}

void renewal_check(struct renewal *r, const struct http_files *files, struct http_server *server)
{
        cleanup_with(freep) char *error = NULL;
        struct renewal before = *r;

        /* Noted first: what changes while the files are read is seen the next time. */
        renewal_begin(r, files);
        const bool has_changed = memcmp(before.marks, r->marks, sizeof(r->marks)) != 0;

        /* A certificate can become valid, or a file readable, without changing. */
        if (!has_changed && !r->is_refused)
                return;
        r->is_refused = http_server_renew(server, r->host[0] ? r->host : NULL, &error) < 0;
        if (!r->is_refused)
                slog_notice("certificate-renewed", "reloaded the certificate for new connections",
                            SL_STR("listener", files->prefix));
        else if (has_changed)
                slog_error("certificate-refused", error ? error : "out of memory",
                           SL_STR("listener", files->prefix));
}
