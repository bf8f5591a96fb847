/* stepdown consume: prints the records of a topic. It joins no group and commits nothing. */
#include <errno.h>
#include <inttypes.h>

#include "base/clock.h"
#include "base/parse.h"
#include "cli/common/json_out.h"
#include "cli/common/verbs.h"
#include "cli/groups/group_client.h"
#include "cli/records/record_print.h"
#include "cli/records/records_core.h"
#include "cli/records/topic_link.h"
#include "wire/error.h"

#define PARTITION_BYTES (1 << 20)
#define RESPONSE_BYTES  (8 << 20)
#define IDLE_WAIT_MS    250

struct options {
        struct cluster_options where;
        const char *topic, *offset, *separator;
        int32_t partition, last, max_messages;
        int64_t since_ms;
        bool follow, read_committed, from_beginning;
};

#define AT(m) offsetof(struct options, m)

static const struct cli_option options[] = {
        {"topic", CLI_STRING, AT(topic), "TOPIC", "the topic", 0, 0},
        {"partition", CLI_INT32, AT(partition), "P", "read only this partition", 0, INT32_MAX},
        {"offset", CLI_STRING, AT(offset), "N", "start at this offset of --partition", 0, 0},
        {"last", CLI_INT32, AT(last), "N", "start N offsets before the end of each partition", 0, INT32_MAX},
        {"since", CLI_DURATION_MS, AT(since_ms), "TIME", "start at the first record that is at most this old",
         0, 0},
        {"from-beginning", CLI_FLAG, AT(from_beginning), NULL, NULL, 0, 0},
        {"follow", CLI_FLAG, AT(follow), NULL, "wait for new records instead of exiting at the end", 0, 0},
        {"max-messages", CLI_INT32, AT(max_messages), "N", "exit after N records", 1, INT32_MAX},
        {"read-committed", CLI_FLAG, AT(read_committed), NULL,
         "skip aborted transactions, and stop before open ones", 0, 0},
        {"key-separator", CLI_STRING, AT(separator), "TEXT", "print the key and this text before each value",
         0, 0},
        CLUSTER_KAFKA_OPTIONS(struct options, where),
};

struct position {
        int64_t next, end;
};

struct consumer {
        const struct options *o;
        struct topic_link link;
        struct position *positions; /* by partition */
        int32_t partition;          /* whose records are being printed */
        int64_t left;               /* records until --max-messages */
        uint32_t rounds;
        bool escapes, idle, progressed;
};

/* The offsets of the selected partitions at @timestamp. */
static int look_up(struct consumer *x, int64_t timestamp, struct offset_lookup *items, size_t n)
{
        struct cluster *c = x->link.cluster;
        int64_t deadline_ms = clock_mono_ms() + c->o->timeout_ms;
        size_t known;

        do {
                int r;

                for (size_t i = 0; i < n; i++)
                        items[i] = (struct offset_lookup){wire_str(x->o->topic),
                                                          MAX(x->o->partition, (int32_t)i), false,
                                                          OFFSET_UNKNOWN};
                r = group_look_up_offsets(c, timestamp, items, n);
                for (known = 0; known < n && items[known].answered;)
                        known++;
                if (r < 0 || known == n)
                        return r;
        } while (group_may_retry(deadline_ms));
        (void)group_fail(c, "%s-%d has no leader that responds; read the others with --partition",
                         x->o->topic, items[known].partition);
        return -ETIMEDOUT;
}

