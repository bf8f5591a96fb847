"""Reads the contents of a cluster through its public interfaces.

capture.py stores what these functions return for the release that wrote a sample, and test_samples.py calls them again
with today's programs.
"""

import hashlib
import json
import subprocess
from pathlib import Path

from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, KafkaError, TopicPartition
from confluent_kafka.admin import (
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ConfigResource,
    ConfigSource,
    ResourcePatternType,
    ResourceType,
)

import cluster as c
import kafka_wire as k
import txn_link
from kafka_link import Link
from secure_cluster import reconfigure

SAMPLES = Path(__file__).with_name("samples")
TIMEOUT_S = 60
PASSWORD = "only-for-the-samples"
MECHANISMS = ["SCRAM-SHA-256", "SCRAM-SHA-512"]
INVOCATION = "0123456789abcdef0123456789abcdef"
BACKED_UP = ("/brokers/topics/", "/config/topics/", "/config/brokers/", "/config/users/", "/config/clients/",
             "/kafka-acl/", "/kafka-acl-extended/")
HOLDER = ("broker", "epoch", "drain_id", "since_ms", "reason", "requested_by", "intent")
# Only the files of the brokers that write a sample have these.
REMEMBERED = {"log.retention.bytes": 10 ** 15, "offsets.retention.minutes": 999999}
DYNAMIC = {ResourceType.TOPIC: [ConfigSource.DYNAMIC_TOPIC_CONFIG],
           ResourceType.BROKER: [ConfigSource.DYNAMIC_BROKER_CONFIG, ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG]}


class SecuredBroker(c.Broker):
    """It also has a listener for SCRAM users, to whom the ACLs apply."""

    def configure(self, extra):
        super().configure(extra)
        self.sasl_address = f"{self.host}:{c.free_port()}"
        reconfigure(self, {"listeners": f"PLAINTEXT://{self.address},SASL_PLAINTEXT://{self.sasl_address}",
                           "sasl.enabled.mechanisms": ",".join(MECHANISMS), "super.users": "User:ANONYMOUS",
                           "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer"})


def command_line(node, verb, *args):
    return [*node.launcher, node.build / "sidecar/cli/stepdown", verb, *map(str, args)]


def stepdown(node, *args, **options):
    """Runs in the node's directory, so that the records get relative paths. Returns the standard output."""
    r = subprocess.run(command_line(node, *args), cwd=node.dir, stdin=subprocess.DEVNULL, capture_output=True,
                       text=True, timeout=300, check=False, **options)
    if r.returncode != 0:
        raise c.ClusterError(f"stepdown {' '.join(map(str, args))} exited with {r.returncode}: {r.stdout}{r.stderr}")
    return r.stdout


def pick(document, *names):
    return {name: document[name] for name in names if name in document}


def record_line(offset, timestamp, key, value):
    def text(data):
        if data is None:
            return "null"
        return data.decode() if len(data) < 40 else f"{len(data)}:{hashlib.sha256(data).hexdigest()[:12]}"

    return f"{offset} {timestamp} {text(key)} {text(value)}"


def records(cluster, partitions, committed=True):
    """{"TOPIC-PARTITION": lines} as librdkafka reads them, so that none of our code decompresses or filters."""
    consumer = Consumer({"bootstrap.servers": cluster[1].address, "group.id": "reader", "enable.auto.commit": False,
                         "enable.partition.eof": True, "check.crcs": True, "fetch.wait.max.ms": 10, "log_level": 0,
                         "isolation.level": "read_committed" if committed else "read_uncommitted"})
    found, unfinished = {name: [] for name in partitions}, set(partitions)

    def read():
        while (m := consumer.poll(0.02)) is not None:
            name = f"{m.topic()}-{m.partition()}"
            if not m.error():
                found[name].append(record_line(m.offset(), m.timestamp()[1], m.key(), m.value()))
            elif m.error().code() == KafkaError._PARTITION_EOF:
                unfinished.discard(name)
            else:
                raise c.ClusterError(f"cannot read {name}: {m.error()}")
        return not unfinished

    try:
        consumer.assign([TopicPartition(*split(name), -2) for name in partitions])
        c.wait_for("every partition is read to its end", read, interval=0)
    finally:
        consumer.close()
    return found


def split(name):
    topic, _, partition = name.rpartition("-")
    return topic, int(partition)


def offset_at(cluster, name, timestamp):
    topic, partition = split(name)

    def attempt():
        with Link(txn_link.leader(cluster, topic, partition), TIMEOUT_S) as link:
            return link.offset(topic, timestamp, version=4, partition=partition)

    error, _, offset = txn_link.settled(f"{name} has a leader", attempt)
    assert error == 0, (name, error)
    return offset


def new_producer(cluster):
    """(ID, epoch) of an idempotent producer."""
    def attempt():
        with Link(cluster[1], TIMEOUT_S) as link:
            r = link.ask(22, 1, k.string(None) + k.i32(60000))
            return (r.i32(), r.i16(), r.i64(), r.i16())[1:]

    return txn_link.settled("there is a producer ID", attempt)[1:]


