/* Any bytes as a file that people give to `stepdown`: assignments, lists of topics, state-change logs,
 * offsets. Nothing is taken that a command could not use, and what is refused comes with a sentence. */
#include "fuzz.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/groups/offset_file_core.h"
#include "cli/kafka/json_file.h"
#include "cli/topics/state_log.h"
#include "kit.h"

static void check_partitions(const char *path, bool replicas)
{
        struct znode_partition_list l = {0};
        char error[JSON_FILE_TEXT_SIZE] = "";

        if (json_file_partitions(path, replicas, &l, error) < 0) {
                FUZZ_CHECK(error[0] && memchr(error, 0, sizeof(error)));
                return;
        }
        for (size_t i = 0; i < l.n; i++)
                FUZZ_CHECK(l.items[i].topic && l.items[i].partition >= 0);
        znode_partitions_done(&l);
}

static void check_topics(const char *path)
{
        struct topic_names t = {0};
        char error[JSON_FILE_TEXT_SIZE] = "";

        if (json_file_topics(path, &t, error) < 0) {
                FUZZ_CHECK(error[0] && memchr(error, 0, sizeof(error)));
                return;
        }
        for (size_t i = 0; i < t.n; i++)
                FUZZ_CHECK(t.items[i]);
        topic_names_done(&t);
}

static int on_change(const struct state_change *c, void *userdata)
{
        (void)userdata;
        FUZZ_CHECK(c->time >= c->line && c->time + STATE_LOG_TIME_LEN <= c->line + c->len);
        FUZZ_CHECK(c->topic > c->line && c->topic + c->topic_len < c->line + c->len && c->partition >= 0);
        return 0;
}

/* With itself: equal times, two readers. */
static void check_state_log(const char *path)
{
        const char *paths[] = {path, path};
        struct state_log_filter f = {.start = "0000-00-00 00:00:00,000", .end = "9999-12-31 23:59:59,999"};
        char error[STATE_LOG_TEXT_SIZE];

        FUZZ_CHECK(state_log_merge(paths, 2, &f, on_change, NULL, error) == 0);
}

static void check_offsets(const uint8_t *data, size_t size)
{
        cleanup_with(buf_donep) struct buf text = {0}, rows = {0};
        struct reason why;

        if (buf_append(&text, data, size) == 0 && buf_cstr(&text) &&
            offset_file_parse((char *)text.data, "g", &rows, &why) == 0)
                FUZZ_CHECK(rows.len > 0 && ((struct offset_row *)rows.data)->offset >= 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        char path[32];
        int fd = file_of_input(data, size, path);

        check_partitions(path, true);
        check_partitions(path, false);
        check_topics(path);
        check_state_log(path);
        check_offsets(data, size);
        (void)close(fd);
        return 0;
}
