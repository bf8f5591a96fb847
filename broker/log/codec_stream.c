#include "log/codec_stream.h"

#define ZLIB_CONST

#include <endian.h>
#include <errno.h>
#include <lz4frame.h>
#include <snappy-c.h>
#include <stdatomic.h>
#include <string.h>
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "wire/record_batch.h"

#define STEP 65536

static size_t room(const struct buf *b)
{
        return b->cap - b->len;
}

/* Make room for some output, less than a whole step when the ceiling is near. */
static int grow(struct buf *out)
{
        int r = buf_reserve(out, STEP);

        return r == -EMSGSIZE ? buf_reserve(out, 1) : r;
}

static int skip(struct cursor *c, size_t n)
{
        const uint8_t *skipped;

        return cursor_take(c, n, &skipped);
}

/* An integer of @n bytes, at most four. */
static int get_little_endian(struct cursor *c, size_t n, uint32_t *ret)
{
        const uint8_t *p;
        uint32_t value = 0;

        if (cursor_take(c, n, &p) < 0)
                return -EBADMSG;
        memcpy(&value, p, n);
        *ret = le32toh(value);
        return 0;
}

static bool starts_with(const struct cursor *c, const char *magic, size_t n)
{
        return cursor_left(c) >= n && memcmp(c->pos, magic, n) == 0;
}

/* Walks the output, so call it only once per batch. */
static bool has_all_stored_records(const struct codec_stream *s)
{
        struct record_iter it = {.pos = s->out->data, .left = s->n_stored};
        struct record record;
        int r;

        if (s->n_stored == 0 || s->out->len == 0)
                return false;
        it.end = it.pos + s->out->len;
        do
                r = record_iter_next(&it, &record);
        while (r > 0);
        return r == 0;
}

/* --- gzip (RFC 1952): any number of members --- */

#define GZIP_MAGIC      "\x1f\x8b\x08"
#define GZIP_HEAD_BYTES 10

enum { GZIP_HEADER_CRC = 2, GZIP_EXTRA = 4, GZIP_NAME = 8, GZIP_COMMENT = 16 };

static int skip_string(struct cursor *c)
{
        return skip(c, strnlen((const char *)c->pos, cursor_left(c)) + 1);
}

/* Whether a valid header was skipped. zlib's own parser rejects the reserved flags, which Java ignores. */
static bool gzip_skip_header(struct cursor *c)
{
        const uint8_t *head;
        uint32_t n, crc;

        if (!starts_with(c, GZIP_MAGIC, strlen(GZIP_MAGIC)) || cursor_take(c, GZIP_HEAD_BYTES, &head) < 0)
                return false;
        if (head[3] & GZIP_EXTRA && (get_little_endian(c, 2, &n) < 0 || skip(c, n) < 0))
                return false;
        if (head[3] & GZIP_NAME && skip_string(c) < 0)
                return false;
        if (head[3] & GZIP_COMMENT && skip_string(c) < 0)
                return false;
        if (!(head[3] & GZIP_HEADER_CRC))
                return true;
        n = (uint32_t)(c->pos - head);
        return get_little_endian(c, 2, &crc) == 0 && crc == (uint16_t)crc32(0, head, n);
}

static int unzip(z_stream *z, struct buf *out)
{
        for (;;) {
                size_t n;
                int r = grow(out), status;

                if (r < 0)
                        return r;
                n = room(out);
                z->next_out = out->data + out->len;
                z->avail_out = (uInt)n;
                status = inflate(z, Z_NO_FLUSH);
                out->len += n - z->avail_out;
                if (status == Z_STREAM_END)
                        return 0;
                if (status == Z_MEM_ERROR)
                        return -ENOMEM;
                if (status != Z_OK)
                        return -EBADMSG; /* also Z_BUF_ERROR: the input ended early */
        }
}

