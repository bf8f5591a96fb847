"""The life of the manifests' pods, with the installed programs: what a kubelet does to them is played by kubelet_runner.py."""

import os
import shutil
import signal
import tempfile
import threading
import unittest
from pathlib import Path

import cluster as c
from harness import Load
from host_cluster import http_get, run
from kubelet_runner import Node, why_not

RENDERED = c.ROOT / "manifests" / "rendered"


@unittest.skipIf(why_not(), f"no pods can be played here: {why_not()}")
class PodCase(unittest.TestCase):
    """The pods of one rendered manifest for a class of tests; each begins with all of them in sync."""

    manifest = "native"
    settings = {}
    grace = None

    @classmethod
    def setUpClass(cls):
        cls.dir = Path(tempfile.mkdtemp(prefix="stepdown-test-"))
        cls.node = Node(cls.dir, c.find_build(), RENDERED / f"{cls.manifest}.yaml", cls.settings, cls.grace)
        try:
            cls.node.up()
            cls.create("orders", 12)
        except BaseException:
            for p in cls.node.pods:
                for x in p.containers:
                    if (x.dir / "log").exists():
                        print(f"--- {p.name}/{x.name}\n{x.log[-1500:]}")
            cls.tearDownClass()
            raise

    @classmethod
    def tearDownClass(cls):
        cls.node.down()
        shutil.rmtree(cls.dir, ignore_errors=True)

    @classmethod
    def create(cls, topic, partitions, **options):
        args = [x for k, v in options.items() for x in ("--" + k.replace("_", "-"), v)] or ["--partitions", partitions, "--replication-factor", 3]
        run(cls.node.build / "sidecar" / "cli" / "stepdown", "topics", "create", "--topic", topic, *args, "--bootstrap", cls.node.bootstrap)

    def setUp(self):
        for p in self.node.pods:
            if p.gone:
                p.start()
        for p in self.node.pods:
            p.wait_ready()

    def view(self):
        """What the controller says, as soon as there is one that answers."""
        return c.wait_for("a controller answers", lambda: self.node.get("/v1/cluster"), interval=0.1)

    def leaders(self, ordinal):
        return next((b["leaders"] for b in self.view()["brokers"] if b["id"] == ordinal), 0)

    def leading(self, *ordinals):
        """A pod that leads: one of @ordinals, or any. Earlier tests have left the others to lead."""
        def found():
            return next((p for p in self.node.pods if (not ordinals or p.ordinal in ordinals) and self.leaders(p.ordinal)), None)

        return c.wait_for("a broker leads something", found, interval=0.1)

    def assert_order(self, pod, *entries):
        """They happened in this order after the pod was deleted."""
        times = [pod.when(*e) for e in entries]
        self.assertNotIn(None, times, pod.timeline)
        self.assertEqual(times, sorted(times), pod.timeline)

    def delete_in_background(self, pod, **options):
        t = threading.Thread(target=pod.delete, kwargs=options)
        t.start()
        self.addCleanup(self.end_deletion, pod, t)
        return t

    def end_deletion(self, pod, t):
        """A test that failed must not leave a hook that waits for its deadline."""
        for x in pod.containers if t.is_alive() else []:
            x.signal(signal.SIGKILL)
        t.join(60)


