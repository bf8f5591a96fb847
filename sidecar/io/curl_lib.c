#include "io/curl_lib.h"

#include <dlfcn.h>
#include <errno.h>
#include <string.h>

#include "base/slog.h"
#include "base/util.h"

#define SONAME "libcurl.so.4"

static struct curl_lib lib;

static int look_up(void *handle)
{
        static const struct {
                const char *name;
                size_t offset;
        } members[] = {
#define CURL_ROW(name) {#name, offsetof(struct curl_lib, name)},
                CURL_FUNCTIONS(CURL_ROW)
#undef CURL_ROW
        };

        for (size_t i = 0; i < ARRAY_SIZE(members); i++) {
                void *symbol = dlsym(handle, members[i].name);

                if (!symbol)
                        return -ELIBACC;
                memcpy((char *)&lib + members[i].offset, &symbol, sizeof(symbol));
        }
        return 0;
}

int curl_lib_load(const struct curl_lib **ret)
{
        void *handle;

        if (!lib.curl_global_init) {
                handle = dlopen(SONAME, RTLD_NOW | RTLD_LOCAL); /* for good */
                if (!handle || look_up(handle) < 0 || lib.curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
                        const char *why = dlerror();

                        lib.curl_global_init = NULL;
                        slog_error("libcurl-missing", "HTTP needs " SONAME " (Debian: libcurl4)",
                                   SL_STR("why", why ? why : "it does not start"));
                        return -ELIBACC;
                }
        }
        *ret = &lib;
        return 0;
}