static int gzip_read_member(struct codec_stream *s, z_stream *z)
{
        size_t start = s->out->len;
        uint32_t crc, size;
        int r;

        (void)inflateReset(z); /* fails only without inflateInit2() */
        z->next_in = s->in.pos;
        z->avail_in = (uInt)cursor_left(&s->in);
        r = unzip(z, s->out);
        if (r < 0)
                return r;
        s->in.pos = z->next_in;
        if (get_little_endian(&s->in, 4, &crc) < 0 || get_little_endian(&s->in, 4, &size) < 0)
                return -EBADMSG; /* truncated */
        return size == s->out->len - start && crc == crc32(0, s->out->data + start, size) ? 0 : -EBADMSG;
}

int codec_stream_read_gzip(struct codec_stream *s)
{
        z_stream z = {0};
        int r;

        if (!gzip_skip_header(&s->in))
                return -EBADMSG; /* not gzip */
        if (inflateInit2(&z, -MAX_WBITS) != Z_OK)
                return -ENOMEM;
        r = gzip_read_member(s, &z);
        if (cursor_left(&s->in) > 0 && !has_all_stored_records(s))
                while (r == 0 && gzip_skip_header(&s->in)) /* Java ignores a rest that is no member */
                        r = gzip_read_member(s, &z);
        (void)inflateEnd(&z);
        return r;
}

/* --- snappy: one block, or snappy-java's streams, each a header and then blocks with their lengths --- */

#define XERIAL_MAGIC       "\x82SNAPPY"
#define XERIAL_HEAD_BYTES  16   /* magic, version, lowest compatible version */
#define XERIAL_MAX_HEADERS 1000 /* in a row */

static int snappy_block(const char *data, size_t len, struct buf *out)
{
        size_t n;
        int r;

        if (snappy_uncompressed_length(data, len, &n) != SNAPPY_OK)
                return -EBADMSG;
        /* The length is the sender's word: a block of this size cannot unpack to more than 64 bytes for 3. */
        if (n / 32 > len)
                return -EBADMSG;
        r = buf_reserve(out, MAX(n, (size_t)1)); /* so that there is an address to write nothing to */
        if (r < 0)
                return r;
        if (snappy_uncompress(data, len, (char *)out->data + out->len, &n) != SNAPPY_OK)
                return -EBADMSG;
        out->len += n;
        return 0;
}

static int xerial_skip_later_header(struct cursor *c)
{
        const uint8_t *head;

        if (cursor_take(c, XERIAL_HEAD_BYTES, &head) < 0)
                return -EBADMSG; /* truncated */
        /* Java may or may not continue after a wrong magic, so nothing may follow it. */
        if (memcmp(head, XERIAL_MAGIC, sizeof(XERIAL_MAGIC)) != 0)
                return cursor_left(c) == 0 ? 0 : -EBADMSG;
        /* Java checks the version in every header but the first. */
        return (int32_t)load_be32(head + sizeof(XERIAL_MAGIC)) >= 1 ? 0 : -EBADMSG;
}

static int xerial_read_block(struct codec_stream *s)
{
        const uint8_t *block;
        int32_t n;

        if (cursor_get_int32(&s->in, &n) < 0 || n < 0 || cursor_take(&s->in, (size_t)n, &block) < 0)
                return -EBADMSG; /* truncated */
        return snappy_block((const char *)block, (size_t)n, s->out);
}

int codec_stream_read_snappy(struct codec_stream *s)
{
        int r = 0, n_headers = 0;

        if (!starts_with(&s->in, XERIAL_MAGIC, sizeof(XERIAL_MAGIC)) || skip(&s->in, XERIAL_HEAD_BYTES) < 0)
                return snappy_block((const char *)s->in.pos, cursor_left(&s->in), s->out);
        while (r == 0 && cursor_left(&s->in) >= sizeof(int32_t)) { /* Java ignores an incomplete length */
                n_headers = starts_with(&s->in, XERIAL_MAGIC, sizeof(int32_t)) ? n_headers + 1 : 0;
                if (n_headers > XERIAL_MAX_HEADERS)
                        return -EBADMSG; /* Java recurses for each, until its stack overflows */
                r = n_headers > 0 ? xerial_skip_later_header(&s->in) : xerial_read_block(s);
        }
        return r;
}

