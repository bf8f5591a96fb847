"""A fake of three Kafka nodes with both roles, whose lives follow real pods. It runs in the test's process."""

import contextlib
import socket
import sys
import threading
import time

import cluster as c
from control_plane import NODE_ADDRESS
from stock_kafka import CLUSTER_ID

sys.path.append(str(c.ROOT / "tests/kafka"))
from comparison import fake_cluster as fake
from comparison.stand_in_jvm import spawn

NODES = (2, 1, 0)  # the first one that is online leads
SLOT = "__stepdown"


class Process:
    """A node's JVM. It reads the password when it starts."""

    def __init__(self, cluster, node, uid):
        self.uid, self.password, self.hung_at, self.exited = uid, cluster.password, None, threading.Event()
        self.listener = socket.create_server((NODE_ADDRESS, cluster.ports[node]), backlog=1000)
        spawn(self.accept, cluster, node)

    def accept(self, cluster, node):
        def run(connection):
            with contextlib.suppress(OSError, EOFError), connection:
                cluster.serve(connection, self, node)

        with contextlib.suppress(OSError):
            while True:
                spawn(run, self.listener.accept()[0])

    def exit(self):
        self.exited.set()
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


class FakeKafkaPods(fake.FakeCluster):
    versions = fake.VERSIONS | {"AlterPartitionReassignments": 0}

    def __init__(self, first_port):
        self.apis = {fake.schema(name + "Request")["apiKey"]: name for name in self.versions}
        self.lock = threading.Lock()
        self.topics, self.slot_log, self.replicas = {"orders": {}}, [], {"orders": NODES, SLOT: NODES}
        self.ports = {node: first_port + node for node in NODES}
        self.processes, self.password, self.registered = {}, "old", []

    def follow(self, uids):
        """@uids: {node: the UID of the pod in which Kafka runs}."""
        with self.lock:
            for node, process in list(self.processes.items()):
                if uids.get(node) != process.uid:
                    self.processes.pop(node).exit()
            for node in uids.keys() - self.processes.keys():
                self.processes[node] = Process(self, node, uids[node])
            if self.has_quorum():  # only a controller changes the metadata
                self.registered = [node for node in NODES if self.heard_from(node, fake.SESSION_S)]

    def heard_from(self, node, seconds):
        process = self.processes.get(node)
        return bool(process) and (not process.hung_at or time.time() - process.hung_at < seconds)

    def has_quorum(self):
        return sum(self.heard_from(node, fake.FETCH_S) for node in NODES) >= 2

    def online(self):
        return self.registered

    def serve(self, connection, process, node):
        def responds():
            if process.hung_at:
                process.exited.wait()
            return not process.exited.is_set()

        self.serve_while(connection, node, responds)

    def on_sasl_authenticate(self, node, request):
        accepted = node in self.processes and request["AuthBytes"].endswith(
            b"\0" + self.processes[node].password.encode()
        )
        return {"ErrorCode": 0 if accepted else fake.AUTHENTICATION_FAILED, "AuthBytes": b""}

    def in_sync(self, topic):
        return [node for node in self.replicas[topic] if node in self.registered]

    def on_metadata(self, _node, request):
        def topic(name):
            if name not in self.topics:
                return {"Name": name, "ErrorCode": fake.UNKNOWN_TOPIC}
            isr = self.in_sync(name)
            partition = {
                "LeaderId": isr[0] if isr else -1,
                "LeaderEpoch": 0,
                "ReplicaNodes": self.replicas[name],
                "IsrNodes": isr,
            }
            return {
                "Name": name,
                "TopicId": name.encode(),
                "TopicAuthorizedOperations": 0xFFF,
                "Partitions": [partition],
            }

        names = self.topics if request["Topics"] is None else [t["Name"] for t in request["Topics"]]
        return {
            "Brokers": [{"NodeId": n, "Host": NODE_ADDRESS, "Port": self.ports[n]} for n in self.registered],
            "ClusterId": CLUSTER_ID,
            "ControllerId": 0,
            "Topics": [topic(name) for name in names],
        }

    def on_describe_quorum(self, _node, _request):
        if not self.has_quorum():
            return {"ErrorCode": fake.TIMED_OUT}
        now, voting = time.time(), [node for node in NODES if self.heard_from(node, fake.FETCH_S)]
        fetched = {node: now if node in voting else 1 for node in NODES}
        return self.describe_voters(voting[0], fetched, now)

    def on_alter_partition_reassignments(self, _node, request):
        for topic in request["Topics"]:
            self.replicas[topic["Name"]] = topic["Partitions"][0]["Replicas"]
        return {"Responses": [{"Name": topic["Name"], "Partitions": [{}]} for topic in request["Topics"]]}

    def slot_is_writable(self):
        return len(self.in_sync(SLOT)) >= 2
