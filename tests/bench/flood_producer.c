/* flood_producer [--rate N] PRODUCERS TOPIC [KEY=VALUE]...: runs librdkafka producers that write records of
 * 1,000 bytes as fast as they are acknowledged, until it is killed. One thread keeps all their queues full.
 *
 * With --rate they write N records per second in all, and cannot slow down: a record that finds its queue
 * full has failed. The number of failed records so far is printed whenever it has grown. */
#include <librdkafka/rdkafka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/parse.h"

#define PRODUCERS_MAX 1000
#define REFILL_US     20000

#define STEADY_US 5000

static rd_kafka_t *producers[PRODUCERS_MAX];
static rd_kafka_topic_t *topics[PRODUCERS_MAX];
static long n_failed;

static void on_delivery(rd_kafka_t *, const rd_kafka_message_t *message, void *)
{
        n_failed += message->err != RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_t *open_producer(char **settings, bool counts_failures)
{
        rd_kafka_conf_t *conf = rd_kafka_conf_new();
        char error[512] = "a setting is not KEY=VALUE";
        rd_kafka_t *producer = NULL;

        if (counts_failures)
                rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
        for (; *settings; settings++) {
                const char *equals = strchr(*settings, '=');
                char key[128];

                (void)snprintf(key, sizeof(key), "%.*s", equals ? (int)(equals - *settings) : 0, *settings);
                if (!equals ||
                    rd_kafka_conf_set(conf, key, equals + 1, error, sizeof(error)) != RD_KAFKA_CONF_OK)
                        break;
        }
        if (!*settings)
                producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, error, sizeof(error));
        if (producer)
                return producer;
        (void)fprintf(stderr, "flood_producer: %s\n", error);
        rd_kafka_conf_destroy(conf);
        return NULL;
}

static bool produce(int32_t i)
{
        static char record[1000];

        return rd_kafka_produce(topics[i], RD_KAFKA_PARTITION_UA, 0, record, sizeof(record), NULL, 0, NULL) ==
               0;
}

static _Noreturn void write_steadily(int32_t n, int32_t rate)
{
        int64_t began_us = clock_mono_us(), written = 0;

        for (long shown = 0;; usleep(STEADY_US)) {
                for (; written < (clock_mono_us() - began_us) * rate / 1000000; written++)
                        n_failed += !produce((int32_t)(written % n));
                for (int32_t i = 0; i < n; i++)
                        (void)rd_kafka_poll(producers[i], 0);
                if (n_failed > shown)
                        (void)dprintf(STDOUT_FILENO, "%ld\n", shown = n_failed);
        }
}

int main(int argc, char **argv)
{
        int32_t n, rate = 0;

        if (argc > 2 && strcmp(argv[1], "--rate") == 0 && parse_int32(argv[2], 1, 1000000, &rate) == 0) {
                argc -= 2;
                argv += 2;
        }
        if (argc < 3 || parse_int32(argv[1], 1, PRODUCERS_MAX, &n) < 0) {
                (void)fputs("usage: flood_producer [--rate N] PRODUCERS TOPIC [KEY=VALUE]...\n", stderr);
                return 2;
        }
        for (int i = 0; i < n; i++) {
                producers[i] = open_producer(argv + 3, rate > 0);
                topics[i] = producers[i] ? rd_kafka_topic_new(producers[i], argv[2], NULL) : NULL;
                if (!topics[i])
                        return 2;
        }
        if (rate > 0)
                write_steadily(n, rate);
        for (;; usleep(REFILL_US))
                for (int i = 0; i < n; i++)
                        while (produce(i))
                                continue;
}
