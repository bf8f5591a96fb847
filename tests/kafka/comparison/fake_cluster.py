"""A fake of three Kafka nodes with both roles. Node 1 is a stand_in_jvm.py; the test can switch node 3 off."""

import contextlib
import re
import socket
import threading
import time

import kafka_schema
import kafka_wire as k
from harness import read_frame
from stock_kafka import CLUSTER_ID

from .stand_in_jvm import spawn

SWITCH = "10.77.0.1"
SESSION_S, FETCH_S = 9, 2  # Kafka's broker.session.timeout.ms and controller.quorum.fetch.timeout.ms
REPLICAS = (2, 1, 3)  # of every partition; node 2 leads them and the quorum
VERSIONS = {"Produce": 9, "Fetch": 11, "ListOffsets": 7, "Metadata": 12, "SaslHandshake": 1, "ApiVersions": 3,
            "CreateTopics": 7, "DescribeConfigs": 4, "DescribeLogDirs": 4, "SaslAuthenticate": 2,
            "ListPartitionReassignments": 0, "DescribeQuorum": 1}
UNKNOWN_TOPIC, TIMED_OUT, NOT_ENOUGH_REPLICAS, INVALID_REQUEST, AUTHENTICATION_FAILED = 3, 7, 19, 42, 58


def schema(name):
    return kafka_schema.schema(name, "4.4")


def listen(serve, *args):
    listener = socket.create_server((SWITCH, 0))

    def run(connection):
        with contextlib.suppress(OSError, EOFError), connection:
            serve(connection, *args)

    def accept():
        while True:
            spawn(run, listener.accept()[0])

    spawn(accept)
    return listener.getsockname()[1]


