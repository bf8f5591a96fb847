/* Produce: as fast as requests are answered, or at a fixed rate. */
#include "lean_client.h"

#include <errno.h>
#include <poll.h>

#include "base/clock.h"
#include "wire/cursor.h"
#include "wire/produce.h"
#include "wire/record_batch.h"

#define VERSION          8 /* known to every broker there is, and the last without tagged fields */
#define RECORD_OVERHEAD  8 /* about */
#define AT_CORRELATION   8 /* in a request's frame */
#define MAX_UNANSWERED   4096
#define MAX_FRAME_BYTES  ((size_t)64 * 1024 * 1024)
#define MICROS_IN_SECOND 1000000

struct sender {
        struct lean_conn *c;
        struct buf frame;
        size_t records, records_bytes; /* of one request */
        int64_t sent, answered, total; /* requests */
        int64_t since_us[MAX_UNANSWERED];
};

static int build_batch(const struct options *o, int64_t number, struct buf *out, size_t *ret_n)
{
        struct record_batch_spec spec = RECORD_BATCH_SPEC_PLAIN;
        size_t each = (size_t)o->record_bytes + RECORD_OVERHEAD,
               n = MAX((size_t)o->batch_bytes / each, (size_t)1);
        cleanup_with(freep) struct record_spec *records = calloc(n, sizeof(*records));
        cleanup_with(freep) uint8_t *value = malloc((size_t)o->record_bytes);
        uint32_t noise = 1;

        if (!records || !value)
                return -ENOMEM;
        for (int32_t i = 0; i < o->record_bytes; i++) {
                noise = noise * 1664525 + 1013904223;
                value[i] = (uint8_t)(noise >> 24);
        }
        for (size_t i = 0; i < n; i++)
                records[i] = (struct record_spec){.timestamp_ms = clock_real_ms(),
                                                  .key = WIRE_NULL_BYTES,
                                                  .value = {.data = value, .len = o->record_bytes}};
        if (o->producer_id >= 0) {
                spec.producer_id = o->producer_id;
                spec.producer_epoch = 0;
                spec.base_sequence = (int32_t)(number * (int64_t)n);
        }
        *ret_n = n;
        return record_batch_build(&spec, records, n, out);
}

static int build_request(struct sender *s)
{
        const struct options *o = s->c->options;
        cleanup_with(buf_donep) struct buf batch = {0};
        size_t n = (size_t)s->c->n_partitions;
        cleanup_with(freep) struct produce_request_partition *parts = calloc(n, sizeof(*parts));
        struct produce_request_topic topic = {.name = wire_str(o->topic),
                                              .partition_data = {.items = parts, .n = (int32_t)n}};
        struct produce_request body = {.transactional_id = WIRE_NULL_STR,
                                       .acks = (int16_t)o->acks,
                                       .timeout_ms = 30000,
                                       .topic_data = {.items = &topic, .n = 1}};
        int r = parts ? build_batch(o, s->sent, &batch, &s->records) : -ENOMEM;

        if (r < 0)
                return r;
        for (size_t i = 0; i < n; i++)
                parts[i] = (struct produce_request_partition){
                        .index = s->c->first_partition + (int32_t)i,
                        .records = {.data = batch.data, .len = (int32_t)batch.len}};
        s->records *= n;
        s->records_bytes = batch.len * n;
        s->frame.len = 0;
        return wire_encode_request(&produce_request_wire, VERSION, 0, "lean", &body, &s->frame);
}

/* Every partition's error code. */
static int check_answer(struct lean_conn *c)
{
        cleanup_with(arena_donep) struct arena a = {0};
        struct produce_response body;
        int32_t correlation;
        int r = wire_decode_response(&produce_response_wire, VERSION, c->in.data, c->in.len, &a, &correlation,
                                     &body);

        for (int32_t t = 0; r == 0 && t < body.responses.n; t++)
                for (int32_t i = 0; i < body.responses.items[t].partition_responses.n; i++)
                        r = MAX(r, (int)body.responses.items[t].partition_responses.items[i].error_code);
        return r;
}

static int send_one(struct sender *s, int64_t due_us)
{
        int r = s->c->options->producer_id >= 0 ? build_request(s) : 0;

        if (r < 0)
                return r;
        store_be32(s->frame.data + AT_CORRELATION, (uint32_t)s->sent);
        s->since_us[s->sent++ % MAX_UNANSWERED] = due_us;
        return lean_send(s->c, &s->frame);
}

static int take_answer(struct sender *s)
{
        struct lean_conn *c = s->c;
        int r = lean_receive(c);

        if (r == 0)
                r = check_answer(c);
        if (r != 0)
                return r;
        c->latencies_us[s->answered] =
                (uint32_t)(clock_mono_us() - s->since_us[s->answered % MAX_UNANSWERED]);
        s->answered++;
        c->bytes += (int64_t)s->records_bytes;
        c->records += (int64_t)s->records;
        return 0;
}

static int send_all(struct sender *s)
{
        int r = 0;

        while (r == 0 && s->answered < s->total) {
                if (s->sent < s->total && s->sent - s->answered < s->c->options->in_flight)
                        r = send_one(s, clock_mono_us());
                else
                        r = take_answer(s);
        }
        return r;
}

/* A request counts from when it was due, not from when there was time to send it: a stall of the broker is
 * felt by all that fall into it. */
static int send_at_rate(struct sender *s)
{
        struct pollfd p = {.fd = s->c->fd, .events = POLLIN};
        int64_t began_us = clock_mono_us(),
                every_us = (int64_t)MICROS_IN_SECOND * s->c->n_conns / s->c->options->rate;
        int r = 0;

        while (r == 0 && s->answered < s->total) {
                int64_t due_us = began_us + s->sent * every_us, wait_us = due_us - clock_mono_us();
                bool may_send = s->sent < s->total && s->sent - s->answered < MAX_UNANSWERED;
                struct timespec wait = {.tv_nsec = MAX(wait_us, (int64_t)0) * 1000};

                if (may_send && wait_us <= 0)
                        r = send_one(s, due_us);
                else if (ppoll(&p, 1, may_send ? &wait : NULL, NULL) > 0)
                        r = take_answer(s);
        }
        return r;
}

int lean_produce(struct lean_conn *c)
{
        cleanup_with(freep) struct sender *s = calloc(1, sizeof(*s));
        int r;

        if (!s)
                return -ENOMEM;
        s->c = c;
        buf_init(&s->frame, MAX_FRAME_BYTES);
        r = build_request(s);
        if (r == 0) {
                s->total = MAX(c->goal_bytes / (int64_t)s->records_bytes, (int64_t)1);
                c->latencies_us = calloc((size_t)s->total, sizeof(*c->latencies_us));
                r = c->latencies_us ? 0 : -ENOMEM;
        }
        if (r == 0)
                r = c->options->rate > 0 ? send_at_rate(s) : send_all(s);
        c->requests = s->answered;
        buf_done(&s->frame);
        return r;
}