/* --- lz4: one frame; Java ignores what follows it --- */

#define LZ4_MAGIC     "\x04\x22\x4d\x18"
#define LZ4_SIZE_MASK 0x7fffffffu /* the other bit marks an uncompressed block */

enum { LZ4_DICTIONARY = 1, LZ4_CHECKSUM = 4, LZ4_BLOCK_CHECKSUM = 16, LZ4_INDEPENDENT = 32 };

/* The length of the checksum that @flag announces. */
static size_t lz4_checksum_bytes(uint8_t flags, uint8_t flag)
{
        return flags & flag ? sizeof(uint32_t) : 0;
}

/* Consumes a byte of that output, so the caller cannot continue if there is any. */
static bool lz4_has_output(LZ4F_dctx *ctx)
{
        size_t in = 0, n = 1;
        uint8_t byte;

        return LZ4F_isError(LZ4F_decompress(ctx, &byte, &n, "", &in, NULL)) || n > 0;
}

/* Pass the next @len bytes to the library, and collect all their output. */
static int lz4_feed(struct codec_stream *s, LZ4F_dctx *ctx, size_t len)
{
        if (len > cursor_left(&s->in))
                return -EBADMSG; /* truncated */
        do {
                size_t in = len, n, hint;
                int r = grow(s->out);

                if (r == -EMSGSIZE && len == 0 && !lz4_has_output(ctx))
                        return 0; /* the output fits exactly */
                if (r < 0)
                        return r;
                n = room(s->out);
                hint = LZ4F_decompress(ctx, s->out->data + s->out->len, &n, s->in.pos, &in, NULL);
                /* The library's stable interface has only the names of its errors. */
                if (LZ4F_isError(hint))
                        return strcmp(LZ4F_getErrorName(hint), "ERROR_allocation_failed") == 0 ? -ENOMEM
                                                                                               : -EBADMSG;
                s->out->len += n;
                s->in.pos += in;
                len -= in;
        } while (len > 0 || room(s->out) == 0);
        return 0;
}

/* The library never gets the end mark, at which it would verify the content's size and checksum. Java
 * verifies neither, and also stops at the first empty block, where the library continues. */
static int lz4_read_blocks(struct codec_stream *s, LZ4F_dctx *ctx, uint8_t flags)
{
        bool past_empty = false;

        for (;;) {
                struct cursor ahead = s->in;
                size_t before = s->out->len;
                uint32_t head, size;
                int r;

                if (get_little_endian(&ahead, sizeof(head), &head) < 0)
                        return -EBADMSG; /* no end mark */
                size = head & LZ4_SIZE_MASK;
                if (head == 0 || (size == 0 && s->n_stored == 0))
                        return skip(&ahead, lz4_checksum_bytes(flags, LZ4_CHECKSUM));
                r = lz4_feed(s, ctx, sizeof(head) + size + lz4_checksum_bytes(flags, LZ4_BLOCK_CHECKSUM));
                if (s->out->len == before && !past_empty) {
                        if (s->n_stored == 0)
                                return r;
                        if (has_all_stored_records(s))
                                return 0;
                        past_empty = true;
                }
                if (r < 0)
                        return r;
        }
}

