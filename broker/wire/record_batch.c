#include "wire/record_batch.h"

#include "wire/crc32c.h"
#include "wire/cursor.h"

/* Offsets of the header's fields; the layout is drawn in the header file. */
enum {
        AT_BASE_OFFSET = 0,
        AT_LENGTH = 8,
        AT_LEADER_EPOCH = 12,
        AT_MAGIC = 16,
        AT_CRC = 17,
        AT_ATTRIBUTES = 21, /* the CRC begins here */
        AT_LAST_OFFSET_DELTA = 23,
        AT_BASE_TIMESTAMP = 27,
        AT_MAX_TIMESTAMP = 35,
        AT_PRODUCER_ID = 43,
        AT_PRODUCER_EPOCH = 51,
        AT_BASE_SEQUENCE = 53,
        AT_N_RECORDS = 57,
};

/* CRC, magic, attributes, two empty fields: the shortest message of the formats before v2. */
#define MIN_LEGACY_LENGTH 14

int record_batch_parse(const void *data, size_t len, struct record_batch *ret)
{
        const uint8_t *p = data;
        int32_t length;

        if (len < RECORD_BATCH_PREFIX_BYTES)
                return -ENODATA;
        length = (int32_t)load_be32(p + AT_LENGTH);
        if (length < MIN_LEGACY_LENGTH)
                return -EBADMSG;
        if (len <= AT_MAGIC)
                return -ENODATA;
        if (p[AT_MAGIC] != RECORD_BATCH_MAGIC)
                return -EPROTO;
        if (length < RECORD_BATCH_HEADER_BYTES - RECORD_BATCH_PREFIX_BYTES)
                return -EBADMSG;
        if (len - RECORD_BATCH_PREFIX_BYTES < (size_t)length)
                return -ENODATA;

        *ret = (struct record_batch){
                .data = p,
                .size = RECORD_BATCH_PREFIX_BYTES + (size_t)length,
                .base_offset = (int64_t)load_be64(p + AT_BASE_OFFSET),
                .length = length,
                .leader_epoch = (int32_t)load_be32(p + AT_LEADER_EPOCH),
                .magic = (int8_t)p[AT_MAGIC],
                .crc = load_be32(p + AT_CRC),
                .attributes = (int16_t)load_be16(p + AT_ATTRIBUTES),
                .last_offset_delta = (int32_t)load_be32(p + AT_LAST_OFFSET_DELTA),
                .base_timestamp = (int64_t)load_be64(p + AT_BASE_TIMESTAMP),
                .max_timestamp = (int64_t)load_be64(p + AT_MAX_TIMESTAMP),
                .producer_id = (int64_t)load_be64(p + AT_PRODUCER_ID),
                .producer_epoch = (int16_t)load_be16(p + AT_PRODUCER_EPOCH),
                .base_sequence = (int32_t)load_be32(p + AT_BASE_SEQUENCE),
                .n_records = (int32_t)load_be32(p + AT_N_RECORDS),
        };
        return 0;
}

static uint32_t compute_crc(const uint8_t *data, size_t size)
{
        return crc32c(0, data + AT_ATTRIBUTES, size - AT_ATTRIBUTES);
}

int record_batch_check(const struct record_batch *b)
{
        if (compute_crc(b->data, b->size) != b->crc)
                return -EBADMSG;
        if (b->last_offset_delta < 0 || b->n_records < 0 || b->n_records - 1 > b->last_offset_delta)
                return -EBADMSG;
        return b->base_offset > INT64_MAX - b->last_offset_delta ? -EBADMSG : 0;
}

const char *record_batch_header_fault(const struct record_batch *b)
{
        if (b->n_records < 1)
                return "the batch header claims no records";
        if (b->n_records > RECORD_BATCH_MAX_RECORDS)
                return "the batch header claims more records than the limit of 16777216";
        if (b->n_records - 1 != b->last_offset_delta)
                return "the record count in the batch header does not match its last offset delta";
        if (b->attributes & (RECORD_ATTR_CONTROL | RECORD_ATTR_LOG_APPEND_TIME | RECORD_ATTR_DELETE_HORIZON))
                return "only a broker may set the control, log append time or delete horizon attribute";
        if (b->producer_id >= 0 && (b->producer_epoch < 0 || b->base_sequence < 0))
                return "a batch with a producer ID needs a producer epoch and a sequence number";
        if (b->producer_id < 0 && b->attributes & RECORD_ATTR_TRANSACTIONAL)
                return "a transactional batch needs a producer ID";
        return NULL;
}

