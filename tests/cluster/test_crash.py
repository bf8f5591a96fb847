"""A dead broker's ZooKeeper session ends on proof of its death, and a live broker's never does.

Sessions last 60 s and the tests wait 30 s for their end, so an expiry cannot make them pass.
"""

import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

import cluster as c
from harness import PATIENT, ClusterCase, Load
from rigs.ensemble import UnpinnedCluster, paused
from zk_client import ZooKeeperClient


def count(broker, name, event):
    return (broker.dir / f"{name}.log").read_text().count(f'"event":"{event}"')


class CrashCase(ClusterCase):
    sidecars = False

    def setUp(self):
        self.start_stopped()

    def start_sidecar(self, broker, settings=None):
        """Returns once it has the broker's ticket."""
        self.port = c.free_port()
        broker.configure_sidecar({"http.listener": f"127.0.0.1:{self.port}"} | (settings or {}))
        (broker.dir / "sidecar.log").unlink(missing_ok=True)
        sidecar = broker.start_sidecar()
        self.addCleanup(sidecar.wait)
        self.addCleanup(sidecar.kill)
        c.wait_for("the sidecar is ready", lambda: count(broker, "sidecar", "sidecar-ready"))
        self.wait_metric("stepdown_broker_watched 1")
        return sidecar

    def wait_metric(self, line):
        def shown():
            with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/metrics", timeout=60) as response:
                return line in response.read().decode().splitlines()

        c.wait_for(f"the sidecar shows {line}", shown)

    def wait_session_ended(self, broker):
        """A slow server makes the sidecar repeat its request, and it then finds the session gone."""
        c.wait_for("the sidecar has ended the session", lambda: count(broker, "sidecar", "dead-session-ended")
                   + count(broker, "sidecar", "dead-session-gone"), 30)

    def session(self, broker):
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            return zk.session_of(f"/brokers/ids/{broker.id}")

    def follower(self):
        return next(b for b in self.cluster.brokers if b is not self.cluster.controller())


class Proof(CrashCase):
    def test_the_sidecar_ends_the_session_and_no_record_is_lost(self):
        self.cluster.create_topic("orders", 6, 3, min_insync_replicas=2)
        with Load(self.cluster, "orders", 6, rate=500) as load:
            for victim in self.follower(), self.cluster.controller():
                self.start_sidecar(victim)
                victim.kill()
                self.wait_session_ended(victim)
                self.assertEqual(self.session(victim), 0)
                self.wait_metric("stepdown_broker_crashes_total 1")
                load.wait_acked(200)
                self.start_stopped()
                self.wait_metric("stepdown_broker_watched 1")
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"], totals["failed"]), (0, 0, 0))

    def test_the_sidecar_follows_the_broker_into_a_new_session(self):
        broker = self.follower()
        self.start_sidecar(broker)
        first = self.session(broker)
        broker.end_session()
        second = c.wait_for("it registers again", lambda: (s := self.session(broker)) != first and s)
        c.wait_for("it has published the ticket", lambda: str(second) in (broker.dir / "data/.session").read_text())
        broker.kill()
        self.wait_session_ended(broker)
        self.assertEqual(self.session(broker), 0)

    def test_the_next_start_ends_the_session_and_a_late_sidecar_harms_nothing(self):
        broker = self.follower()
        with paused(self.start_sidecar(broker).pid):
            broker.kill()
            broker.start(wait=False)
            broker.wait_running(30)
            successor = self.session(broker)
        c.wait_for("the sidecar has tried", lambda: count(broker, "sidecar", "dead-session-gone"))
        self.assertEqual(self.session(broker), successor)

    def test_starts_that_fail_use_the_ticket_only_once(self):
        broker = self.follower()
        before = count(broker, "broker", "previous-process-crashed")
        broker.kill()
        with socket.create_server(("127.0.0.1", broker.settings["kafka"])):
            for _ in range(2):
                broker.start(wait=False)
                self.assertNotEqual(broker.process.wait(60), 0)
        self.assertEqual(count(broker, "broker", "previous-process-crashed"), before + 1)
        broker.end_session()

    def test_a_sidecar_without_a_broker_id_watches_too(self):
        broker = self.follower()
        self.start_sidecar(broker, {"broker.id": -1})
        broker.kill()
        self.wait_session_ended(broker)

    def test_a_drain_fails_if_its_broker_crashes_during_the_wait(self):
        self.cluster.create_topic("needed", 3, 3, min_insync_replicas=2)
        broker, absent = (b for b in self.cluster.brokers if b is not self.cluster.controller())
        absent.kill(missed=True)
        self.start_sidecar(broker)
        command = ("drain", "--wait", "--json", "--config", broker.dir / "sidecar.yaml")
        with ThreadPoolExecutor() as pool:
            drain = pool.submit(self.cluster.client, *command)
            self.wait_metric('stepdown_drain_state{state="waiting_for_in_sync"} 1')
            broker.kill()
        self.assertEqual((drain.result().returncode, json.loads(drain.result().stdout)["verdict"]), (76, "broker-gone"))

    def test_a_pause_and_an_orderly_exit_are_no_crash(self):
        broker = self.follower()
        self.start_sidecar(broker)
        session = self.session(broker)
        with paused(broker.pid()):
            self.wait_metric("stepdown_broker_watched 1")
            self.assertEqual(self.session(broker), session)
        self.assertEqual(broker.stop(), 0)
        self.assertFalse((broker.dir / "data/.session").exists())
        self.wait_metric("stepdown_broker_watched 0")
        broker.start()
        self.wait_metric("stepdown_broker_watched 1")
        self.assertEqual(count(broker, "sidecar", "broker-crashed"), 0)

    def test_a_second_broker_on_the_same_or_a_copied_disk_leaves_the_session_alone(self):
        broker = self.follower()
        session = self.session(broker)
        twin = c.Broker(self.cluster, broker.id)
        twin.dir = self.dir / "twin"
        with paused(broker.pid()):
            twin.configure({**PATIENT, "log.dirs": str(broker.dir / "data")})
            twin.start(wait=False)
            self.assertEqual(twin.process.wait(60), 1)
            shutil.copytree(broker.dir / "data", twin.dir / "data")
            twin.configure(PATIENT)
            twin.start(wait=False)
            self.addCleanup(twin.process.kill)
            c.wait_for("the copy waits for the ID", lambda: count(twin, "broker", "broker-id-taken"))
            twin.stop()
        self.assertEqual(count(twin, "broker", "previous-process-crashed"), 0)
        self.assertEqual(self.session(broker), session)

    @unittest.skipUnless(os.geteuid() == 0, "needs root to change the user")
    def test_another_user_gets_no_ticket(self):
        broker = self.follower()
        name = f"\0stepdown-broker/{broker.id}/{broker.admin_port}"
        script = (f"import socket; s = socket.socket(socket.AF_UNIX, {socket.SOCK_SEQPACKET:d}); s.connect({name!r}); "
                  "print(s.recv(4096).decode(), end='')")
        python = ["/usr/bin/python3", "-c", script]  # another user may have no access to that of the tests
        own, other = (subprocess.check_output(python, user=user, cwd="/", text=True, timeout=60)
                      for user in (0, 65534))
        self.assertIn(str(self.session(broker)), own)
        self.assertEqual(other, "")


