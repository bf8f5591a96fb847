#include "host/cgroup_core.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

/* systemd's own hierarchy in version 1, or else the only one of version 2. */
static const char *find_path(const char *text)
{
        const char *at = strstr(text, ":name=systemd:/");

        if (!at)
                at = strncmp(text, "0::/", 4) == 0 ? text : strstr(text, "\n0::/");
        return at ? strchr(at, '/') : "";
}

bool cgroup_find_unit(const char *text, char ret[UNIT_NAME_SIZE])
{
        const char *path = find_path(text);

        while (*path == '/') {
                /* systemd prefixes a name with an underscore if it could be mistaken for a kernel's file. */
                const char *name = path + 1 + (path[1] == '_');
                size_t len = strcspn(name, "/\n");

                if (len >= UNIT_NAME_SIZE)
                        return false;
                (void)snprintf(ret, UNIT_NAME_SIZE, "%.*s", (int)len, name);
                path = name + len;
                if (fnmatch("*.slice", ret, 0) == 0)
                        continue;
                /* Below a scope, a container's own systemd may have units. */
                return fnmatch("*.service", ret, 0) == 0 || (fnmatch("*.scope", ret, 0) == 0 && *path != '/');
        }
        return false;
}