int record_batch_check_produced(const struct record_batch *b)
{
        int r;

        r = record_batch_check(b);
        if (r < 0) /* producers resend a corrupt batch, which helps only if it was damaged on the way */
                return compute_crc(b->data, b->size) == b->crc ? -EINVAL : r;
        if (record_batch_header_fault(b))
                return -EINVAL;
        return record_batch_codec(b) >= N_RECORD_CODECS ? -ENOPROTOOPT : 0;
}

/* Sums of timestamps from outside may wrap; they must not be undefined. */
static int64_t add_wrapping(int64_t a, int64_t b)
{
        return (int64_t)((uint64_t)a + (uint64_t)b);
}

int record_check(const struct record_batch *b, const struct record *record, const struct record_rules *rules)
{
        int64_t timestamp = add_wrapping(b->base_timestamp, record->timestamp_delta);

        if (rules->keyed && record->key.len < 0)
                return -EINVAL;
        if (timestamp != RECORD_NO_TIMESTAMP &&
            (timestamp < rules->earliest_ms || timestamp > rules->latest_ms))
                return -ETIME;
        return 0;
}

inlines_callees int record_batch_check_records(const struct record_batch *b, struct record_iter it,
                                               const struct record_rules *rules, int64_t *ret_max_timestamp)
{
        int64_t max = RECORD_NO_TIMESTAMP;
        struct record record;
        int r;

        for (int32_t i = 0; (r = record_iter_next(&it, &record)) > 0; i++) {
                /* In order and without gaps: whoever finds a record by counting relies on it. */
                r = record.offset_delta == i ? record_check(b, &record, rules) : -EINVAL;
                if (r < 0)
                        return r;
                max = MAX(max, add_wrapping(b->base_timestamp, record.timestamp_delta));
        }
        *ret_max_timestamp = max;
        return r < 0 ? -EINVAL : 0;
}

void record_batch_set_base_offset(uint8_t *data, int64_t base_offset)
{
        store_be64(data + AT_BASE_OFFSET, (uint64_t)base_offset);
}

void record_batch_set_leader_epoch(uint8_t *data, int32_t leader_epoch)
{
        store_be32(data + AT_LEADER_EPOCH, (uint32_t)leader_epoch);
}

void record_batch_set_max_timestamp(uint8_t *data, struct record_batch *b, int64_t timestamp,
                                    bool log_append_time)
{
        if (b->max_timestamp == timestamp && !log_append_time)
                return;
        if (log_append_time)
                b->attributes |= RECORD_ATTR_LOG_APPEND_TIME;
        b->max_timestamp = timestamp;
        store_be16(data + AT_ATTRIBUTES, (uint16_t)b->attributes);
        store_be64(data + AT_MAX_TIMESTAMP, (uint64_t)timestamp);
        b->crc = compute_crc(data, b->size);
        store_be32(data + AT_CRC, b->crc);
}

int record_batch_iter_next(struct record_batch_iter *it, struct record_batch *ret)
{
        int r;

        r = record_batch_parse(it->pos, (size_t)(it->end - it->pos), ret);
        if (r < 0)
                return r == -ENODATA ? 0 : r;
        it->pos += ret->size;
        return 1;
}

/* A varint length and as many bytes. Null is -1. */
static int get_slice(struct cursor *c, struct wire_bytes *ret)
{
        int32_t len;

        if (cursor_get_varint(c, &len) < 0 || len < -1)
                return -EBADMSG;
        *ret = (struct wire_bytes){.len = len};
        return len < 0 ? 0 : cursor_take(c, (size_t)len, &ret->data);
}

/* Headers are only checked and skipped: the broker never looks into them. */
static int get_headers(struct cursor *c, struct record *ret)
{
        struct wire_bytes key, value;

        if (cursor_get_varint(c, &ret->n_headers) < 0 || ret->n_headers < 0)
                return -EBADMSG;
        ret->headers = c->pos;
        for (int32_t i = 0; i < ret->n_headers; i++)
                if (get_slice(c, &key) < 0 || key.len < 0 || get_slice(c, &value) < 0)
                        return -EBADMSG;
        ret->headers_len = (size_t)(c->pos - ret->headers);
        return 0;
}

bool record_take_header(struct record *r, struct wire_bytes *ret_key, struct wire_bytes *ret_value)
{
        struct cursor c = cursor_of(r->headers, r->headers_len);

        if (r->n_headers == 0 || get_slice(&c, ret_key) < 0 || get_slice(&c, ret_value) < 0)
                return false;
        r->n_headers--;
        r->headers = c.pos;
        r->headers_len = cursor_left(&c);
        return true;
}

