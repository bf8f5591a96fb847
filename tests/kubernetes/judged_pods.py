"""Fills the History of tests/faults/judge.py for the pods of a release with SASL_SSL (release_case.py)."""

import contextlib
import json
import math
import ssl
import time
from types import SimpleNamespace
from unittest import mock

import kafka_wire as k
from judge import ALL, History, Span, Stop, judge
from kafka_link import Link
from kafka_pods import Api, Background, network_of
from release_case import BROKERS, is_ready
from witnesses import Witnesses

TOPIC, USER, PASSWORD = "judged", "witness", "sees-all"


def has_started(pod):
    """Its broker has passed the startup probe. A pod that only crashes has no broker to stop."""
    return any(container.get("started") for container in pod["status"].get("containerStatuses", ()))


class SecureLink(Link):
    def __init__(self, broker):
        super().__init__(broker, timeout=5)
        self.s = broker.tls.wrap_socket(self.s)
        token = k.data(f"\0{USER}\0{PASSWORD}".encode())
        if self.ask(17, 1, k.string("PLAIN")).i16() or self.ask(36, 1, token).i16():
            self.s.close()
            raise ConnectionError("the login has failed")


class JudgedPods(contextlib.ExitStack):
    def __init__(self, case, ca_file):
        super().__init__()
        tls = ssl.create_default_context(cafile=ca_file)
        tls.check_hostname = False  # the witnesses connect to the pods' addresses
        self.case, self.api, self.history = case, Api(case.plane), History(is_healthy=True)
        self.brokers = [SimpleNamespace(id=i, tls=tls, uid=None, stop=None, absence=None) for i in range(3)]
        self.witnesses = Witnesses(self.history, self.brokers, {TOPIC: (3, 2)})

    def start(self):
        self.case.stepdown("topics", "create", TOPIC, "--partitions", 3, "--replication-factor", 3)
        self.enter_context(network_of(self.case.plane))
        self.enter_context(mock.patch("witnesses.Link", SecureLink))
        self.poll()
        self.enter_context(Background(self.poll))
        self.callback(self.witnesses.close)
        self.witnesses.repeat(2, self.witnesses.observe)
        for acks in (1, ALL):
            self.witnesses.repeat(0.3, self.witnesses.offer, acks)

    def poll(self):
        pods = self.api.call("GET", f"/api/v1/namespaces/{self.case.namespace}/pods?labelSelector={BROKERS}").body
        by_name = {pod["metadata"]["name"]: pod for pod in pods["items"]}
        for broker in self.brokers:
            pod = by_name.get(f"stepdown-{broker.id}", {"metadata": {"uid": None}, "status": {}})
            if address := pod["status"].get("podIP"):
                broker.address = f"{address}:9092"
            if broker.uid:
                self.follow_stop(broker, pod["metadata"])
            elif has_started(pod):
                broker.uid = pod["metadata"]["uid"]
            if broker.absence and is_ready(pod):
                broker.absence.ended, broker.absence = time.monotonic(), None
        time.sleep(0.5)

    def follow_stop(self, broker, metadata):
        now, is_gone = time.monotonic(), metadata["uid"] != broker.uid
        record = self.case.dir / "volumes" / self.case.namespace / f"stepdown-{broker.id}/last-stop.json"
        if not broker.stop and (is_gone or "deletionTimestamp" in metadata):
            broker.stop = Stop(broker.id, now)
            self.history.stops.append(broker.stop)
        if broker.stop and broker.stop.ended == math.inf and (is_gone or record.exists()):
            broker.stop.ended = now
        if is_gone:
            broker.stop.exited, broker.stop.status = now, 0
            if record.exists():
                broker.stop.record = json.loads(record.read_text())
                record.unlink()
            broker.uid, broker.stop, broker.absence = None, None, broker.absence or Span(broker.id, now)
            self.history.absences.append(broker.absence)

    @contextlib.contextmanager
    def slow_followers(self, leader):
        """Limits what the other brokers fetch from its current pod to 16 kB/s each."""
        hosts = [broker.address.split(":")[0] for broker in self.brokers]
        run = self.case.plane.run
        network = next(name for name in run("ls", "/run/netns").stdout.split()
                       if f" {hosts[leader]}/" in run("ip", "-n", name, "address", check=False).stdout)
        commands = ["qdisc add dev eth0 root handle 1: htb"]
        for i, host in enumerate(hosts, 1):
            commands += [f"class add dev eth0 parent 1: classid 1:{i} htb rate 16000bps quantum 1514",
                         f"filter add dev eth0 parent 1: protocol ip u32 match ip dst {host} "
                         f"match ip sport 9092 0xffff classid 1:{i}"]
        run("ip", "-n", network, "link", "set", "eth0", "gso_max_segs", 1)
        for command in commands:
            run("tc", "-n", network, *command.split())
        self.history.slowdowns.append(span := Span(leader, time.monotonic()))
        yield
        span.ended = time.monotonic()

    def findings(self):
        self.witnesses.read_back()
        return judge(self.history)
