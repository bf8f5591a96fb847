/* See lean_client.h; what it is for: tests/bench/throughput.
 *
 *   lean_client produce|fetch [--topic T] [--acks 1|-1] [--record B] [--batch B] [--in-flight N] [--bytes B]
 * [--rate R] [--producer-id N] IP:PORT/FIRST+N …
 *
 * A connection for each address, for partitions FIRST to FIRST + N - 1, which that broker leads. The last
 * line says what was done: bytes=… records=… requests=… seconds=… p50_us=… p99_us=… max_us=… */
#include "lean_client.h"

#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/parse.h"

static int usage(void)
{
        (void)fprintf(stderr,
                      "usage: lean_client produce|fetch [--topic T] [--acks 1|-1] [--record B] [--batch B]\n"
                      "                   [--in-flight N] [--bytes B] [--rate R] [--producer-id N]\n"
                      "                   IP:PORT/FIRST+N …\n");
        return 2;
}

static int parse_target(const char *text, struct lean_conn *c)
{
        char copy[300], *slash, *plus;
        int r;

        (void)snprintf(copy, sizeof(copy), "%s", text);
        slash = strchr(copy, '/');
        plus = slash ? strchr(slash, '+') : NULL;
        if (!plus)
                return -EINVAL;
        *slash = *plus = '\0';
        r = parse_host_port(copy, c->host, &c->port);
        if (r == 0)
                r = parse_int32(slash + 1, 0, INT32_MAX / 2, &c->first_partition);
        return r < 0 ? r : parse_int32(plus + 1, 1, 100000, &c->n_partitions);
}

static int parse_options(int argc, char **argv, struct options *o)
{
        static const struct option rows[] = {
                {"topic", required_argument, NULL, 't'},
                {"acks", required_argument, NULL, 'a'},
                {"record", required_argument, NULL, 'r'},
                {"batch", required_argument, NULL, 'b'},
                {"in-flight", required_argument, NULL, 'f'},
                {"bytes", required_argument, NULL, 'n'},
                {"rate", required_argument, NULL, 'R'},
                {"producer-id", required_argument, NULL, 'p'},
                {0},
        };
        int opt, r = 0;

        while (r == 0 && (opt = getopt_long(argc, argv, "", rows, NULL)) >= 0)
                r = opt == 't'   ? (o->topic = optarg, 0)
                    : opt == 'a' ? parse_int32(optarg, -1, 1, &o->acks)
                    : opt == 'r' ? parse_int32(optarg, 1, 1 << 24, &o->record_bytes)
                    : opt == 'b' ? parse_int32(optarg, 1, 1 << 24, &o->batch_bytes)
                    : opt == 'f' ? parse_int32(optarg, 1, 1000, &o->in_flight)
                    : opt == 'n' ? parse_int64(optarg, 1, INT64_MAX, &o->total_bytes)
                    : opt == 'R' ? parse_int32(optarg, 1, 1000000, &o->rate)
                    : opt == 'p' ? parse_int64(optarg, 0, INT64_MAX, &o->producer_id)
                                 : -EINVAL;
        return r;
}

static void *run(void *userdata)
{
        struct lean_conn *c = userdata;

        c->error = lean_connect(c);
        if (c->error == 0)
                c->error = strcmp(c->options->mode, "fetch") == 0 ? lean_fetch(c) : lean_produce(c);
        return NULL;
}

static int by_size(const void *a, const void *b)
{
        uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

        return (x > y) - (x < y);
}

static int report(const struct lean_conn *conns, size_t n, int64_t took_us)
{
        cleanup_with(freep) uint32_t *all = NULL;
        int64_t bytes = 0, records = 0, requests = 0, at = 0;

        for (size_t i = 0; i < n; i++) {
                if (conns[i].error != 0) {
                        (void)fprintf(stderr, "lean_client: %s:%u: %s %d\n", conns[i].host, conns[i].port,
                                      conns[i].error < 0 ? strerror(-conns[i].error) : "Kafka's error",
                                      conns[i].error);
                        return 1;
                }
                bytes += conns[i].bytes;
                records += conns[i].records;
                requests += conns[i].requests;
        }
        all = calloc((size_t)requests + 1, sizeof(*all));
        for (size_t i = 0; all && i < n; i++) {
                if (conns[i].latencies_us)
                        memcpy(all + at, conns[i].latencies_us, (size_t)conns[i].requests * sizeof(*all));
                at += conns[i].requests;
        }
        if (!all)
                return 1;
        qsort(all, (size_t)requests, sizeof(*all), by_size);
        printf("bytes=%lld records=%lld requests=%lld seconds=%.3f p50_us=%u p99_us=%u max_us=%u\n",
               (long long)bytes, (long long)records, (long long)requests, (double)took_us / 1e6,
               all[requests / 2], all[requests * 99 / 100], all[MAX(requests, (int64_t)1) - 1]);
        return 0;
}

int main(int argc, char **argv)
{
        static struct lean_conn conns[LEAN_MAX_CONNS];
        struct options o = {.topic = "bench",
                            .acks = 1,
                            .record_bytes = 1024,
                            .batch_bytes = 16384,
                            .in_flight = 5,
                            .producer_id = -1,
                            .total_bytes = 1 << 28};
        int64_t began_us;
        size_t n;
        int status;

        if (argc < 3 || (strcmp(argv[1], "produce") != 0 && strcmp(argv[1], "fetch") != 0))
                return usage();
        o.mode = argv[1];
        if (parse_options(argc - 1, argv + 1, &o) < 0)
                return usage();
        argv += 1 + optind;
        n = (size_t)(argc - 1 - optind);
        if (n == 0 || n > LEAN_MAX_CONNS)
                return usage();
        for (size_t i = 0; i < n; i++) {
                conns[i] = (struct lean_conn){
                        .options = &o, .fd = -1, .n_conns = (int)n, .goal_bytes = o.total_bytes / (int64_t)n};
                if (parse_target(argv[i], &conns[i]) < 0)
                        return usage();
        }
        began_us = clock_mono_us();
        for (size_t i = 0; i < n; i++)
                if (pthread_create(&conns[i].thread, NULL, run, &conns[i]) != 0)
                        return 1;
        for (size_t i = 0; i < n; i++)
                (void)pthread_join(conns[i].thread, NULL);
        status = report(conns, n, clock_mono_us() - began_us);
        for (size_t i = 0; i < n; i++) {
                free(conns[i].latencies_us);
                buf_done(&conns[i].in);
        }
        return status;
}