int codec_stream_read_lz4(struct codec_stream *s)
{
        LZ4F_dctx *ctx;
        uint8_t flags;
        int r;

        if (!starts_with(&s->in, LZ4_MAGIC, strlen(LZ4_MAGIC)) || cursor_left(&s->in) < LZ4F_HEADER_SIZE_MIN)
                return -EBADMSG; /* Java knows neither skippable nor legacy frames */
        flags = s->in.pos[strlen(LZ4_MAGIC)];
        if (s->n_stored == 0 && (!(flags & LZ4_INDEPENDENT) || flags & LZ4_DICTIONARY))
                return -EINVAL; /* Java implements neither linked blocks nor dictionaries */
        if (LZ4F_isError(LZ4F_createDecompressionContext(&ctx, LZ4F_VERSION)))
                return -ENOMEM;
        r = lz4_feed(s, ctx, LZ4F_headerSize(s->in.pos, cursor_left(&s->in)));
        if (r == 0)
                r = lz4_read_blocks(s, ctx, flags);
        (void)LZ4F_freeDecompressionContext(ctx);
        return r;
}

/* --- zstd (RFC 8878): any number of frames, and nothing else --- */

#define SINGLE_SEGMENT    0x20 /* a frame's flag: its window is its content */
#define JAVA_BUFFER_BYTES 16384
#define SPARE_MAX_BYTES   ((size_t)3 << 20) /* zstd's default level has a window of 2 MiB */

static int zstd_read_frame(struct codec_stream *s, ZSTD_DCtx *ctx)
{
        ZSTD_inBuffer in = {.src = s->in.pos, .size = cursor_left(&s->in)};
        struct cursor ahead = s->in;
        size_t most = SIZE_MAX;
        uint32_t magic, flags;

        if (get_little_endian(&ahead, 4, &magic) < 0 || get_little_endian(&ahead, 1, &flags) < 0)
                return -EBADMSG; /* truncated */
        if (s->n_stored == 0 && magic != ZSTD_MAGICNUMBER &&
            (magic & ZSTD_MAGIC_SKIPPABLE_MASK) != ZSTD_MAGIC_SKIPPABLE_START)
                return -EBADMSG; /* the library may read the formats before zstd 0.8, but Kafka's does not */
        /* The library ignores the window of a frame that fits the first output buffer, so use Java's size. */
        if (s->n_stored == 0 && !(flags & SINGLE_SEGMENT))
                most = JAVA_BUFFER_BYTES;
        for (size_t hint = 1; hint != 0; most = SIZE_MAX) {
                ZSTD_outBuffer o;
                size_t before = in.pos;
                int r = grow(s->out);

                if (r < 0)
                        return r;
                o = (ZSTD_outBuffer){.dst = s->out->data + s->out->len, .size = MIN(room(s->out), most)};
                hint = ZSTD_decompressStream(ctx, &o, &in);
                if (ZSTD_getErrorCode(hint) == ZSTD_error_memory_allocation)
                        return -ENOMEM;
                if (ZSTD_isError(hint) || (hint != 0 && o.pos == 0 && in.pos == before))
                        return -EBADMSG; /* damaged or truncated */
                s->out->len += o.pos;
        }
        return skip(&s->in, in.pos);
}

/* Creating a context executes CPUID, which a hypervisor has to emulate, so one is kept for the next batch. */
int codec_stream_read_zstd(struct codec_stream *s)
{
        static ZSTD_DCtx *_Atomic spare;
        ZSTD_DCtx *ctx = atomic_exchange(&spare, NULL);
        int r;

        if (!ctx)
                ctx = ZSTD_createDCtx();
        if (!ctx)
                return -ENOMEM;
        r = zstd_read_frame(s, ctx);
        if (cursor_left(&s->in) > 0 && !has_all_stored_records(s))
                while (r == 0 && cursor_left(&s->in) > 0)
                        r = zstd_read_frame(s, ctx);
        /* After an error the context is in the middle of a frame. */
        if (r == 0 && ZSTD_sizeof_DCtx(ctx) <= SPARE_MAX_BYTES)
                ctx = atomic_exchange(&spare, ctx);
        (void)ZSTD_freeDCtx(ctx);
        return r;
}
