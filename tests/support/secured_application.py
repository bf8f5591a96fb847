"""An application with a SCRAM login that writes to `orders` until its standard input closes, and reads it all back.

Arguments: BOOTSTRAP CA_FILE. It runs as a process of its own, so that it can be in another network namespace.
"""

import contextlib
import itertools
import json
import select
import subprocess
import sys
import time

USER, PASSWORD, TOPIC, PARTITIONS = "billing", "an application's password", "orders", 6
# For a shell in which `stepdown` logs in as a super user.
PREPARE = f"""stepdown topics create {TOPIC} --partitions {PARTITIONS}
stepdown acls add --principal User:{USER} --operation Read,Write --topic {TOPIC} --group {USER}
echo "{PASSWORD}" | stepdown users set {USER}"""


@contextlib.contextmanager
def writing(bootstrap, ca_file, prefix=()):
    """Fails on leaving if a record was lost or a write has failed."""
    command = [*prefix, sys.executable, "-B", __file__]
    with subprocess.Popen([*command, bootstrap, ca_file], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout.readline(), "the application has not started"
        yield
        totals = json.loads(process.communicate(timeout=600)[0])
    print(totals, flush=True)
    assert totals["sent"] == totals["acked"] == totals["read"] > 1, totals


def main(bootstrap, ca_file):
    import confluent_kafka as ck

    login = {"bootstrap.servers": bootstrap, "security.protocol": "SASL_SSL", "ssl.ca.location": ca_file,
             "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": USER, "sasl.password": PASSWORD, "log_level": 0}
    producer, acked, read = ck.Producer(login | {"enable.idempotence": True}), set(), set()
    for sent in itertools.count(1):
        producer.produce(TOPIC, str(sent), partition=sent % PARTITIONS,
                         on_delivery=lambda error, record: error or acked.add(record.value()))
        if sent == 1:
            producer.flush(120)
            assert acked, "the first write has failed"
            print("started", flush=True)
        if select.select([sys.stdin], [], [], 0.05)[0]:
            break
    producer.flush(120)
    consumer = ck.Consumer(login | {"group.id": USER, "enable.auto.commit": False})
    consumer.assign([ck.TopicPartition(TOPIC, p, 0) for p in range(PARTITIONS)])
    deadline = time.monotonic() + 120
    while acked - read and time.monotonic() < deadline:
        read |= {record.value() for record in consumer.consume(1000, 1)}
    print(json.dumps({"sent": sent, "acked": len(acked), "read": len(acked & read)}), flush=True)
    consumer.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
