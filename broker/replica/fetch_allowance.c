#include "replica/fetch_allowance.h"

#include "base/clock.h"
#include "log/dir_readers.h"
#include "log/segment.h"

#define MIN_CHARGE_BYTES (INT64_C(64) * 1024) /* even a tiny load takes the disk an operation */

static bool has_load(const struct fetch_part *part)
{
        return part->state.load != LOAD_NONE;
}

/* A small load would cost the disk an operation for little. */
static int64_t load_size(const struct dir_allowance *d, const struct fetch_part *part)
{
        return MAX(MIN((int64_t)part->max_bytes, d->limit), READ_WINDOW_MIN_BYTES);
}

/* A short log loads less than it may, and a large batch more. */
static int64_t charge_of(const struct dir_allowance *d, const struct fetch_part *part)
{
        int64_t expected = MIN(load_size(d, part), MAX(part->state.most_bytes, MIN_CHARGE_BYTES));

        return MAX(expected, part->state.load_bytes - SEGMENT_WINDOW);
}

static struct dir_allowance *find_dir(struct fetch_allowance *a, struct dir_readers *readers)
{
        const struct fetch_op *op = a->op;
        struct dir_allowance *d;

        for (d = a->dirs; d < a->dirs + a->n_dirs; d++)
                if (d->readers == readers)
                        return d;
        if (a->n_dirs == ALLOWANCE_DIRS)
                return d - 1;
        a->n_dirs++;
        *d = (struct dir_allowance){
                .readers = readers,
                .window = dir_readers_window(readers, op->call.connection, clock_mono_ms())};
        d->limit = MIN(d->window, MAX((int64_t)op->max_bytes, READ_WINDOW_MIN_BYTES));
        for (size_t i = 0; i < op->n_parts; i++) {
                const struct fetch_part *part = op->parts[i];

                if (part->state.readers != readers)
                        continue;
                d->wanted += charge_of(d, part);
                d->used += has_load(part) ? charge_of(d, part) : 0;
        }
        return d;
}

struct load_grant fetch_allowance_take(struct fetch_allowance *a, const struct fetch_part *part)
{
        struct dir_allowance *d = find_dir(a, part->state.readers);
        struct load_grant grant = {.bytes = load_size(d, part), .readers = part->state.readers};

        a->taken = charge_of(d, part);
        /* A loaded partition keeps its share, because its records may follow an index or a header. */
        if (!has_load(part) && d->used + a->taken > d->limit)
                return (struct load_grant){0};
        if (!has_load(part))
                d->used += a->taken;
        /* A batch is loaded whole, so one at a time may overdraw the limit. */
        grant.may_exceed = d->used <= d->limit || d->used == a->taken;
        /* Nothing records a read-ahead, so there is one only if all partitions could have theirs at once. */
        grant.reads_ahead = 2 * d->wanted <= d->window;
        return grant;
}

void fetch_allowance_settle(struct fetch_allowance *a, const struct fetch_part *part, struct load_grant grant)
{
        struct dir_allowance *d = find_dir(a, grant.readers);

        d->used += (has_load(part) ? charge_of(d, part) : 0) - a->taken;
}