class Native(PodCase):
    def test_the_hook_drains_before_sigterm_and_the_sidecar_ends_last(self):
        """L7, under load: nothing is lost while every pod is replaced, the last one first, as a StatefulSet does it."""
        with Load(self.node, "orders", 12) as load:
            for pod in reversed(self.node.pods):
                pod.delete()
                self.assert_order(
                    pod, ("broker", "preStop begins"), ("broker", "preStop ended 0"), ("broker", "SIGTERM"), ("broker", "ended 0"),
                    ("sidecar", "SIGTERM"), ("sidecar", "ended 0"),
                )
                self.assertIsNone(pod.when("broker", "SIGKILL"))
                last = self.node.last_stop(pod)
                self.assertEqual((last["verdict"], last["remaining"], last["reason"]), ("drained", 0, "pod termination"), last)
                pod.start()
                pod.wait_ready()
            load.wait_acked(500)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0), f"{totals}\n{load.log_file.read_text()[-3000:]}")

    def test_a_forced_deletion_runs_no_hook_and_the_broker_hands_over_by_itself(self):
        pod = self.leading()
        pod.delete(force=True, minimum=60)
        self.assertIsNone(pod.when("broker", "preStop begins"))
        self.assertIn("Shutdown status: complete", pod["broker"].log)
        self.assertIsNone(pod.when("broker", "SIGKILL"))

    def test_a_sidecar_that_dies_during_the_drain_is_missed_by_nobody(self):
        """L10: the kubelet starts no container of a pod that ends, so the hook does the work itself."""
        pod = self.leading()
        pod.terminating = True  # nothing is started again from here on
        pod["sidecar"].signal(signal.SIGKILL)
        self.assertTrue(pod["sidecar"].ended.wait(60))
        pod.delete()
        self.assertEqual(self.node.last_stop(pod)["verdict"], "drained")
        self.assert_order(pod, ("broker", "preStop ended 0"), ("broker", "SIGTERM"), ("broker", "ended 0"))


class Faults(PodCase):
    """tests/stop-cases.md, in a pod. Another broker holds the drain slot, so that the drain under way does not end by itself."""

    def drain(self, *args):
        tool = self.node.build / "sidecar" / "cli" / "stepdown"
        run(tool, "drain", "--socket", "", "--endpoints", ",".join(f"http://{p.address}:9644" for p in self.node.pods), *args)

    def deleted_while_it_waits(self):
        """(pod, its deletion under way)"""
        self.drain("--broker", 2, "--wait")
        self.addCleanup(self.free_slot)
        pod = self.leading(0, 1)
        stop = self.delete_in_background(pod)
        status = lambda: http_get(pod.address, 9645, "/status") or {}
        c.wait_for("it waits for its turn", lambda: pod.hooks and status().get("state") == "waiting_for_slot", interval=0.05)
        return pod, stop

    def free_slot(self):
        self.drain("--broker", 2, "--undo")

    def end(self, stop):
        stop.join(90)
        self.assertFalse(stop.is_alive())

    def test_a_sidecar_that_crashes_is_started_again_and_the_broker_notices_nothing(self):
        pod = self.leading()
        before, restarts = pod["broker"].pid(), pod["sidecar"].restarts
        pod["sidecar"].signal(signal.SIGKILL)
        c.wait_for("there is another one", lambda: pod["sidecar"].restarts > restarts and http_get(pod.address, 9645, "/livez"), interval=0.05)
        self.assertEqual(pod["broker"].pid(), before)
        self.assertGreater(self.leaders(pod.ordinal), 0)

    def test_a_sidecar_that_crashes_during_the_drain_leaves_it_to_the_hook(self):
        pod, stop = self.deleted_while_it_waits()
        pod["sidecar"].signal(signal.SIGKILL)
        self.assertTrue(pod["sidecar"].ended.wait(60))
        self.free_slot()
        self.end(stop)
        self.assertEqual(self.node.last_stop(pod)["verdict"], "drained")

    def test_a_hook_that_crashes_leaves_the_hand_over_to_the_broker(self):
        pod, stop = self.deleted_while_it_waits()
        os.killpg(pod.hooks[0].pid, signal.SIGKILL)
        self.free_slot()
        self.end(stop)
        self.assertIn("FailedPreStopHook", pod.events)
        self.assertIn("Shutdown status: complete", pod["broker"].log)
        self.assertIsNone(pod.when("broker", "SIGKILL"))

    def test_a_broker_that_crashes_during_the_drain_ends_hook_and_pod(self):
        """The sidecar's own drain has to notice, too: the pod ends with it."""
        pod, stop = self.deleted_while_it_waits()
        pod["broker"].signal(signal.SIGKILL)
        self.end(stop)
        self.assertIsNone(pod.when("sidecar", "SIGKILL"))
        c.wait_for("others lead", lambda: self.view()["offline"] == 0, interval=0.1)

    def test_a_shorter_grace_period_than_the_pods_own_is_enough_to_hand_over(self):
        """kubectl delete --grace-period, a node that shuts down: nobody tells the hook, so it hands over first and waits afterwards."""
        pod = self.leading()
        pod.delete(grace=20)
        self.assertEqual(self.node.last_stop(pod)["verdict"], "drained")
        self.assertIsNone(pod.when("broker", "SIGKILL"))

    def test_a_kubelet_that_restarts_runs_the_hook_again_and_it_joins_the_drain(self):
        pod, stop = self.deleted_while_it_waits()
        drain_id = c.wait_for("the sidecar answers", lambda: http_get(pod.address, 9645, "/status"))["drain_id"]
        hooks = lambda: sum(e[2] == "preStop begins" for e in pod.timeline[pod.deleted_at():])
        pod.restart_kubelet()
        c.wait_for("the hook runs again", lambda: hooks() == 2, interval=0.05)
        self.free_slot()
        self.end(stop)
        last = self.node.last_stop(pod)
        self.assertEqual((last["verdict"], last["drain_id"]), ("drained", drain_id), last)
        self.assert_order(pod, ("broker", "preStop ended 0"), ("broker", "SIGTERM"), ("broker", "ended 0"), ("sidecar", "ended 0"))

    def test_an_impatient_deletion_cuts_the_hook_and_leaderships_move_all_the_same(self):
        self.drain("--broker", 2, "--wait")
        self.addCleanup(self.free_slot)
        pod = self.leading(0, 1)
        pod.delete(grace=3, minimum=60)
        self.assertIn("FailedPreStopHook", pod.events)
        self.assertIsNone(pod.when("broker", "SIGKILL"))
        self.assertIn("Shutdown status: complete", pod["broker"].log)
        self.assertEqual(self.view()["offline"], 0)


