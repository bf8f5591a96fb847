"""A broker with a hung or full disk, or cut off from its peers, steps down and returns.

The faults are simulated: a preloaded library blocks or fails writes, and a proxy stops passing bytes.
"""

import contextlib
import signal
import unittest

import cluster as c
import kafka_wire as k
import txn_link as t
from group_link import GroupLink
from harness import PATIENT, ClusterCase, Notify, is_closed
from kafka_link import Link
from tcp_proxy import PASS, SILENT, Proxy

CONFIG = {**PATIENT, "broker.health.timeout.ms": 1000, "offsets.topic.num.partitions": 3,
          "transaction.state.log.num.partitions": 3, "log.segment.bytes": 16384}
GROUP, TRANSACTION = 0, 1
NOT_LEADER, NOT_COORDINATOR = 6, 16


class HealthCase(ClusterCase):
    sidecars = False
    config = CONFIG

    def health(self, broker):
        """As the controller sees it."""
        view = self.cluster.get(f"/v1/brokers/{broker.id}")
        return view and (view["health"]["state"], view["health"]["stepped_down"])

    def place_around(self, topic, victim):
        """Partition 0 is led by the victim, and partition 1 is followed by it. Returns the other brokers."""
        others = [b for b in self.cluster.brokers if b is not victim]
        self.place(topic, [[victim.id, *(b.id for b in others)], [*(b.id for b in others), victim.id]])
        self.cluster.wait_in_sync()
        return others

    def wait_stepped_down(self, victim, state, copies=()):
        """@copies: the numbers of the partitions in whose ISR the victim stays."""
        def moved():
            view = self.cluster.get("/v1/partitions")
            return view and view["controller"] != victim.id and all(
                set(p["isr"]) == set(p["replicas"]) - (set() if p["partition"] in copies else {victim.id})
                for p in view["partition_list"])

        c.wait_for("the others have taken over", moved)
        self.assertEqual(self.health(victim), (state, True))
        status, body = victim.request("GET", "/readyz")
        self.assertEqual((status, body["message"].split(":")[0]), (503, state))
        self.assertEqual(victim.metric(f'stepdown_broker_health{{state="{state}"}}'), 1)

    def wait_returned(self, victim, topic):
        c.wait_for("it leads again", lambda: self.leaders(victim.id, topic))
        self.assertEqual(self.health(victim), ("healthy", False))
        c.wait_for("it is ready", lambda: victim.try_get("/readyz"))

    def write(self, topic, partition, value=b"x"):
        def accepted():
            with Link(self.cluster[self.cluster.partitions(topic)[partition]["leader"]]) as link:
                return link.produce(topic, k.batch([value]), partition=partition)["error"] == 0

        c.wait_for("a write is acknowledged", accepted)

    def coordinator(self, key, kind, source):
        return t.settled("there is a coordinator", lambda: (0, t.coordinator(self.cluster, key, kind, source)))[1]

    def stepdown(self, *args):
        return self.cluster.client(*args, "--endpoints", self.cluster.endpoints())