class Ensemble(CrashCase):
    brokers, cluster_class = 1, UnpinnedCluster

    def test_a_start_that_fails_immediately_still_ends_the_session(self):
        broker = self.cluster[1]
        c.wait_for("it has published the ticket", (broker.dir / "data/.session").read_text)
        broker.kill()
        with socket.create_server(("127.0.0.1", broker.settings["kafka"])):
            broker.start(wait=False)
            self.assertNotEqual(broker.process.wait(60), 0)
        c.wait_for("the session has ended", lambda: self.session(broker) == 0, 30)

    def test_the_session_ends_although_its_server_hangs(self):
        broker = self.cluster[1]
        self.start_sidecar(broker)
        ticket = c.wait_for("it has published the ticket", (broker.dir / "data/.session").read_text)
        [used] = (s for s in self.cluster.servers if f'"servers":"{s.address},' in ticket)
        used.process.send_signal(signal.SIGSTOP)
        broker.kill()
        self.wait_session_ended(broker)
        self.cluster.zookeeper = next(s.address for s in self.cluster.servers if s is not used)
        self.assertEqual(self.session(broker), 0)


class RequiredAuthentication(CrashCase):
    brokers, cluster_class = 1, UnpinnedCluster

    @classmethod
    def setUpClass(cls):
        digest = Path(cls.enterClassContext(tempfile.TemporaryDirectory())) / "digest"
        digest.write_text("stepdown:secret\n")
        cls.config = {**PATIENT, "zookeeper.digest.file": str(digest)}
        options = "-Dzookeeper.enforce.auth.enabled=true -Dzookeeper.enforce.auth.schemes=digest"
        cls.enterClassContext(mock.patch.dict(os.environ, JAVA_TOOL_OPTIONS=options))
        super().setUpClass()

    def test_the_session_ends_although_zookeeper_requires_a_digest(self):
        broker = self.cluster[1]
        self.start_sidecar(broker)
        broker.kill()
        self.wait_session_ended(broker)


class Healing(CrashCase):
    def seconds_until_it_leads_again(self, broker):
        broker.kill(missed=True)
        c.wait_for("others lead", lambda: not self.leaders(broker.id))
        began = time.monotonic()
        broker.start()
        c.wait_for("its leadership is back", lambda: len(self.leaders(broker.id)) == 2, interval=0.5)
        return time.monotonic() - began

    def test_leadership_returns_to_a_crashed_controller_and_later_after_a_relapse(self):
        self.cluster.create_topic("orders", 6, 3)
        self.cluster.wait_in_sync()
        broker = self.cluster.controller()
        self.assertGreater(self.seconds_until_it_leads_again(broker), 15)
        self.assertGreater(self.seconds_until_it_leads_again(broker), 30)
        broker.stop()
        self.start_stopped()
        self.assertEqual(self.cluster.controller().metric("stepdown_controller_broker_failures_total"), 2)


class HealingDisabled(CrashCase):
    config = {**PATIENT, "leadership.return.enable": "false"}

    def test_no_leadership_is_due_after_a_crash(self):
        self.cluster.create_topic("orders", 3, 3)
        self.follower().kill(missed=True)
        self.start_stopped()
        self.assertEqual(count(self.cluster.controller(), "broker", "broker-failed"), 1)
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            self.assertIsNone(zk.get("/stepdown/drain_slot"))
