#include "host/unit_files.h"

#include <glob.h>
#include <limits.h>
#include <string.h>

#include "base/fs.h"
#include "base/json_get.h"
#include "host/unit_core.h"

#define UNIT_FILE_BYTES ((size_t)256 * 1024)

/* The first has precedence. */
static const char *const directories[] = {"/etc/systemd/system.control",   "/run/systemd/system.control",
                                          "/etc/systemd/system",           "/run/systemd/system",
                                          "/usr/local/lib/systemd/system", "/lib/systemd/system",
                                          "/usr/lib/systemd/system"};

int unit_files_add(json_t *files, const char *path)
{
        cleanup_with(buf_donep) struct buf text = {0};

        if (fs_read_text(path, UNIT_FILE_BYTES, &text) < 0)
                return 0;
        /* A comment need not be UTF-8. */
        return json_array_append_new(files, json_pack("{s:s, s:o}", "path", path, "text",
                                                      json_string_nocheck(buf_cstr(&text)))) < 0
                       ? -ENOMEM
                       : 0;
}

/* @stem_len: how much of @name precedes ".service". */
static void add_fragment(json_t *files, const char *name, size_t stem_len)
{
        char path[PATH_MAX];

        for (size_t i = 0; json_array_size(files) == 0 && i < ARRAY_SIZE(directories); i++) {
                (void)snprintf(path, sizeof(path), "%s/%.*s.service", directories[i], (int)stem_len, name);
                (void)!unit_files_add(files, path); /* the caller sees that there is none */
        }
}

/* Keeps the drop-ins, which follow the unit file, sorted by name. Of two with one name, the first stays. */
static int insert_drop_in(json_t *files, const char *path)
{
        json_auto_t *file = json_array();
        size_t at = 1;

        for (; at < json_array_size(files); at++) {
                int order =
                        strcmp(basename(path), basename(json_get_text(json_array_get(files, at), "path")));

                if (order == 0)
                        return 0;
                if (order < 0)
                        break;
        }
        return unit_files_add(file, path) ?: json_array_insert(files, at, json_array_get(file, 0));
}

/* With @stem_len 0, those of all services. */
static int add_drop_ins(json_t *files, const char *directory, const char *name, size_t stem_len)
{
        cleanup_with(globfree) glob_t found = {0};
        char pattern[PATH_MAX];
        int r = 0;

        (void)snprintf(pattern, sizeof(pattern), "%s/%.*s%sservice.d/*.conf", directory, (int)stem_len, name,
                       stem_len > 0 ? "." : "");
        (void)glob(pattern, 0, NULL, &found);
        for (size_t i = 0; r == 0 && i < found.gl_pathc; i++)
                r = insert_drop_in(files, found.gl_pathv[i]);
        return r;
}

json_t *unit_files_find(const char *name)
{
        const char *suffix = strrchr(name, '.');
        size_t stem_len = suffix ? (size_t)(suffix - name) : 0,
               template_len = MIN(strcspn(name, "@") + 1, stem_len);
        json_auto_t *files = json_array();
        int r = 0;

        add_fragment(files, name, stem_len);
        add_fragment(files, name, template_len);
        if (json_array_size(files) == 0)
                return NULL;
        /* a-b@c.service also reads a-b@.service.d and a-.service.d. */
        for (size_t i = 0; i < ARRAY_SIZE(directories); i++)
                for (size_t len = stem_len; len > 0; len--)
                        if (len == stem_len || (len <= template_len && strchr("@-", name[len - 1])))
                                r |= add_drop_ins(files, directories[i], name, len);
        for (size_t i = 0; i < ARRAY_SIZE(directories); i++)
                r |= add_drop_ins(files, directories[i], name, 0);
        if (r < 0)
                return NULL;
        return json_pack("{s:s, s:O}", "FragmentPath", json_get_text(json_array_get(files, 0), "path"),
                         "Files", files);
}

bool unit_files_have_hook(const char *name)
{
        char path[PATH_MAX];

        (void)snprintf(path, sizeof(path), UNIT_DIR "%s.d/" UNIT_DROP_IN, name);
        return access(path, F_OK) == 0;
}
