"""An eviction through the gate while Apache Kafka's followers are behind, under the judge of tests/faults."""

import contextlib
import subprocess
import sys
import unittest
from pathlib import Path
from time import monotonic as now

sys.path.append(str(Path(__file__).resolve().parents[1] / "faults"))

import cluster as c
import judge
import network
from control_plane import why_not
from gate_case import GateCase, import_programs
from kafka_pods import Background, Strimzi, StrimziOnLocalDisks, is_ready
from witnesses import Witnesses

TIER = "release"
PORT = 9092
LINK_BYTES_PER_S, BACKLOG_KB = 16000, 320  # 20 seconds, so the followers stay in the ISR


class SmallFetches(Strimzi):
    """The slot's records do not queue behind the whole backlog, which would delay the stop by accident."""

    nodes = StrimziOnLocalDisks.nodes

    def properties(self, pod):
        return super().properties(pod) | {"replica.fetch.max.bytes": 20000,
                                          "leader.imbalance.check.interval.seconds": 10}


class Broker:
    """A pod, as the witnesses and network.slowing() use it."""

    settings = {"kafka": PORT}

    def __init__(self, plane, pod, node):
        self.pod, self.id, self.host = pod["metadata"]["name"], node, pod["status"]["podIP"]
        [name] = [name for name in plane.run("ls", "/run/netns").stdout.split()
                  if f" {self.host}/" in plane.run("ip", "-n", name, "address", check=False).stdout]
        self.launcher = plane.enter("nsenter", f"--net=/run/netns/{name}")

    @property
    def address(self):
        return f"{self.host}:{PORT}"


@unittest.skipIf(why_not(images=False), why_not(images=False))
class SlowFollowers(GateCase):
    shape_class, section, port = SmallFetches, "Strimzi", PORT

    @classmethod
    def import_gate_image(cls):
        import_programs(cls.plane, cls.plane.build, cls.dir / "gate")

    def start_clients(self, history, brokers):
        def follow_pods():
            pods = self.pods()
            for broker in (b for b in brokers if b.pod in pods):
                broker.host = pods[broker.pod]["status"].get("podIP", broker.host)

        self.stepdown("topics", "create", "clicks", "--replica-assignment-list", "1:2:3,2:3:1,3:1:2")
        self.enterContext(Background(follow_pods))
        clients = self.enterContext(contextlib.closing(Witnesses(history, brokers, {"clicks": (3, 2)})))
        clients.repeat(0.5, clients.offer, judge.ALL)
        clients.repeat(0.7, clients.observe)
        c.wait_for("every partition is written", lambda: history.views and history.written(0) == clients.partitions)
        return clients

    def evict(self, history, broker):
        """Returns the rejections. An admission without a warning is the gate's claim that the stop is protected."""
        uid, responses = self.uids()[broker.pod], []
        history.stops.append(stop := judge.Stop(broker.id, now()))
        c.wait_for("the pod may stop", lambda: responses.append(self.api.evict(broker.pod)) or responses[-1].ok, 300, 1)
        stop.ended, stop.status, stop.record = now(), 0, {"unprotected": responses[-1].warning or None}
        c.wait_for("the pod is deleted", lambda: self.uids().get(broker.pod) != uid, 180, 0.3)
        stop.exited = now()
        history.absences.append(judge.Span(broker.id, stop.exited))
        return [response.message for response in responses[:-1]]

    def test_a_leader_is_evicted_only_when_its_followers_have_the_records(self):
        history = judge.History(patience_s=75)
        brokers = [Broker(self.plane, pod, self.shape.nodes[name][0]) for name, pod in self.pods().items()]
        clients, evicted = self.start_clients(history, brokers), brokers[-1]
        with contextlib.ExitStack() as links:
            history.slowdowns.append(slowdown := judge.Span(None, now()))
            links.enter_context(network.slowing(brokers, LINK_BYTES_PER_S))
            clients.burst(BACKLOG_KB)
            rejections = self.evict(history, evicted)
            with contextlib.suppress(subprocess.CalledProcessError):  # the last link was deleted with its pod
                links.close()
            slowdown.ended = now()
        c.wait_for("the new pod serves", lambda: (pod := self.pods().get(evicted.pod)) and is_ready(pod), 300, 0.5)
        history.absences[0].ended = now()
        self.wait_idle()
        clients.read_back()

        print(f"acked={len(history.acknowledged)} lost={len(history.lost())} rejections={len(rejections)}")
        self.assertEqual(judge.judge(history), [])
        self.assertTrue(history.stops[0].is_protected, history.stops)
        self.assertEqual({w.partition for w in history.acknowledged if w.acks == 1}, clients.partitions)
        self.assertIn("have yet to copy", " ".join(rejections))


if __name__ == "__main__":
    unittest.main()
