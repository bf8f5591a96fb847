/* An allocation fails inside a decompression library. The libraries are shared objects, which --wrap does
 * not reach, so this program replaces malloc(). A sanitizer does the same, and excludes it. */
#include "log_testing.h"

#include <errno.h>
#include <stdlib.h>

#include "log/decompress.h"

static size_t largest = SIZE_MAX; /* allocation that succeeds */

void *glibc_malloc(size_t size) __asm__("__libc_malloc");

__attribute__((visibility("default"))) void *malloc(size_t size)
{
        return size > largest ? NULL : glibc_malloc(size);
}

/* @frame holds the one byte "x". */
static void expect_no_damage(enum record_codec codec, const uint8_t *frame, size_t len)
{
        cleanup_with(buf_donep) struct buf out = {0};
        int r;

        largest = 1 << 20;
        r = decompress(codec, frame, len, 0, &out);
        largest = SIZE_MAX;
        assert_int_equal(r, -ENOMEM);
        assert_int_equal(decompress(codec, frame, len, 0, &out), 0);
        assert_int_equal(out.len, 1);
        assert_int_equal(out.data[0], 'x');
}

static void a_zstd_window_that_cannot_be_allocated_is_no_damage(void **state)
{
        static const uint8_t window_of_8_mib[] = {0x28, 0xb5, 0x2f, 0xfd, 0, 0x68, 0x09, 0, 0, 'x'};

        (void)state;
        expect_no_damage(RECORD_ZSTD, window_of_8_mib, sizeof(window_of_8_mib));
}

static void an_lz4_block_that_cannot_be_allocated_is_no_damage(void **state)
{
        static const uint8_t blocks_of_4_mib[] = {0x04, 0x22, 0x4d, 0x18, 0x60, 0x70, 0x73, 1,
                                                  0,    0,    0x80, 'x',  0,    0,    0,    0};

        (void)state;
        expect_no_damage(RECORD_LZ4, blocks_of_4_mib, sizeof(blocks_of_4_mib));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_zstd_window_that_cannot_be_allocated_is_no_damage),
                cmocka_unit_test(an_lz4_block_that_cannot_be_allocated_is_no_damage),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
