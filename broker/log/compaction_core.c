#include "log/compaction_core.h"

#include <errno.h>

#include "log/compress.h"
#include "log/decompress.h"

/* --- the newest record of each key --- */

int compaction_note_keys(struct key_offsets *newest, const struct record_batch *b, int64_t from,
                         int64_t *ret_offset)
{
        cleanup_with(buf_donep) struct buf unpacked = {0};
        struct record_iter it;
        struct record rec;
        int r;

        if (record_batch_is_control(b))
                return 1;
        r = unpack_records(b, COMPACTION_MAX_UNPACKED, &unpacked, &it);
        if (r == -ENOMEM)
                return r;
        /* A batch that ends early is kept as it is. */
        while (r == 0 && record_iter_next(&it, &rec) > 0) {
                int64_t offset = b->base_offset + rec.offset_delta;

                if (rec.key.len < 0 || offset < from)
                        continue;
                r = key_offsets_put(newest, rec.key.data, (size_t)rec.key.len, offset);
                if (r == -ENOSPC)
                        *ret_offset = offset;
        }
        return r == -ENOSPC ? 0 : r == -ENOMEM ? r : 1;
}

/* --- what is left --- */

struct filtering {
        const struct record_batch *b;
        const struct compaction_rules *rules;
        int64_t horizon; /* of the tombstones in the batch; -1: none was set yet */
        int64_t base_timestamp, max_timestamp;
        int32_t n_kept, n_tombstones, n_purged;
        bool sets_horizon, no_horizon; /* the latter: tombstones stay */
};

static int64_t timestamp_of(const struct record_batch *b, const struct record *rec)
{
        /* Both are the sender's: their sum may wrap. */
        return (int64_t)((uint64_t)b->base_timestamp + (uint64_t)rec->timestamp_delta);
}

static bool expires(const struct filtering *f, const struct record *rec)
{
        return rec->value.len < 0 || record_batch_is_control(f->b);
}

static bool is_obsolete(const struct filtering *f, const struct record *rec)
{
        if (rec->key.len < 0)
                return true; /* nobody could ever replace it */
        return !record_batch_is_control(f->b) &&
               f->b->base_offset + rec->offset_delta <
                       key_offsets_get(f->rules->newest, rec->key.data, (size_t)rec->key.len);
}

/* A horizon that was copied from the leader may pass before this log has lost what the tombstone deletes. */
static bool has_expired(const struct filtering *f)
{
        return f->horizon >= 0 && !f->sets_horizon && f->rules->now_ms >= f->horizon &&
               record_batch_last_offset(f->b) < f->rules->clean_end;
}

static bool is_purged(const struct filtering *f, const struct record *rec)
{
        return expires(f, rec) && has_expired(f) && record_batch_last_offset(f->b) < f->rules->shared_offset;
}

static bool is_kept(const struct filtering *f, const struct record *rec)
{
        return !is_obsolete(f, rec) && !is_purged(f, rec);
}

/* First look: how many are kept, and does the batch get a horizon? */
static int count_kept(struct filtering *f, struct record_iter it)
{
        struct record rec;
        int r;

        f->max_timestamp = INT64_MIN;
        while ((r = record_iter_next(&it, &rec)) > 0) {
                if (is_obsolete(f, &rec))
                        continue;
                if (is_purged(f, &rec)) {
                        f->n_purged++;
                        continue;
                }
                f->n_kept++;
                f->n_tombstones += expires(f, &rec);
                f->max_timestamp = MAX(f->max_timestamp, timestamp_of(f->b, &rec));
        }
        /* Their time begins when what they delete is taken away. */
        f->sets_horizon = f->n_tombstones > 0 && f->horizon < 0 && !f->no_horizon &&
                          record_batch_last_offset(f->b) < f->rules->clean_end;
        f->base_timestamp = f->b->base_timestamp;
        if (f->sets_horizon)
                f->base_timestamp = f->horizon =
                        f->rules->now_ms + MIN(f->rules->delete_retention_ms, INT64_MAX - f->rules->now_ms);
        if (f->b->attributes & RECORD_ATTR_LOG_APPEND_TIME)
                f->max_timestamp = f->b->max_timestamp; /* it is every record's */
        return r;
}