static int get_record(struct cursor *c, struct record *ret)
{
        if (cursor_get_int8(c, &ret->attributes) < 0 || cursor_get_varlong(c, &ret->timestamp_delta) < 0 ||
            cursor_get_varint(c, &ret->offset_delta) < 0 || get_slice(c, &ret->key) < 0 ||
            get_slice(c, &ret->value) < 0 || get_headers(c, ret) < 0)
                return -EBADMSG;
        return cursor_left(c) == 0 ? 0 : -EBADMSG;
}

int record_iter_next(struct record_iter *it, struct record *ret)
{
        struct cursor c = {.pos = it->pos, .end = it->end}, body;
        const uint8_t *p;
        int32_t len;

        if (it->left <= 0)
                return cursor_left(&c) == 0 ? 0 : -EBADMSG;
        if (cursor_get_varint(&c, &len) < 0 || len < 0 || cursor_take(&c, (size_t)len, &p) < 0)
                return -EBADMSG;
        body = cursor_of(p, (size_t)len);
        if (get_record(&body, ret) < 0)
                return -EBADMSG;
        it->pos = c.pos;
        it->left--;
        return 1;
}

/* --- building --- */

#define VARINT_MAX_BYTES 10

static size_t format_varlong(int64_t v, uint8_t out[VARINT_MAX_BYTES])
{
        uint64_t zigzag = (uint64_t)v << 1 ^ (uint64_t)(v >> 63);
        size_t n = 0;

        for (; zigzag >= 0x80; zigzag >>= 7)
                out[n++] = (uint8_t)(zigzag | 0x80);
        out[n++] = (uint8_t)zigzag;
        return n;
}

static int put_varlong(struct buf *out, int64_t v)
{
        uint8_t bytes[VARINT_MAX_BYTES];

        return buf_append(out, bytes, format_varlong(v, bytes));
}

static int put_slice(struct buf *out, struct wire_bytes b)
{
        int r;

        r = put_varlong(out, MAX(b.len, -1));
        if (r < 0 || b.len <= 0)
                return r;
        return buf_append(out, b.data, (size_t)b.len);
}

static size_t slice_size(struct wire_bytes b)
{
        uint8_t bytes[VARINT_MAX_BYTES];

        return format_varlong(MAX(b.len, -1), bytes) + (size_t)MAX(b.len, 0);
}

int record_append(const struct record *r, int64_t timestamp_delta, struct buf *out)
{
        uint8_t bytes[VARINT_MAX_BYTES];
        size_t size = 1 + format_varlong(timestamp_delta, bytes) + format_varlong(r->offset_delta, bytes) +
                      slice_size(r->key) + slice_size(r->value) + format_varlong(r->n_headers, bytes) +
                      r->headers_len;
        int e = put_varlong(out, (int64_t)size);

        if (e == 0)
                e = buf_append(out, &r->attributes, 1);
        if (e == 0)
                e = put_varlong(out, timestamp_delta);
        if (e == 0)
                e = put_varlong(out, r->offset_delta);
        if (e == 0)
                e = put_slice(out, r->key);
        if (e == 0)
                e = put_slice(out, r->value);
        if (e == 0)
                e = put_varlong(out, r->n_headers);
        return e == 0 && r->headers_len > 0 ? buf_append(out, r->headers, r->headers_len) : e;
}

int record_batch_append_changed(const struct record_batch *b, const struct record_batch_body *body,
                                struct buf *out)
{
        size_t start = out->len, size = RECORD_BATCH_HEADER_BYTES + body->len;
        uint8_t *p;
        int r = size > (size_t)INT32_MAX ? -EMSGSIZE : buf_reserve(out, size);

        if (r < 0)
                return r;
        p = out->data + start;
        memcpy(p, b->data, RECORD_BATCH_HEADER_BYTES);
        if (body->len > 0)
                memcpy(p + RECORD_BATCH_HEADER_BYTES, body->records, body->len);
        store_be32(p + AT_LENGTH, (uint32_t)(size - RECORD_BATCH_PREFIX_BYTES));
        store_be16(p + AT_ATTRIBUTES, (uint16_t)body->attributes);
        store_be64(p + AT_BASE_TIMESTAMP, (uint64_t)body->base_timestamp);
        store_be64(p + AT_MAX_TIMESTAMP, (uint64_t)body->max_timestamp);
        store_be32(p + AT_N_RECORDS, (uint32_t)body->n_records);
        store_be32(p + AT_CRC, compute_crc(p, size));
        out->len += size;
        return 0;
}

