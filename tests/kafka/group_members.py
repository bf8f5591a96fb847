"""GroupMembers.java for librdkafka. See test_group_migration.py."""

import os
import sys
import threading

from confluent_kafka import Consumer, KafkaError

events, topic = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND), sys.argv[2]
running = set()


def consume(member, settings):
    def report(event, detail):
        os.write(events, f"{member} {event} {detail}\n".encode())

    def listener(event):
        return lambda _, partitions: [report(event, p.partition) for p in partitions]

    def subscribe():
        consumer.subscribe([topic], on_assign=listener("assigned"), on_revoke=listener("revoked"),
                           on_lost=listener("lost"))

    consumer = Consumer(settings | {"error_cb": lambda error: error.fatal() and report("failed", error)})
    subscribe()
    while member in running:
        if (message := consumer.poll(0.2)) is None:
            continue
        if message.error() and message.error().code() == KafkaError.NOT_COORDINATOR:
            # librdkafka does not repeat that OffsetFetch, and so never starts its partitions.
            report("resubscribed", "all")
            consumer.unsubscribe()
            subscribe()
        elif message.error() and message.error().code() == KafkaError.REBALANCE_IN_PROGRESS:
            report("warned", "all")  # Kafka's response to a JoinGroup that waits during the conversion
        elif message.error():
            report("failed", message.error())
        else:
            report("read", f"{message.partition()} {message.value().decode()}")
    consumer.close()
    report("closed", 0)


for line in sys.stdin:
    name, *words = line.split()
    running ^= {name}
    if name in running:
        threading.Thread(target=consume, args=(name, dict(w.split("=", 1) for w in words)), daemon=True).start()
