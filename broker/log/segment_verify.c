/* See segment_verify.h. */
#include "log/segment_verify.h"

#include <errno.h>
#include <stdlib.h>

#define WINDOW_BYTES 65536
#define STEP_BYTES   (INT64_C(4) << 20)

int segment_walk_verified(struct segment_walk *w, int64_t from, int64_t to, struct batch_meta *ret)
{
        int r = batch_cursor_next_with_marker(&w->cursor, ret);

        if (r <= 0)
                return r;
        if (ret->base_offset < from || ret->last_offset >= to)
                return -EBADMSG;
        r = batch_cursor_check_crc(&w->cursor, ret);
        return r < 0 ? r : 1;
}

void segment_note_verified(struct segment *s, const struct batch_meta *b)
{
        if (b->position != s->verified_bytes)
                return;
        s->verified_bytes += b->size;
        s->verified_max_timestamp = MAX(s->verified_max_timestamp, b->max_timestamp);
}

void segment_forget_verified(struct segment *s)
{
        pthread_mutex_lock(&s->lock);
        s->verified_bytes = 0;
        s->verified_max_timestamp = -1;
        pthread_mutex_unlock(&s->lock);
}

static int verify_step(struct segment *s, int64_t position)
{
        cleanup_with(freep) uint8_t *window = malloc(WINDOW_BYTES);
        struct segment_walk w;
        struct batch_meta b;
        int r = window ? segment_walk_init(&w, s, position, window, WINDOW_BYTES) : -ENOMEM;

        if (r < 0)
                return r;
        while (w.cursor.position < position + STEP_BYTES &&
               (r = segment_walk_verified(&w, 0, INT64_MAX, &b)) > 0) {
                pthread_mutex_lock(&s->lock);
                segment_note_verified(s, &b);
                pthread_mutex_unlock(&s->lock);
        }
        segment_walk_done(&w);
        return MIN(r, 0);
}

int segment_verify_max_timestamp(struct segment *s, int64_t *ret)
{
        int64_t position;
        bool complete;

        pthread_mutex_lock(&s->lock);
        position = s->verified_bytes;
        complete = position >= s->size;
        if (complete)
                *ret = s->verified_max_timestamp;
        pthread_mutex_unlock(&s->lock);
        return complete ? 1 : verify_step(s, position);
}