class Disks(HealthCase):
    @classmethod
    def setUpClass(cls):
        cls.shim = c.find_build() / "tests" / "support" / "libio_fault.so"
        if not cls.shim.exists():
            raise unittest.SkipTest("this build is sanitized: nothing can be preloaded")
        super().setUpClass()
        cls.fault = cls.dir / "io-fault"
        cls.systemd = {b.id: Notify(cls.dir / f"notify-{b.id}") for b in cls.cluster.brokers}
        for b in cls.cluster.brokers:
            cls.addClassCleanup(cls.systemd[b.id].close)
            b.stop()
            b.env = {"LD_PRELOAD": str(cls.shim), "IO_FAULT": str(cls.fault), "WATCHDOG_USEC": "300000",
                     "NOTIFY_SOCKET": cls.systemd[b.id].path}
            b.start()

    def setUp(self):
        self.addCleanup(self.fault.unlink, missing_ok=True)
        self.cluster.wait_in_sync()

    def pings(self, broker):
        return self.systemd[broker.id].lines.count("WATCHDOG=1")

    def test_a_controller_and_coordinator_with_a_hung_disk(self):
        victim = self.cluster.controller()
        others = self.place_around("hung", victim)
        group, name = (next(f"k{i}" for i in range(100) if self.coordinator(f"k{i}", kind, victim) is victim)
                       for kind in (GROUP, TRANSACTION))
        self.cluster.wait_in_sync()
        with GroupLink(victim, group) as link:
            c.wait_for("an offset is committed", lambda: link.commit("hung", {0: 7}) == 0)
        producer = t.Producer(self.cluster, name)
        self.assertEqual(producer.init(), 0)

        with Link(victim, 60) as blocked:
            self.fault.write_text(f"hang:{victim.dir}/data")
            blocked.send(0, 9, k.produce_body(9, [("hung", [(0, k.batch([b"x"]))])]))
            self.wait_stepped_down(victim, "disk_hung")
            self.assertTrue(is_closed(blocked.s), "its clients must look for the new leader")
        with Link(victim, 60) as late:
            self.assertTrue(is_closed(late.s))
        self.write("hung", 0)
        self.write("hung", 1)

        def moved_group():
            return (found := self.coordinator(group, GROUP, others[0])) is not victim and found

        with GroupLink(c.wait_for("the group has moved", moved_group), group) as link:
            c.wait_for("the next coordinator has the offset", lambda: link.committed("hung") == (0, 7))
        producer.source = lambda: others[0]
        self.assertEqual(producer.init(), 0)

        self.cluster.create_topic("meanwhile", 3, 2)
        self.assertFalse([p for p in self.cluster.partitions("meanwhile") if victim.id in p["isr"]])
        pings = [self.pings(b) for b in (victim, others[0])]
        c.wait_for("a healthy broker notifies its watchdog", lambda: self.pings(others[0]) > pings[1] + 5)
        self.assertLessEqual(self.pings(victim), pings[0] + 1)
        self.assertTrue(self.systemd[victim.id].has(r"STATUS=Unhealthy \(disk_hung\)"))
        drain = self.cluster.client("drain", "--wait", "--socket", "", "--config", victim.dir / "sidecar.yaml")
        self.assertEqual(drain.returncode, 0, drain.stdout + drain.stderr)
        self.undo(victim.id)
        self.fault.unlink()
        self.wait_returned(victim, "hung")

    def test_a_resumed_disk_serves_nothing_that_has_moved(self):
        controller = self.cluster.controller()
        victim, other = (b for b in self.cluster.brokers if b is not controller)
        self.place("resumed", [[victim.id, other.id, controller.id]])
        self.place("stayed", [[victim.id]])
        self.coordinator("k0", GROUP, victim)
        self.cluster.wait_in_sync()
        group = c.wait_for("it coordinates a group", lambda: next(
            (f"r{i}" for i in range(20) if self.coordinator(f"r{i}", GROUP, victim) is victim), None))
        with GroupLink(victim, group) as link:
            c.wait_for("an offset is committed", lambda: link.commit("resumed", {0: 7}) == 0)

        def commit_elsewhere():
            if (found := self.coordinator(group, GROUP, other)) is victim:
                return False
            with GroupLink(found, group) as link:
                return link.commit("resumed", {0: 8}) == 0

        def serves_what_stayed():
            with contextlib.suppress(EOFError, ConnectionError), Link(victim, 60) as link:
                return link.produce("stayed", k.batch([b"x"]))["error"] == 0

        def first_responses():
            """One accepted connection does not show that the broker has stopped turning others away."""
            with contextlib.suppress(EOFError, ConnectionError), GroupLink(victim, group) as link:
                return link.committed("resumed"), link.produce("resumed", k.batch([b"x"]), acks=1)["error"]

        self.fault.write_text(f"hang:{victim.dir}/data")
        c.wait_for("it turns its clients away", lambda: self.health(victim) == ("disk_hung", True))
        c.wait_for("the next coordinator has a later offset", commit_elsewhere)
        c.wait_for("the partition has moved", lambda: not self.leaders(victim.id, "resumed"))
        controller.freeze()  # so that no LeaderAndIsr arrives
        self.addCleanup(controller.signal, signal.SIGCONT)
        self.fault.unlink()
        c.wait_for("it accepts clients again", serves_what_stayed)
        self.assertEqual(c.wait_for("it responds", first_responses), ((NOT_COORDINATOR, -1), NOT_LEADER))
        controller.signal(signal.SIGCONT)
        self.wait_returned(victim, "resumed")
        self.cluster.client("topics", "delete", "stayed", "--bootstrap", self.cluster.bootstrap, check=True)

    def test_every_verdict_names_a_full_disk(self):
        victim = next(b for b in self.cluster.brokers if b is not self.cluster.controller())
        other = self.place_around("full", victim)[0]
        self.fault.write_text(f"full:{victim.dir}/data")
        self.wait_stepped_down(victim, "disk_full")
        self.write("full", 0)
        cause = f"broker {victim.id} is unhealthy (disk_full)"
        for args, status in ((["cluster"], 0), (["broker", victim.id], 75), (["check", victim.id], 0),
                             (["check", other.id], 80)):
            r = self.stepdown(*args)
            self.assertEqual(r.returncode, status, r.stdout + r.stderr)
            self.assertIn(cause, r.stdout)
        status, body = self.drain(other.id)
        self.assertEqual(status, 429)
        self.assertIn(cause, body["cause"])
        self.undo(other.id)
        reserve = victim.dir / "data" / ".stepdown_reserve"
        self.assertEqual(reserve.stat().st_size, 4096)
        self.fault.unlink()
        self.wait_returned(victim, "full")
        self.assertGreaterEqual(reserve.stat().st_size, 1 << 20)

    def test_a_broker_with_a_damaged_replica_names_it_and_stays_ready(self):
        victim = self.cluster[1]
        self.place("damaged", [[2, 3, 1]])
        for _ in range(3):
            self.write("damaged", 0, b"x" * 10_000)
        victim.stop()
        min((victim.dir / "data" / "damaged-0").glob("*.log")).unlink()
        self.fault.write_text("full:.repair.tmp")
        victim.start()
        c.wait_for("the controller knows", lambda: self.health(victim) == ("replicas_damaged", False))
        c.wait_for("it is ready", lambda: victim.try_get("/readyz"))
        c.wait_for("it is no successor", lambda: self.stepdown("check", 2).returncode == 75)
        self.assertIn("broker 1 is unhealthy (replicas_damaged)", self.stepdown("check", 2).stdout)
        self.fault.unlink()
        c.wait_for("it is repaired", lambda: self.health(victim) == ("healthy", False))

    def test_a_paused_process_is_not_judged_sick(self):
        def unreachable(*ids):
            return sum(self.cluster[i].metric("stepdown_unreachable_brokers") for i in ids)

        victim = self.cluster[1]
        before = victim.log.count("steps down")
        victim.freeze()
        self.addCleanup(victim.signal, signal.SIGCONT)
        c.wait_for("the others miss it", lambda: unreachable(2, 3) == 2)
        victim.signal(signal.SIGCONT)
        c.wait_for("it responds again", lambda: unreachable(1, 2, 3) == 0)
        self.assertEqual(victim.log.count("steps down"), before)


class ProxiedBroker(c.Broker):
    """Other brokers reach it through a proxy, and the test reaches it directly."""

    def configure(self, extra):
        self.proxy = Proxy(lambda: self.address)
        super().configure({**extra, "advertised.listeners": f"PLAINTEXT://{self.proxy.address}"})


class ProxiedCluster(c.Cluster):
    broker_class = ProxiedBroker

    def down(self):
        super().down()
        for b in self.brokers:
            b.proxy.close()


class Isolation(HealthCase):
    cluster_class = ProxiedCluster

    def test_a_controller_that_accepts_no_connections_from_its_peers(self):
        victim = self.cluster.controller()
        self.place_around("cut", victim)
        self.write("cut", 0)
        victim.proxy.set(SILENT)
        self.wait_stepped_down(victim, "isolated", copies=[1])
        self.write("cut", 0)
        self.write("cut", 1)
        with Link(victim) as link:
            c.wait_for("it has learned of its successor",
                       lambda: link.produce("cut", k.batch([b"x"]), acks=1)["error"] == t.NOT_LEADER)
        victim.proxy.set(PASS)
        self.wait_returned(victim, "cut")


if __name__ == "__main__":
    unittest.main()
