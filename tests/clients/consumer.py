"""The conformance consumers for the Python clients; see conformance.py. The first argument names the client."""

import asyncio
import itertools
import signal
import sys
import threading

stopping = threading.Event()


def show(batches):
    for record in itertools.chain(*batches.values()):
        print(record.value.decode(), flush=True)


def confluent(bootstrap, topic, group, *settings):
    from confluent_kafka import Consumer

    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group, "auto.offset.reset": "earliest",
                         **dict(setting.split("=", 1) for setting in settings)})
    consumer.subscribe([topic])
    while not stopping.is_set():
        if (message := consumer.poll(0.2)) is not None:
            print(message.error() or message.value().decode(), flush=True)
    consumer.close()


def kafka_python(bootstrap, topic, group):
    import kafka

    # Version 2 gives up on a broker that stalls for two seconds at the start.
    patience = {"api_version_auto_timeout_ms": 30000} if kafka.__version__ < "3" else {}
    consumer = kafka.KafkaConsumer(topic, bootstrap_servers=bootstrap, group_id=group, auto_offset_reset="earliest",
                                   **patience)
    while not stopping.is_set():
        show(consumer.poll(200))
    consumer.close()


async def aiokafka(bootstrap, topic, group):
    from aiokafka import AIOKafkaConsumer

    async with AIOKafkaConsumer(topic, bootstrap_servers=bootstrap, group_id=group, auto_offset_reset="earliest") as c:
        while not stopping.is_set():
            show(await c.getmany(timeout_ms=200))


signal.signal(signal.SIGTERM, lambda *_: stopping.set())
clients = {"confluent-kafka": confluent, "kafka-python": kafka_python, "aiokafka": lambda *a: asyncio.run(aiokafka(*a))}
clients[sys.argv[1]](*sys.argv[2:])