class ShortGrace(PodCase):
    """A grace period that is over before everything could be moved (L2)."""

    settings = {"sidecar.yaml": {"drain.reserve": "10s"}}
    grace = 22

    def test_a_broker_that_hangs_is_ended_by_the_grace_period(self):
        """Others lead when its session has expired; what takes no SIGTERM gets SIGKILL."""
        pod = self.leading(0, 1)
        pod["broker"].signal(signal.SIGSTOP)
        pod.delete()
        self.assert_order(pod, ("broker", "preStop ended"), ("broker", "SIGTERM"), ("broker", "SIGKILL"))
        c.wait_for("others lead", lambda: self.view()["offline"] == 0, interval=0.1)

    def test_what_can_move_has_moved_and_the_broker_ends_by_sigterm(self):
        self.create("stuck", 0, replica_assignment_list=",".join(["0:2"] * 3))
        self.node.pods[2].lose()
        parts = lambda: (v := self.node.get("/v1/partitions")) and v["partition_list"]
        c.wait_for("broker 2 has left the in-sync sets", lambda: (p := parts()) and all(2 not in x["isr"] for x in p), interval=0.1)
        pod = self.node.pods[0]
        pod.delete()
        last = self.node.last_stop(pod)
        self.assertEqual((last["verdict"], last["remaining"]), ("incomplete", 3), last)
        self.assertEqual({(b["topic"], b["reason"]) for b in last["blocked"]}, {("stuck", "no_other_in_sync_replica")}, last)
        self.assertIn("FailedPreStopHook", pod.events)  # an event is all that a hook's exit status makes
        self.assertIsNone(pod.when("broker", "SIGKILL"), pod.timeline)
        self.assertLess(pod.when("broker", "ended"), self.grace)
        left = c.wait_for("the next controller answers", lambda: (p := parts()) and [x for x in p if x["offline"]], interval=0.1)
        self.assertEqual({p["topic"] for p in left}, {"stuck"})


class Plain(PodCase):
    manifest = "plain"

    def test_the_drain_survives_that_the_sidecar_gets_sigterm_at_once(self):
        pod = self.leading()
        pod.delete()
        self.assertIn('"event":"drain-started"', pod["sidecar"].log, "it stayed for the drain")
        self.assert_order(pod, ("sidecar", "SIGTERM"), ("broker", "preStop ended 0"), ("broker", "SIGTERM"), ("broker", "ended 0"))
        self.assertEqual(self.node.last_stop(pod)["verdict"], "drained")


if __name__ == "__main__":
    unittest.main()
