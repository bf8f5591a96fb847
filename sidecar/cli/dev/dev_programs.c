#include "cli/dev/dev_programs.h"

#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>

#include "cli/common/cli.h"

#define BUILD_SUBDIR "/sidecar/cli"

static bool find_in(const char *dir, const char *subdir, const char *name, char ret[PATH_MAX])
{
        char path[PATH_MAX], resolved[PATH_MAX];

        /* Only the directory is resolved: a version manager's link selects the program by its name. */
        return snprintf(path, sizeof(path), "%s/%s", dir, subdir) < PATH_MAX && realpath(path, resolved) &&
               snprintf(ret, PATH_MAX, "%s/%s", resolved, name) < PATH_MAX && access(ret, X_OK) == 0;
}

static bool find_in_path(const char *name, char ret[PATH_MAX])
{
        const char *path = getenv("PATH");
        cleanup_with(freep) char *copy = strdup(path ? path : "/usr/bin");
        char *rest = copy;

        for (const char *dir; (dir = strsep(&rest, ":"));)
                if (dir[0] && find_in(dir, ".", name, ret))
                        return true;
        return false;
}

static bool find_own(const char *name, const char *in_build_tree, char ret[PATH_MAX])
{
        char self[PATH_MAX];
        const char *dir;
        size_t len;

        if (!realpath("/proc/self/exe", self))
                return find_in_path(name, ret);
        dir = dirname(self);
        len = strlen(dir);
        if (len > strlen(BUILD_SUBDIR) && strcmp(dir + len - strlen(BUILD_SUBDIR), BUILD_SUBDIR) == 0)
                return find_in(dir, in_build_tree, name, ret);
        return find_in(dir, "../sbin", name, ret) || find_in(dir, ".", name, ret) || find_in_path(name, ret);
}

static int report_missing(const char *what, const char *fix)
{
        return cli_fail(-ENOENT, "dev", "cannot find %s; %s", what, fix);
}

int dev_programs_find(struct dev_programs *ret)
{
        static const char install_zookeeper[] =
                "install ZooKeeper and Java: sudo apt install libzookeeper-java default-jre-headless";

        if (!find_own("stepdown-broker", "../../broker", ret->broker))
                return report_missing("stepdown-broker",
                                      "build or install it, or add its directory to $PATH");
        if (!find_own("stepdown-sidecar", "..", ret->sidecar))
                return report_missing("stepdown-sidecar",
                                      "build or install it, or add its directory to $PATH");
        if (access(DEV_ZOOKEEPER_JAR, R_OK) < 0)
                return report_missing(DEV_ZOOKEEPER_JAR, install_zookeeper);
        if (!find_in_path("java", ret->java))
                return report_missing("java in $PATH", install_zookeeper);
        return 0;
}