static int copy_kept(const struct filtering *f, struct record_iter it, struct buf *out)
{
        struct record rec;
        int r;

        while ((r = record_iter_next(&it, &rec)) > 0) {
                int64_t delta = (int64_t)((uint64_t)timestamp_of(f->b, &rec) - (uint64_t)f->base_timestamp);

                if (is_kept(f, &rec))
                        r = record_append(&rec, delta, out);
                if (r < 0)
                        return r;
        }
        return r;
}

static int append_rest(const struct filtering *f, struct record_iter it, struct buf *out)
{
        cleanup_with(buf_donep) struct buf records = {0}, packed = {0};
        struct record_batch_body body = {
                .base_timestamp = f->base_timestamp,
                .max_timestamp = f->max_timestamp,
                .n_records = f->n_kept,
                .attributes = f->b->attributes,
        };
        int r;

        buf_init(&records, 0);
        buf_init(&packed, 0);
        if (f->sets_horizon)
                body.attributes |= RECORD_ATTR_DELETE_HORIZON;
        r = copy_kept(f, it, &records);
        if (r == 0)
                r = compress_records(record_batch_codec(f->b), records.data, records.len, &packed);
        if (r < 0)
                return r;
        body.records = packed.data;
        body.len = packed.len;
        return record_batch_append_changed(f->b, &body, out);
}

static int append_empty(const struct record_batch *b, struct buf *out)
{
        const struct record_batch_body body = {
                .base_timestamp = b->max_timestamp,
                .max_timestamp = b->max_timestamp,
                .attributes = b->attributes &
                              (RECORD_ATTR_LOG_APPEND_TIME | RECORD_ATTR_TRANSACTIONAL | RECORD_ATTR_CONTROL),
        };

        return record_batch_append_changed(b, &body, out);
}

static int filter_records(const struct record_batch *b, const struct compaction_rules *rules, bool keep,
                          struct buf *out, struct compacted *sum)
{
        cleanup_with(buf_donep) struct buf unpacked = {0};
        struct filtering f = {.b = b,
                              .rules = rules,
                              .horizon = -1,
                              .no_horizon = sum->hides && !record_batch_is_control(b)};
        struct record_iter it;
        int r;

        if (b->attributes & RECORD_ATTR_DELETE_HORIZON && !f.no_horizon)
                f.horizon = b->base_timestamp;
        r = unpack_records(b, COMPACTION_MAX_UNPACKED, &unpacked, &it);
        if (r == 0)
                r = count_kept(&f, it);
        if (r == -ENOMEM)
                return r;
        if (r < 0) {
                sum->hides = true;
                return buf_append(out, b->data, b->size);
        }
        sum->dropped += b->n_records - f.n_kept;
        if (f.n_purged > 0)
                sum->purged_end = record_batch_last_offset(b) + 1;
        if (f.n_tombstones > 0 && has_expired(&f))
                sum->held_end = record_batch_last_offset(b) + 1;
        else if (f.n_tombstones > 0 && f.horizon >= 0)
                sum->horizon_ms = MIN(sum->horizon_ms, f.horizon);
        if (f.n_kept == 0)
                return keep ? append_empty(b, out) : 0;
        if (f.n_kept == b->n_records && !f.sets_horizon)
                return buf_append(out, b->data, b->size);
        return append_rest(&f, it, out);
}

int compaction_filter(const struct record_batch *b, const struct compaction_rules *rules, bool keep,
                      bool aborted, struct buf *out, struct compacted *sum)
{
        size_t start = out->len;
        int r;

        if (record_batch_is_control(b) && b->n_records > 0 && map_remove_int(sum->in_txn, b->producer_id))
                return buf_append(out, b->data, b->size);
        if (record_batch_is_control(b))
                return filter_records(b, rules, keep, out, sum);
        if (aborted) {
                sum->dropped += b->n_records;
                r = keep ? append_empty(b, out) : 0;
        } else {
                r = filter_records(b, rules, keep, out, sum);
        }
        /* An empty batch counts too: a replica that replays it opens the transaction. */
        if (r == 0 && out->len > start && b->attributes & RECORD_ATTR_TRANSACTIONAL)
                r = map_put_int(sum->in_txn, b->producer_id, sum);
        return r == -EEXIST ? 0 : r;
}
