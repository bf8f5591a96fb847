"""The settings and the REST interface of a distributed Kafka Connect worker."""

import http.client
import json

WORKER = {
    "group.id": "connect",
    "config.storage.topic": "connect-configs",
    "offset.storage.topic": "connect-offsets",
    "status.storage.topic": "connect-status",
    "key.converter": "org.apache.kafka.connect.storage.StringConverter",
    "value.converter": "org.apache.kafka.connect.storage.StringConverter",
    "exactly.once.source.support": "enabled",
    "consumer.isolation.level": "read_committed",
    "scheduled.rebalance.max.delay.ms": 0,  # by default, a stopped worker's tasks wait five minutes for it
    "plugin.discovery": "service_load",  # avoids a scan of every jar
}


def rest(worker, method, path, body=None):
    """The parsed response, or None while the worker starts or rebalances or does not know the connector yet."""
    connection = http.client.HTTPConnection(worker, timeout=120)
    try:
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        response = connection.getresponse()
        text = response.read()
    except ConnectionRefusedError:
        return None
    finally:
        connection.close()
    # A health check times out with 500 while the worker waits in a rebalance.
    if response.status in (404, 409, 503) or (path, response.status) == ("/health", 500):
        return None
    assert response.status < 300, f"{method} {path}: {response.status} {text}"
    return json.loads(text)
