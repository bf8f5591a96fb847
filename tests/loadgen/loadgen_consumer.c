/* Reads every partition from its beginning. Only with --group does that depend on a coordinator. */
#include <stdio.h>

#include "loadgen.h"

#define BATCH 1000

rd_kafka_t *consumer_new(struct run *run)
{
        const struct property properties[] = {
                {"bootstrap.servers", run->bootstrap},
                {"client.id", "loadgen-consumer"},
                {"group.id", run->options.group},
                {"check.crcs", "true"},
                {"auto.offset.reset",
                 "earliest"}, /* after a truncation all is read again: doubles, not silence */
                {"fetch.wait.max.ms", "100"},
                {"fetch.error.backoff.ms", "20"},
                {"reconnect.backoff.ms", "20"},
                {"reconnect.backoff.max.ms", "200"},
                {"topic.metadata.refresh.fast.interval.ms", "50"},
                {"topic.metadata.refresh.interval.ms", "5000"},
                {"socket.nagle.disable", "true"},
                {"statistics.interval.ms", run->options.state_file ? "2000" : "0"},
                {"debug", run->options.debug},
                {NULL, NULL},
        };

        return client_new(RD_KAFKA_CONSUMER, properties, run->options.verbose || run->options.debug, NULL,
                          run);
}

static void take(struct run *run, const rd_kafka_message_t *m)
{
        uint64_t number;

        if (m->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
                if (m->err == RD_KAFKA_RESP_ERR__BAD_MSG)
                        run->damaged++;
                return; /* leaders move: the library looks for the new one by itself */
        }
        if (payload_check(m->payload, m->len, run->id, m->partition, &number))
                ledger_consumed(run->ledger, m->partition, number);
        else if (payload_is_of_run(m->payload, m->len, run->id))
                run->damaged++;
        run->positions[m->partition] = m->offset + 1;
}

static bool start(struct run *run, rd_kafka_topic_t *topic, rd_kafka_queue_t *queue)
{
        for (int32_t i = 0; i < run->partitions.n; i++) {
                if (rd_kafka_consume_start_queue(topic, run->partitions.numbers[i], RD_KAFKA_OFFSET_BEGINNING,
                                                 queue) == 0)
                        continue;
                (void)fprintf(stderr, "loadgen: cannot consume: %s\n",
                              rd_kafka_err2str(rd_kafka_last_error()));
                return false;
        }
        return true;
}

static void consume(struct run *run, rd_kafka_queue_t *queue)
{
        rd_kafka_message_t *batch[BATCH];

        while (!run->stop_consuming) {
                ssize_t n = rd_kafka_consume_batch_queue(queue, 50, batch, BATCH);

                for (ssize_t i = 0; i < n; i++) {
                        take(run, batch[i]);
                        rd_kafka_message_destroy(batch[i]);
                }
                (void)rd_kafka_poll(run->consumer, 0);
        }
}

static void consume_assigned(struct run *run)
{
        rd_kafka_topic_t *topic = rd_kafka_topic_new(run->consumer, run->options.topic, NULL);
        rd_kafka_queue_t *queue = rd_kafka_queue_new(run->consumer);

        if (topic && queue && start(run, topic, queue))
                consume(run, queue);
        else
                run->consumer_failed = true;
        for (int32_t i = 0; topic && i < run->partitions.n; i++)
                (void)rd_kafka_consume_stop(
                        topic, run->partitions.numbers[i]); /* fails only for one that was never started */
        if (queue)
                rd_kafka_queue_destroy(queue);
        if (topic)
                rd_kafka_topic_destroy(topic);
}

void consumer_on_rebalance(rd_kafka_t *rk, rd_kafka_resp_err_t event,
                           rd_kafka_topic_partition_list_t *partitions, void *userdata)
{
        bool assigned = event == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
        struct run *run = userdata;

        run->assignments += assigned;
        if (rd_kafka_assign(rk, assigned ? partitions : NULL) != RD_KAFKA_RESP_ERR_NO_ERROR)
                run->consumer_failed = true;
}

static void consume_in_group(struct run *run)
{
        rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);

        rd_kafka_topic_partition_list_add(topics, run->options.topic, RD_KAFKA_PARTITION_UA);
        run->consumer_failed =
                rd_kafka_poll_set_consumer(run->consumer) || rd_kafka_subscribe(run->consumer, topics);
        rd_kafka_topic_partition_list_destroy(topics);
        while (!run->stop_consuming && !run->consumer_failed) {
                rd_kafka_message_t *m = rd_kafka_consumer_poll(run->consumer, 50);

                if (m && m->partition < run->partitions.end)
                        take(run, m);
                if (m)
                        rd_kafka_message_destroy(m);
        }
        (void)rd_kafka_consumer_close(run->consumer); /* the result does not depend on its last commit */
}

void *consumer_main(void *userdata)
{
        struct run *run = userdata;

        if (run->options.group)
                consume_in_group(run);
        else
                consume_assigned(run);
        return NULL;
}

/* One request a leader, not one a partition: ListOffsets for the timestamp that means "the end". */
bool consumer_caught_up(struct run *run)
{
        int32_t n = run->partitions.n;
        rd_kafka_topic_partition_list_t *ends = rd_kafka_topic_partition_list_new(n);
        bool all = true;

        for (int32_t i = 0; i < n; i++)
                rd_kafka_topic_partition_list_add(ends, run->options.topic, run->partitions.numbers[i])
                        ->offset = RD_KAFKA_OFFSET_END;
        if (rd_kafka_offsets_for_times(run->consumer, ends, 5000) != RD_KAFKA_RESP_ERR_NO_ERROR)
                all = false;
        for (int i = 0; i < ends->cnt && all; i++)
                all = ends->elems[i].err == RD_KAFKA_RESP_ERR_NO_ERROR && ends->elems[i].offset >= 0 &&
                      run->positions[ends->elems[i].partition] >= ends->elems[i].offset;
        rd_kafka_topic_partition_list_destroy(ends);
        return all;
}
