/* Any bytes as a configuration file: of the broker (YAML or properties), of the sidecar, and for a table with
 * a row of every type. A file that is refused comes with a sentence; one that is accepted has every value
 * within its bounds. */
#include "fuzz.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/config.h"
#include "config/config.h"
#include "kit.h"
#include "drain/sidecar_config.h"

struct target {
        char *text, *list;
        int32_t small;
        int64_t large, wait_ms;
        bool flag;
        int choice;
};

static const char *const choices[] = {"one", "two", "three", NULL};

#define AT(member) offsetof(struct target, member)
static const struct config_row rows[] = {
        {"some.text", CONFIG_STRING, AT(text), "default", .help = "Text."},
        {"a.list", CONFIG_STRING, AT(list), "", .help = "More text."},
        {"a.small.number", CONFIG_INT32, AT(small), "5", -1, 1000, .help = "A number."},
        {"a.large.number", CONFIG_INT64, AT(large), "7", .help = "Any number."},
        {"a.wait.ms", CONFIG_DURATION_MS, AT(wait_ms), "30s", 10, 100000, .help = "A time."},
        {"a.flag", CONFIG_BOOL, AT(flag), "true", .help = "Yes or no."},
        {"a.choice", CONFIG_ENUM, AT(choice), "two", .choices = choices, .help = "One of three."},
};

static void check_broker(const char *path)
{
        struct broker_config c = {0};
        struct listener admin, advertised;
        char *error = NULL;

        if (broker_config_load(path, NULL, &c, &error) < 0) {
                FUZZ_CHECK(error && error[0]);
        } else {
                FUZZ_CHECK(c.broker_id >= 0 && c.num_partitions > 0);
                broker_config_admin(&c, &admin, &advertised);
                FUZZ_CHECK(advertised.host[0]);
        }
        free(error);
        broker_config_done(&c);
}

/* The name decides the format. */
static void check_properties(const char *path)
{
        char name[512];

        (void)snprintf(name, sizeof(name), "%s/fuzz-config-%d.properties", memory_dir(), getpid());
        (void)unlink(name); /* left by a process that crashed */
        FUZZ_CHECK(symlink(path, name) == 0);
        check_broker(name);
        FUZZ_CHECK(unlink(name) == 0);
}

static void check_sidecar(const char *path)
{
        struct sidecar_config c = {0};

        char *error = NULL;

        if (sidecar_config_load(path, NULL, &c, &error) < 0)
                FUZZ_CHECK(error && error[0]);
        else
                FUZZ_CHECK(stop_plan(BY_SERVICE, &(struct stop_options){0}, &c.limits).terms.deadline_ms > 0);
        free(error);
        sidecar_config_done(&c);
}

static void check_every_type(const char *path)
{
        struct target t = {0};
        char *error = NULL;

        if (config_read(rows, ARRAY_SIZE(rows),
                        &(struct config_sources){.path = path, .env_prefix = "NO_SUCH_PREFIX_"}, &t,
                        &(struct config_outcome){0}, &error) < 0) {
                FUZZ_CHECK(error && error[0]);
        } else {
                FUZZ_CHECK(t.text && t.list);
                FUZZ_CHECK(t.small >= -1 && t.small <= 1000);
                FUZZ_CHECK(t.wait_ms >= 10 && t.wait_ms <= 100000);
                FUZZ_CHECK(t.choice >= 0 && t.choice < 3);
        }
        free(error);
        config_done(rows, ARRAY_SIZE(rows), &t);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        char path[32];
        int fd = file_of_input(data, size, path);

        check_every_type(path);
        check_broker(path);
        check_properties(path);
        check_sidecar(path);
        (void)close(fd);
        return 0;
}