def topics(cluster, admin):
    with Link(cluster[1], TIMEOUT_S) as link:
        listed = link.metadata(None, version=10)["topics"]
    return {t["name"]: {"id": t["id"].hex(), "config": dynamic_config(admin, ResourceType.TOPIC, t["name"]),
                        "replicas": [p["replicas"] for p in sorted(t["partitions"], key=lambda p: p["partition"])]}
            for t in listed}


def dynamic_config(admin, kind, name):
    [future] = admin.describe_configs([ConfigResource(kind, name)], request_timeout=TIMEOUT_S).values()
    return {key: entry.value for key, entry in future.result().items() if ConfigSource(entry.source) in DYNAMIC[kind]}


def remembered(admin):
    [future] = admin.describe_configs([ConfigResource(ResourceType.BROKER, "1")], request_timeout=TIMEOUT_S).values()
    return {key: future.result()[key].value for key in REMEMBERED}


def groups(admin):
    found = {}
    for name in [g.group_id for g in admin.list_consumer_groups(request_timeout=TIMEOUT_S).result().valid]:
        group = admin.describe_consumer_groups([name], request_timeout=TIMEOUT_S)[name].result()
        offsets = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(name)],
                                                    request_timeout=TIMEOUT_S)[name].result().topic_partitions
        members = {m.member_id: sorted(f"{p.topic}-{p.partition}" for p in m.assignment.topic_partitions)
                   for m in group.members}
        found[name] = {"type": group.type.name, "state": group.state.name, "members": members,
                       "offsets": {f"{p.topic}-{p.partition}": p.offset for p in offsets}}
    return found


def acls(admin):
    everything = AclBindingFilter(ResourceType.ANY, None, ResourcePatternType.ANY, None, None, AclOperation.ANY,
                                  AclPermissionType.ANY)
    return sorted(f"{a.permission_type.name} {a.principal} {a.host} {a.operation.name} {a.restype.name} "
                  f"{a.resource_pattern_type.name} {a.name}"
                  for a in admin.describe_acls(everything, request_timeout=TIMEOUT_S).result())


def users(admin):
    return {name: sorted(f"{i.mechanism.name} {i.iterations}" for i in user.scram_credential_infos)
            for name, user in admin.describe_user_scram_credentials(request_timeout=TIMEOUT_S).result().items()}


def visible_topics(cluster, mechanism):
    """Shows that the stored password still logs in, and that the stored ACLs still allow and deny."""
    admin = AdminClient({"bootstrap.servers": cluster[1].sasl_address, "security.protocol": "SASL_PLAINTEXT",
                         "sasl.mechanism": mechanism, "sasl.username": "alice", "sasl.password": PASSWORD})
    return sorted(admin.list_topics(timeout=TIMEOUT_S).topics)


def quotas(cluster):
    """{entity: {key: value}}"""
    with Link(cluster[1], TIMEOUT_S) as link:
        r = link.ask(48, 0, bytes(5))
    _, error, _ = r.i32(), r.i16(), r.string()
    assert error == 0, error
    return dict(r.array(lambda: (" ".join(sorted(r.array(lambda: f"{r.string()}={r.string()}"))),
                                 dict(r.array(lambda: (r.string(), r._unpack(">d")))))))


def stops(overview, history):
    """The members of `stepdown cluster` and `stepdown drains` that are stored and that do not follow the clock."""
    holders = [pick(h, *HOLDER) for h in overview.get("slot_holders") or ()]
    demotions = [pick(d, "broker", "leaving", "since_ms", "duration_ms", "reason", "requested_by")
                 for d in overview.get("demotions") or ()]
    drains = [pick(d, "drain_id", "broker", "epoch", "reason", "requested_by", "verdict", "started_ms", "drained_ms",
                   "cleared_ms", "ended_ms", "leaders", "replicas", "moved") for d in history["drains"]]
    return {"holders": holders, "demotions": demotions, "drains": drains} | pick(history, "orders_pending_for")


def stops_beside_kafka(node):
    return stops(*(json.loads(stepdown(node, verb, "--config", "sidecar.yaml", "--json", "--timeout", "60s"))
                   for verb in ("cluster", "drains")))


def metadata(cluster, version):
    """Everything that ZooKeeper and the internal topics hold for a release of the format @version."""
    admin = AdminClient({"bootstrap.servers": cluster[1].address, "log_level": 0})
    overview, history = (c.wait_for("the controller responds", lambda p=path: cluster.get(p))
                         for path in ("/v1/cluster", "/v1/drains"))
    found = {"cluster_id": admin.list_topics(timeout=TIMEOUT_S).cluster_id, "topics": topics(cluster, admin),
             "stops": stops(overview, history)}
    if version >= 2:
        found |= {"broker_config": dynamic_config(admin, ResourceType.BROKER, "1"), "groups": groups(admin),
                  "acls": acls(admin), "users": users(admin),
                  "visible_topics": {mechanism: visible_topics(cluster, mechanism) for mechanism in MECHANISMS}}
    if version >= 3:
        found["quotas"] = quotas(cluster)
    if version >= 10:
        found["remembered"] = remembered(admin)
    return found


def backed_up(znodes):
    """The parsed znodes that a metadata backup must restore, from {path: text}."""
    return {path: json.loads(text) for path, text in znodes.items()
            if text and path.startswith(BACKED_UP) and "/partitions" not in path}
