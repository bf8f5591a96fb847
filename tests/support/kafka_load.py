"""The load generator for clusters that contain Apache Kafka brokers."""

import os

from downloads import librdkafka
from harness import Load


def current_librdkafka():
    """An environment in which a program uses the librdkafka of confluent-kafka's wheel instead of Debian's 2.0.2."""
    return {**os.environ, "LD_PRELOAD": str(librdkafka())}


class KafkaLoad(Load):
    """Stale metadata can leave librdkafka 2.0.2 at a former leader indefinitely, and only a Stepdown broker resets
    such a client (docs/internals/remedies.md). Later versions recognize stale metadata by its leader epoch."""

    def __init__(self, *args, **options):
        super().__init__(*args, env=current_librdkafka(), **options)
