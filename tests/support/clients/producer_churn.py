"""Short-lived idempotent producers, and a long-lived one whose retries must still be recognized."""

import kafka_wire as k
import txn_link as t
from kafka_link import Link

FIRST_ID = 1 << 52  # brokers do not check that an idempotent producer's ID was issued


class Churn:
    """Methods raise AssertionError if a write fails or is stored twice."""

    def __init__(self, broker, topic, partitions):
        self.broker, self.topic, self.partitions = broker, topic, partitions
        self.producers, self.sequence, self.offsets = 0, -1, None

    def write(self, batches):
        """Writes one batch to each partition, and returns their offsets."""
        def attempt():
            with Link(self.broker, 60) as link:
                response = link.ask(0, 9, k.produce_body(9, [(self.topic, list(enumerate(batches)))]))
            results = [result for result, in k.produce_answer(9, response)[0].values()]
            return max((r["error"] for r in results), key=abs), [r["base_offset"] for r in results]

        error, offsets = t.settled("the broker leads", attempt)
        assert error == 0, f"a write failed with error {error}"
        return offsets

    def write_long_lived(self):
        return self.write([k.batch(producer=(FIRST_ID - 1, 0, self.sequence), timestamp=-1)] * self.partitions)

    def check_retry(self):
        assert self.write_long_lived() == self.offsets, "a retry was stored twice"

    def run(self, producers, partitions_each=1):
        """The long-lived producer retries each batch after 25 other producers have written to its partition."""
        while self.producers < producers:
            self.sequence += 1
            self.offsets = self.write_long_lived()
            for _ in range(25):
                ids = range(self.producers, self.producers + self.partitions // partitions_each)
                self.write([k.batch(producer=(FIRST_ID + i, 0, 0), timestamp=-1) for i in ids] * partitions_each)
                self.producers = ids.stop
            self.check_retry()