/* @offset: of --offset, or -1. */
static int seek(struct consumer *x, int64_t offset)
{
        const struct options *o = x->o;
        struct cluster *c = x->link.cluster;
        size_t n = o->partition >= 0 ? 1 : (size_t)x->link.n_partitions;
        int64_t since = o->since_ms < 0 ? TIMESTAMP_EARLIEST : MAX(clock_real_ms() - o->since_ms, INT64_C(0));
        struct offset_lookup *starts = arena_alloc(&c->arena, n, sizeof(*starts));
        struct offset_lookup *ends = arena_alloc(&c->arena, n, sizeof(*ends));
        int r;

        x->positions = arena_alloc(&c->arena, (size_t)x->link.n_partitions, sizeof(*x->positions));
        if (!starts || !ends || !x->positions)
                return -ENOMEM;
        r = look_up(x, TIMESTAMP_LATEST, ends, n);
        if (r == 0)
                r = look_up(x, since, starts, n);
        for (size_t i = 0; r == 0 && i < n; i++) {
                int64_t end = ends[i].offset, start = starts[i].offset < 0 ? end : starts[i].offset;

                if (offset >= 0 && (offset < start || offset > end))
                        return group_fail(c, "--offset must be from %" PRId64 " to %" PRId64 " in %s-%d",
                                          start, end, o->topic, o->partition);
                x->positions[ends[i].partition] = (struct position){
                        MAX(start, o->last >= 0 ? end - o->last : offset), o->follow ? INT64_MAX : end};
        }
        return r;
}

static bool is_unread(int32_t partition, void *userdata)
{
        const struct consumer *x = userdata;

        return x->left > 0 && x->positions[partition].next < x->positions[partition].end;
}

static const void *build_fetch(const int32_t *partitions, int32_t n, struct arena *a, void *userdata)
{
        const struct consumer *x = userdata;
        struct fetch_request *req = arena_alloc(a, 1, sizeof(*req));
        struct fetch_request_topic *topic = WIRE_NEW(a, fetch_request_topic, 1);
        struct fetch_request_partition *items = WIRE_NEW(a, fetch_request_partition, (size_t)n);

        if (!req || !topic || !items)
                return NULL;
        for (int32_t i = 0; i < n; i++) {
                /* The order rotates, because only the first partition may exceed the size limits. */
                items[i].partition = partitions[(x->rounds + (uint32_t)i) % (uint32_t)n];
                items[i].fetch_offset = x->positions[items[i].partition].next;
                items[i].partition_max_bytes = PARTITION_BYTES;
        }
        *topic = (struct fetch_request_topic){.topic = wire_str(x->o->topic), .partitions = {items, n}};
        wire_init(&fetch_request_wire, req);
        req->max_wait_ms = x->idle ? IDLE_WAIT_MS : 0; /* an idle leader must not slow the others */
        req->min_bytes = 1;
        req->max_bytes = RESPONSE_BYTES;
        req->isolation_level = (int8_t)x->o->read_committed;
        req->topics.items = topic;
        req->topics.n = 1;
        return req;
}

static int print_record(const struct record *r, int64_t offset, int64_t timestamp_ms, void *userdata)
{
        struct consumer *x = userdata;

        if (x->o->where.json) {
                json_auto_t *line =
                        json_pack("{s:s, s:i, s:I, s:o}", "topic", x->o->topic, "partition", x->partition,
                                  "offset", (json_int_t)offset, "timestamp_ms", json_out_count(timestamp_ms));

                if (record_add_json(r, line) < 0)
                        return -ENOMEM;
                json_out_print(json_incref(line));
        } else {
                record_print(r, x->o->separator, x->escapes);
        }
        return --x->left == 0;
}

