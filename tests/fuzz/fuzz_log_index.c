/* A program of steps on an offset index or a time index, beside a plain array that is to know the same:
 * entries appended, looked up, cut off, written out and loaded again, also when the file holds foreign bytes.
 * The first byte chooses the kind, the second how many foreign bytes follow. */
#include "fuzz.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/fs.h"
#include "kit.h"
#include "log/sparse_index.h"

#define MAX_STEPS 2000

struct entry {
        int64_t key; /* the timestamp, or the offset */
        int32_t offset, position;
};

static struct {
        char path[64];
        struct sparse_index index;
        struct entry entries[MAX_STEPS];
        size_t n;
        bool times;
} f;

static void put(const uint8_t *data, size_t n)
{
        cleanup_with(closep) int fd = open(f.path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

        FUZZ_CHECK(fd >= 0 && fs_write_full(fd, data, n) == 0);
}

/* --- what the array says --- */

static const struct entry *last(void)
{
        return f.n > 0 ? &f.entries[f.n - 1] : NULL;
}

static const struct entry *floor_of(int64_t key)
{
        const struct entry *found = NULL;

        for (size_t i = 0; i < f.n && f.entries[i].key <= key; i++)
                found = &f.entries[i];
        return found;
}

/* --- the same of both --- */

static void append(int32_t step, int32_t more)
{
        const struct entry *before = last();
        struct entry e = {.key = before ? before->key + step - 4 : step,
                          .offset = before ? before->offset + more - 2 : more};

        if (!f.times)
                e = (struct entry){.key = e.offset, .offset = e.offset, .position = step};
        if (e.offset < 0 || e.key < 0)
                return;
        if (f.times)
                time_index_append(&f.index, f.path, e.key, e.offset);
        else
                offset_index_append(&f.index, f.path, e.offset, e.position);
        if (!before || (e.key > before->key && e.offset > before->offset))
                f.entries[f.n++] = e;
}

static void look_up(int64_t key)
{
        const struct entry *e = floor_of(key);
        int32_t offset;
        int64_t timestamp;

        if (f.times) {
                int r = time_index_floor(&f.index, f.path, key, &timestamp, &offset);

                FUZZ_CHECK(e ? r == 0 && timestamp == e->key && offset == e->offset : r == -ENOENT);
        } else {
                struct offset_entry found = {0};

                FUZZ_CHECK(offset_index_floor(&f.index, f.path, (int32_t)key, &found) == 0);
                FUZZ_CHECK(found.position == (e ? e->position : 0) && found.offset == (e ? e->offset : 0));
        }
}

static void look_at_last(void)
{
        const struct entry *e = last();
        int32_t offset, position = 0;
        int64_t key = 0;
        int r = f.times ? time_index_last(&f.index, f.path, &key, &offset)
                        : offset_index_last(&f.index, f.path, &offset, &position);

        FUZZ_CHECK(e ? r == 0 && offset == e->offset && position == e->position : r == -ENOENT);
        FUZZ_CHECK(!e || !f.times || key == e->key);
}

static void cut(int32_t offset)
{
        FUZZ_CHECK(sparse_index_truncate(&f.index, f.path, offset) == 0);
        while (f.n > 0 && f.entries[f.n - 1].offset >= offset)
                f.n--;
}

static void load_again(void)
{
        FUZZ_CHECK(sparse_index_write(&f.index, f.path) == 0);
        sparse_index_done(&f.index);
        if (access(f.path, F_OK) == 0)
                FUZZ_CHECK(sparse_index_check(&f.index, f.path) == 0);
        else
                FUZZ_CHECK(f.n == 0 && sparse_index_reset(&f.index, f.path) == 0);
}

static void step(struct input *in)
{
        int32_t what = take(in);

        switch (what % 8) {
        case 0:
                look_up(take(in) * (int64_t)f.n / 16);
                break;
        case 1:
                cut(take(in) * (int32_t)f.n / 16);
                break;
        case 2:
                load_again();
                break;
        case 3:
                for (int32_t i = take(in); i > 0 && f.n < MAX_STEPS; i--)
                        append(5 + what / 8, 3);
                break;
        case 4:
                FUZZ_CHECK(sparse_index_reset(&f.index, f.path) == 0);
                f.n = 0;
                break;
        default:
                if (f.n < MAX_STEPS)
                        append(what / 8, take(in) % 8);
        }
        look_at_last();
}

/* Nothing is known of what foreign bytes answer, but that they answer. */
static void ask_foreign(int32_t number)
{
        int32_t offset;
        int64_t timestamp;

        (void)!offset_index_floor(&f.index, f.path, number, &(struct offset_entry){0});
        (void)!time_index_floor(&f.index, f.path, number, &timestamp, &offset);
        (void)!sparse_index_truncate(&f.index, f.path, number);
        offset_index_append(&f.index, f.path, number, 1);
        (void)!sparse_index_write(&f.index, f.path);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        struct input in = {.at = data, .end = data + size};
        size_t foreign;

        (void)snprintf(f.path, sizeof(f.path), "%s/stepdown-fuzz-index-%d", memory_dir(), (int)getpid());
        f.times = take(&in) % 2;
        f.n = 0;
        foreign = MIN((size_t)take(&in), (size_t)(in.end - in.at));
        sparse_index_init(&f.index, f.times ? TIME_INDEX_ENTRY : OFFSET_INDEX_ENTRY);
        if (foreign > 0) {
                put(in.at, foreign);
                in.at += foreign;
                (void)!sparse_index_check(&f.index, f.path);
                ask_foreign(take(&in));
        }
        FUZZ_CHECK(sparse_index_reset(&f.index, f.path) == 0);
        for (int i = 0; i < MAX_STEPS && in.at < in.end; i++)
                step(&in);
        sparse_index_done(&f.index);
        (void)unlink(f.path); /* perhaps never written */
        return 0;
}
