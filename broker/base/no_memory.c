#include "base/no_memory.h"

#include <jansson.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/slog.h"

#define RETRIES  100
#define RETRY_US 10000

void no_memory_exit(const char *what)
{
        slog_error("out-of-memory-exit",
                   "exiting because an allocation failed; raise the process's memory limit",
                   SL_STR("for", what));
        _exit(EXIT_FAILURE);
}

static void *allocate(size_t bytes)
{
        for (int i = 0; i < RETRIES; i++) {
                void *p = malloc(bytes);

                if (p)
                        return p;
                (void)usleep(RETRY_US); /* another thread may free a large buffer */
        }
        no_memory_exit("JSON");
}

void no_memory_guard_json(void)
{
        json_set_alloc_funcs(allocate, free);
}