static int put_record(struct buf *out, const struct record_batch_spec *batch, const struct record_spec *s,
                      int64_t timestamp_delta, size_t offset_delta)
{
        uint8_t bytes[VARINT_MAX_BYTES];
        size_t size = 1 + format_varlong(timestamp_delta, bytes) +
                      format_varlong((int64_t)offset_delta, bytes) + slice_size(s->key) +
                      slice_size(s->value) + format_varlong((int64_t)batch->n_headers, bytes);
        int r;

        for (size_t i = 0; i < batch->n_headers; i++)
                size += slice_size(batch->headers[i].key) + slice_size(batch->headers[i].value);
        r = put_varlong(out, (int64_t)size);
        if (r == 0)
                r = buf_append(out, "", 1); /* attributes: none are defined */
        if (r == 0)
                r = put_varlong(out, timestamp_delta);
        if (r == 0)
                r = put_varlong(out, (int64_t)offset_delta);
        if (r == 0)
                r = put_slice(out, s->key);
        if (r == 0)
                r = put_slice(out, s->value);
        if (r == 0)
                r = put_varlong(out, (int64_t)batch->n_headers);
        for (size_t i = 0; r == 0 && i < batch->n_headers; i++)
                r = put_slice(out, batch->headers[i].key) ?: put_slice(out, batch->headers[i].value);
        return r;
}

static void fill_header(uint8_t *p, size_t size, const struct record_batch_spec *spec, int64_t base_timestamp,
                        int64_t max_timestamp, size_t n)
{
        store_be64(p + AT_BASE_OFFSET, (uint64_t)spec->base_offset);
        store_be32(p + AT_LENGTH, (uint32_t)(size - RECORD_BATCH_PREFIX_BYTES));
        store_be32(p + AT_LEADER_EPOCH, (uint32_t)spec->leader_epoch);
        p[AT_MAGIC] = RECORD_BATCH_MAGIC;
        store_be16(p + AT_ATTRIBUTES, (uint16_t)spec->attributes);
        store_be32(p + AT_LAST_OFFSET_DELTA, (uint32_t)(n - 1));
        store_be64(p + AT_BASE_TIMESTAMP, (uint64_t)base_timestamp);
        store_be64(p + AT_MAX_TIMESTAMP, (uint64_t)max_timestamp);
        store_be64(p + AT_PRODUCER_ID, (uint64_t)spec->producer_id);
        store_be16(p + AT_PRODUCER_EPOCH, (uint16_t)spec->producer_epoch);
        store_be32(p + AT_BASE_SEQUENCE, (uint32_t)spec->base_sequence);
        store_be32(p + AT_N_RECORDS, (uint32_t)n);
        store_be32(p + AT_CRC, compute_crc(p, size));
}

int record_batch_build(const struct record_batch_spec *spec, const struct record_spec *records, size_t n,
                       struct buf *out)
{
        int64_t base = records[0].timestamp_ms, max = base;
        size_t start = out->len;
        int r;

        r = buf_append(out, (const uint8_t[RECORD_BATCH_HEADER_BYTES]){0}, RECORD_BATCH_HEADER_BYTES);
        for (size_t i = 0; r == 0 && i < n; i++) {
                r = put_record(out, spec, &records[i], records[i].timestamp_ms - base, i);
                max = MAX(max, records[i].timestamp_ms);
        }
        if (r == 0 && out->len - start > (size_t)INT32_MAX)
                r = -EMSGSIZE;
        if (r < 0) {
                out->len = start;
                return r;
        }
        fill_header(out->data + start, out->len - start, spec, base, max, n);
        return 0;
}

int record_batch_append_empty(int64_t base_offset, int32_t last_offset_delta, int32_t leader_epoch,
                              struct buf *out)
{
        struct record_batch_spec spec = RECORD_BATCH_SPEC_PLAIN;
        uint8_t header[RECORD_BATCH_HEADER_BYTES] = {0};

        spec.base_offset = base_offset;
        spec.leader_epoch = leader_epoch;
        fill_header(header, sizeof(header), &spec, RECORD_NO_TIMESTAMP, RECORD_NO_TIMESTAMP,
                    (size_t)last_offset_delta + 1);
        store_be32(header + AT_N_RECORDS, 0);
        store_be32(header + AT_CRC, compute_crc(header, sizeof(header)));
        return buf_append(out, header, sizeof(header));
}