class FakeCluster:
    versions = VERSIONS

    def __init__(self, address, passwords):
        self.address, self.passwords = address, passwords
        self.apis = {schema(name + "Request")["apiKey"]: name for name in VERSIONS}
        self.lock = threading.Lock()
        self.topics, self.slot_log = {"orders": {}}, []
        self.third_runs, self.heartbeat, self.registered = True, 0, False
        self.ports = {node: listen(self.serve, node) for node in REPLICAS}
        self.setting = f"{SWITCH},{self.ports[1]},{listen(self.follow_heartbeats)}"

    def follow_heartbeats(self, connection):
        while beat := connection.recv(1):
            self.heartbeat, self.registered = time.time(), beat != b"q"

    def has_quorum(self):
        return self.third_runs or time.time() - self.heartbeat < 2 * FETCH_S

    def online(self):
        fenced = self.has_quorum() and time.time() - self.heartbeat > SESSION_S
        runs = {1: self.registered and not fenced, 2: True, 3: self.third_runs}
        return [node for node in REPLICAS if runs[node]]

    def serve(self, connection, node):
        self.serve_while(connection, node, lambda: node != 3 or self.third_runs)

    def serve_while(self, connection, node, responds):
        while (frame := read_frame(connection)) and responds():
            reader = k.Reader(frame)
            name, version, correlation, _client = self.apis[reader.i16()], reader.i16(), reader.i32(), reader.string()
            flexible = reader.flexible = kafka_schema.includes(schema(name + "Request")["flexibleVersions"], version)
            reader.tags()
            request = kafka_schema.decode(schema(name + "Request"), "request", reader, version)
            with self.lock:
                response = getattr(self, "on" + re.sub("([A-Z])", r"_\1", name).lower())(node, request)
            body = kafka_schema.encode(schema(name + "Response"), "response", response, version, flexible)
            connection.sendall(k.data(k.i32(correlation) + k.tags(flexible and name != "ApiVersions") + body))

    def on_api_versions(self, _node, _request):
        return {"ApiKeys": [{"ApiKey": key, "MaxVersion": self.versions[name]} for key, name in self.apis.items()]}

    def on_sasl_handshake(self, _node, _request):
        return {"Mechanisms": ["PLAIN"]}

    def on_sasl_authenticate(self, _node, request):
        _, user, password = request["AuthBytes"].decode().split("\0")
        return {"ErrorCode": 0 if self.passwords.get(user) == password else AUTHENTICATION_FAILED, "AuthBytes": b""}

    def on_metadata(self, _node, request):
        def broker(node):
            host, port = (self.address, 9094) if node == 1 else (SWITCH, self.ports[node])
            return {"NodeId": node, "Host": host, "Port": port}

        def topic(name):
            state = {"Partitions": [{"LeaderId": 2, "LeaderEpoch": 0, "ReplicaNodes": REPLICAS, "IsrNodes": online}]}
            return {"Name": name, "TopicId": name.encode(), "TopicAuthorizedOperations": 0xFFF,
                    **(state if name in self.topics else {"ErrorCode": UNKNOWN_TOPIC})}

        online = self.online()
        names = self.topics if request["Topics"] is None else [t["Name"] for t in request["Topics"]]
        return {"Brokers": [broker(node) for node in online], "ClusterId": CLUSTER_ID, "ControllerId": 2,
                "Topics": [topic(name) for name in names]}

    def on_describe_quorum(self, _node, _request):
        if not self.has_quorum():
            return {"ErrorCode": TIMED_OUT}
        now = time.time()
        return self.describe_voters(2, {1: self.heartbeat, 2: now, 3: now if self.third_runs else 1}, now)

    @staticmethod
    def describe_voters(leader, fetched, now):
        voters = [{"ReplicaId": node, "LogEndOffset": int(at), "LastFetchTimestamp": int(at * 1000),
                   "LastCaughtUpTimestamp": int(at * 1000)} for node, at in fetched.items()]
        return {"Topics": [{"TopicName": "__cluster_metadata",
                            "Partitions": [{"LeaderId": leader, "HighWatermark": int(now), "CurrentVoters": voters}]}]}

    def on_describe_log_dirs(self, _node, _request):
        topics = [{"Name": name, "Partitions": [{}]} for name in self.topics]
        return {"Results": [{"LogDir": "/var/lib/kafka/data", "Topics": topics}]}

    def on_describe_configs(self, node, request):
        def describe(resource):
            name = resource["ResourceName"]
            if name.isdigit() and int(name) != node:
                return {"ErrorCode": INVALID_REQUEST}
            settings = {"broker.id": str(node), "controlled.shutdown.enable": "true", "min.insync.replicas": "2",
                        **self.topics.get(name, {})}
            return {"Configs": [{"Name": key, "Value": settings[key], "ConfigSource": 1}
                                for key in resource["ConfigurationKeys"] or settings if key in settings]}

        return {"Results": [resource | describe(resource) for resource in request["Resources"]]}

    def on_create_topics(self, _node, request):
        [topic] = request["Topics"]
        if not request["validateOnly"]:
            self.topics[topic["Name"]] = {setting["Name"]: setting["Value"] for setting in topic["Configs"]}
        return {"Topics": [{"Name": topic["Name"]}]}

    def on_list_partition_reassignments(self, _node, _request):
        return {"ErrorCode": 0 if self.has_quorum() else TIMED_OUT}

    def on_list_offsets(self, _node, request):
        [topic] = request["Topics"]
        latest = topic["Partitions"][0]["Timestamp"] == -1
        return {"Topics": [{"Name": topic["Name"], "Partitions": [{"Offset": len(self.slot_log) if latest else 0}]}]}

    def on_fetch(self, _node, request):
        [topic] = request["Topics"]
        batches = self.slot_log[topic["Partitions"][0]["FetchOffset"]:]
        partition = {"HighWatermark": len(self.slot_log), "Records": b"".join(batches)}
        return {"Responses": [{"Topic": topic["Topic"], "Partitions": [partition]}]}

    def append(self, batch):
        """Sets the batch's offset, its timestamp type to LogAppendTime, its maximum timestamp and its CRC."""
        offset, now = len(self.slot_log), int(time.time() * 1000)
        checked = bytes([batch[21], batch[22] | 8]) + batch[23:35] + k.i64(now) + batch[43:]
        self.slot_log.append(k.i64(offset) + batch[8:17] + k.crc32c(checked).to_bytes(4) + checked)
        return {"BaseOffset": offset, "LogAppendTimeMs": now}

    def slot_is_writable(self):
        return self.has_quorum() and len(self.online()) >= 2

    def on_produce(self, _node, request):
        [topic] = request["TopicData"]
        writable = self.slot_is_writable()
        result = self.append(topic["PartitionData"][0]["Records"]) if writable else {"ErrorCode": NOT_ENOUGH_REPLICAS}
        return {"Responses": [{"Name": topic["Name"], "PartitionResponses": [result]}]}