static int take_partition(struct consumer *x, const struct fetch_response_partition *p)
{
        struct position *at = &x->positions[p->partition_index];
        int64_t before = at->next;
        int r;

        x->partition = p->partition_index;
        if (p->error_code != KAFKA_NONE)
                return topic_link_note_error(
                        &x->link, x->partition, p->error_code,
                        wire_str(p->error_code == KAFKA_OFFSET_OUT_OF_RANGE
                                         ? "records were deleted while they were being read"
                                         : NULL));
        r = records_each(p, &at->next, at->end, print_record, x);
        if (r < 0)
                return group_fail(x->link.cluster, "cannot read the batch at offset %" PRId64 " of %s-%d: %s",
                                  at->next, x->o->topic, x->partition,
                                  r == -EPROTO ? "its format is older than Kafka 0.11" : strerror(-r));
        x->progressed |= at->next > before;
        /* A new leader's high watermark may still be below the end, which is no open transaction. */
        if (x->o->read_committed && at->next >= p->last_stable_offset && at->next < at->end &&
            p->high_watermark >= at->end) {
                (void)fprintf(stderr,
                              "stepdown consume: %s-%d has an open transaction at offset %" PRId64 "\n",
                              x->o->topic, x->partition, p->last_stable_offset);
                at->end = at->next;
        }
        return 0;
}

static int take_fetch(const void *response, void *userdata)
{
        const struct fetch_response *res = response;
        struct consumer *x = userdata;
        int r = 0;

        if (res->error_code != KAFKA_NONE)
                return group_fail(x->link.cluster, "cannot fetch: %s", kafka_error_name(res->error_code));
        for (int32_t i = 0; i < res->responses.n; i++)
                for (int32_t k = 0; r == 0 && k < res->responses.items[i].partitions.n; k++) {
                        const struct fetch_response_partition *p =
                                &res->responses.items[i].partitions.items[k];

                        if (p->partition_index < 0 || p->partition_index >= x->link.n_partitions)
                                return -EBADMSG;
                        if (is_unread(p->partition_index, x))
                                r = take_partition(x, p);
                }
        return r;
}

static int consume(struct consumer *x)
{
        static const struct topic_round fetch = {KEY_FETCH, 4, 12, is_unread, build_fetch, take_fetch};
        int r;

        while ((r = topic_link_round(&x->link, &fetch, x)) > 0) {
                if (fflush(NULL) != 0)
                        return errno == EPIPE
                                       ? 0
                                       : group_fail(x->link.cluster, "cannot write: %s", strerror(errno));
                x->idle = !x->progressed;
                x->progressed = false;
                x->rounds++;
        }
        return r;
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct options o = {.where = CLUSTER_DEFAULTS, .partition = -1, .last = -1, .since_ms = -1};
        cleanup_with(cluster_closep) struct cluster c = {0};
        struct consumer x = {.o = &o, .escapes = isatty(STDOUT_FILENO)};
        int64_t offset = -1;
        int r;

        if (!cli_begin(self, argc, argv, &o, NULL, &r))
                return r;
        if (!o.topic)
                return cli_usage(self, "specify a topic");
        if (!!o.offset + (o.last >= 0) + (o.since_ms >= 0) + o.from_beginning > 1)
                return cli_usage(self, "specify only one start: --offset, --last or --since");
        if (o.offset && (o.partition < 0 || parse_int64(o.offset, 0, INT64_MAX, &offset) < 0))
                return cli_usage(self,
                                 "--offset needs a non-negative number and --partition; see also --last");
        r = cluster_open(&c, self->name, &o.where);
        if (r != CLI_OK)
                return r;
        x.left = o.max_messages > 0 ? o.max_messages : INT64_MAX;
        r = topic_link_open(&x.link, &c, o.topic, o.partition);
        if (r == 0)
                r = seek(&x, offset);
        if (r == 0)
                r = consume(&x);
        topic_link_done(&x.link);
        return r < 0 ? cluster_fail(&c, r) : CLI_OK;
}

const struct cli_verb cli_verb_consume = {
        .name = "consume",
        .synopsis = "TOPIC [--last N | --since TIME | --partition P --offset N] [--follow] [OPTIONS]",
        .summary = "print the records of a topic",
        .details =
                "Prints one value per line, from the start of each partition to its current end. It joins "
                "no\n"
                "group and commits no offset. --json prints one object per record, with its key and headers.",
        .examples = "stepdown consume orders --last 10 --follow",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = cli_common_exits,
        .run = run,
        .json_lines = true,
};
