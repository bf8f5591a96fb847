#include "wire/crc32c.h"

#include <pthread.h>
#include <string.h>

#define POLYNOMIAL 0x82f63b78u /* Castagnoli, bits reversed */

/* tables[k][b]: the remainder of byte b followed by k zero bytes, so that eight bytes are folded at once. */
static uint32_t tables[8][256];
static pthread_once_t tables_once = PTHREAD_ONCE_INIT;

static void build_tables(void)
{
        for (uint32_t b = 0; b < 256; b++) {
                uint32_t crc = b;

                for (int bit = 0; bit < 8; bit++)
                        crc = crc >> 1 ^ (crc & 1 ? POLYNOMIAL : 0);
                tables[0][b] = crc;
        }
        for (int k = 1; k < 8; k++)
                for (uint32_t b = 0; b < 256; b++)
                        tables[k][b] = tables[k - 1][b] >> 8 ^ tables[0][tables[k - 1][b] & 0xff];
}

/* lane_tables[k][b]: what byte k of the remainder, being b, becomes when LANE_BYTES zero bytes follow. */
#define LANE_BYTES 512
static uint32_t lane_tables[4][256];
static pthread_once_t lane_tables_once = PTHREAD_ONCE_INIT;

static uint64_t load_le64(const uint8_t *p)
{
        uint64_t v;

        memcpy(&v, p, sizeof(v));
        return v;
}

uint32_t crc32c_portable(uint32_t crc, const void *data, size_t len)
{
        const uint8_t *p = data;

        (void)pthread_once(&tables_once, build_tables); /* fails only for a bad control block */
        crc = ~crc;
        for (; len >= 8; p += 8, len -= 8) {
                uint64_t v = load_le64(p) ^ crc;

                crc = 0;
                for (int k = 0; k < 8; k++)
                        crc ^= tables[7 - k][v >> (8 * k) & 0xff];
        }
        for (; len > 0; p++, len--)
                crc = crc >> 8 ^ tables[0][(crc ^ *p) & 0xff];
        return ~crc;
}

static uint32_t over_zeros(uint32_t crc, size_t n)
{
        for (; n > 0; n--)
                crc = crc >> 8 ^ tables[0][crc & 0xff];
        return crc;
}

/* The remainder is linear: a byte's is the sum of its bits'. */
static void build_lane_tables(void)
{
        (void)pthread_once(&tables_once, build_tables);
        for (int bit = 0; bit < 32; bit++) {
                uint32_t moved = over_zeros(1U << bit, LANE_BYTES);

                for (uint32_t b = 0; b < 256; b++)
                        if (b >> bit % 8 & 1)
                                lane_tables[bit / 8][b] ^= moved;
        }
}

static uint32_t over_lane(uint32_t crc)
{
        return lane_tables[0][crc & 0xff] ^ lane_tables[1][crc >> 8 & 0xff] ^
               lane_tables[2][crc >> 16 & 0xff] ^ lane_tables[3][crc >> 24];
}

#if defined(__x86_64__)

#define WITH_CRC __attribute__((target("sse4.2")))

static bool has_instruction(void)
{
        return __builtin_cpu_supports("sse4.2");
}

WITH_CRC static inline uint32_t crc_of_8(uint32_t crc, uint64_t bytes)
{
        return (uint32_t)__builtin_ia32_crc32di(crc, bytes);
}

WITH_CRC static inline uint32_t crc_of_1(uint32_t crc, uint8_t byte)
{
        return __builtin_ia32_crc32qi(crc, byte);
}

#elif defined(__aarch64__)

#include <sys/auxv.h>

#define WITH_CRC /* the assembler is told where it is used */

static bool has_instruction(void)
{
        return getauxval(AT_HWCAP) & HWCAP_CRC32;
}

static inline uint32_t crc_of_8(uint32_t crc, uint64_t bytes)
{
        __asm__(".arch_extension crc\n\tcrc32cx %w0, %w0, %x1" : "+r"(crc) : "r"(bytes));
        return crc;
}

static inline uint32_t crc_of_1(uint32_t crc, uint8_t byte)
{
        __asm__(".arch_extension crc\n\tcrc32cb %w0, %w0, %w1" : "+r"(crc) : "r"((uint32_t)byte));
        return crc;
}

#endif

#ifdef WITH_CRC

#define PREFETCH_BYTES 12288

bool crc32c_hardware_available(void)
{
        return has_instruction();
}

/* The instruction takes three cycles and can begin every cycle, so three lanes are as fast as one; each
 * begins from zero, and they are put together as if the ones before had gone on over them. */
WITH_CRC static uint32_t three_lanes(uint32_t crc, const uint8_t *p)
{
        uint32_t a = crc, b = 0, c = 0;

        /* A batch from the page cache is not in the CPU's, and the lanes hide its order from the prefetcher.
         * The next batch usually follows it, and a prefetch cannot fault. */
        uintptr_t ahead = (uintptr_t)p + PREFETCH_BYTES;

        for (const uint8_t *end = p + LANE_BYTES; p < end; p += 8, ahead += 3 * 8) {
                __builtin_prefetch((const void *)ahead, 0, 2); // NOLINT(performance-no-int-to-ptr)
                a = crc_of_8(a, load_le64(p));
                b = crc_of_8(b, load_le64(p + LANE_BYTES));
                c = crc_of_8(c, load_le64(p + 2 * LANE_BYTES));
        }
        return over_lane(over_lane(a) ^ b) ^ c;
}

WITH_CRC uint32_t crc32c_hardware(uint32_t crc, const void *data, size_t len)
{
        const uint8_t *p = data;

        crc = ~crc;
        if (len >= 3 * LANE_BYTES)
                (void)pthread_once(&lane_tables_once, build_lane_tables);
        for (; len >= 3 * LANE_BYTES; p += 3 * LANE_BYTES, len -= 3 * LANE_BYTES)
                crc = three_lanes(crc, p);
        for (; len >= 8; p += 8, len -= 8)
                crc = crc_of_8(crc, load_le64(p));
        for (; len > 0; p++, len--)
                crc = crc_of_1(crc, *p);
        return ~crc;
}

#else

bool crc32c_hardware_available(void)
{
        return false;
}

uint32_t crc32c_hardware(uint32_t crc, const void *data, size_t len)
{
        return crc32c_portable(crc, data, len);
}

#endif

uint32_t crc32c(uint32_t crc, const void *data, size_t len)
{
        return crc32c_hardware_available() ? crc32c_hardware(crc, data, len)
                                           : crc32c_portable(crc, data, len);
}
