"""The Ansible role of the portable .deb, run by real Ansible against three Apache Kafka hosts."""

import contextlib
import json
import re
import shutil
import tempfile
import threading
import time
import unittest
from pathlib import Path

import cluster as c
from ansible_hosts import environment
from host_cluster import run
from kafka_hosts import UNIT, KafkaHosts
from kafka_load import KafkaLoad
from rigs import portable
from stock_kafka import IsrWatch

TIER = "monthly"


class BareHosts(KafkaHosts):
    def add_programs(self, image):
        """The role installs them."""

    def write_unit(self, i):
        unit = f"{UNIT}TimeoutStopSec=40\n[Install]\nWantedBy=multi-user.target\n"
        (self.root(i) / "etc/systemd/system/kafka.service").write_text(unit)
        self.exec(i, "sh", "-ec", "systemctl enable kafka; rm -f /var/lib/man-db/auto-update")


class Role(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = Path(tempfile.mkdtemp(prefix="stepdown-ansible-"))
        cls.cluster = BareHosts(directory, c.find_build())
        cls.addClassCleanup(shutil.rmtree, directory, ignore_errors=True)
        cls.addClassCleanup(cls.cluster.down)
        run("dpkg-deb", "--extract", portable.built("deb"), directory / "control")
        cls.cluster.up()
        cls.cluster.create_topic("orders", 6)

    def play(self, tasks, *options, fails=False, breaks=False, serial=0, strategy="linear", **variables):
        """Returns the output, and the hosts that have changed."""
        directory = self.cluster.dir
        (directory / "play.yml").write_text(json.dumps([{
            "hosts": "all", "gather_facts": False, "serial": serial, "strategy": strategy,
            "vars": {"ansible_python_interpreter": "/usr/bin/python3", "stepdown_deadline_seconds": 300, **variables},
            "tasks": [{"ansible.builtin.include_role": {"name": "stepdown", "tasks_from": tasks}}]}]))
        began = time.monotonic()
        r = run("ansible-playbook", "-i", "h1,h2,h3", *options, directory / "play.yml", check=False, timeout=1200,
                env=environment(directory) | {"BREAKS": "1" * breaks})
        print(f"{tasks} {options} serial={serial}: status {r.returncode} after {time.monotonic() - began:.0f} s",
              flush=True)
        self.assertEqual(r.returncode, 1 if strategy != "linear" else 4 if breaks else 2 if fails else 0,
                         r.stdout + r.stderr)
        changed = re.findall(r"(?m)^h(\d) +: ok=\d+ +changed=[1-9]", r.stdout)
        return r.stdout + r.stderr, [int(i) for i in changed]

    def install(self, *options):
        return self.play("main", *options, stepdown_package=str(portable.built("deb")))[1]

    def prepare(self):
        for i in self.cluster.ids:
            self.cluster.exec(i, "systemctl", "start", "kafka")
        self.cluster.wait_in_sync()
        if not (self.cluster.root(3) / "etc/stepdown/sidecar.yaml").exists():
            self.install()

    def show(self, name):
        return [self.cluster.exec(i, "systemctl", "show", "-P", name, "kafka").stdout.strip() for i in self.cluster.ids]

    @contextlib.contextmanager
    def firmware(self):
        """A test host exits where a machine would reboot."""
        over = threading.Event()

        def boot_hosts():
            while not over.wait(1):
                for i in self.cluster.ids:
                    if self.cluster.hosts("is-off", f"h{i}", check=False).returncode == 0:
                        self.cluster.hosts("boot", f"h{i}")

        thread = threading.Thread(target=boot_hosts)
        thread.start()
        try:
            yield
        finally:
            over.set()
            thread.join()

    def assert_nothing_is_armed(self):
        view = self.cluster.query("cluster")
        self.assertEqual((view["slot_holders"], view["cluster_shutdown"]), ([], False), view)

    def test_a_first_run_installs_and_protects_and_check_mode_changes_nothing(self):
        """Its name makes it the first test, which finds the hosts without Stepdown."""
        cl, before = self.cluster, self.show("InvocationID")
        self.assertEqual(self.install("--check"), cl.ids)
        self.assertFalse((cl.root(1) / "usr/bin/stepdown").exists())
        self.assertEqual(self.install(), cl.ids)
        self.assertEqual((self.install(), self.install("--check")), ([], []))
        _, changed = self.play("main", "--check", stepdown_protect_arguments=["--set", "stop.mode=drain"])
        self.assertEqual(changed, cl.ids)
        for tasks in "restart", "reboot", "shutdown":
            self.assertEqual(self.play(tasks, "--check")[1], cl.ids)
        self.assertEqual(self.show("InvocationID"), before)
        self.assert_nothing_is_armed()
        for i in cl.ids:
            cl.exec(i, "stepdown", "doctor")
        self.assertNotIn("stop.mode", (cl.root(1) / "etc/stepdown/sidecar.yaml").read_text())

    def under_load(self, tasks):
        cl = self.cluster
        self.prepare()
        for serial in 0, 1:
            before = self.show("InvocationID")
            with KafkaLoad(cl, "orders", rate=100) as load, IsrWatch(cl.nodes) as watch, self.firmware():
                output, changed = self.play(tasks, serial=serial)
                self.assertEqual((re.findall(r"/turn.yml for h(\d)", output), changed), (["1", "2", "3"], cl.ids))
                self.assert_nothing_is_armed()
                totals = load.finish()
            print(totals, flush=True)
            self.assertEqual((totals["lost"], totals["failed"], watch.smallest), (0, 0, 2), totals)
            self.assertFalse(set(before) & set(self.show("InvocationID")))
            self.assertEqual([(cl.result(i)["verdict"], cl.result(i)["unprotected"]) for i in cl.ids],
                             [("cleared", None)] * 3)

    def test_restarts_under_load(self):
        self.under_load("restart")

    def test_reboots_under_load(self):
        self.under_load("reboot")

    def test_with_a_broker_down_it_fails_in_time_and_leaves_nothing_armed(self):
        cl = self.cluster
        self.prepare()
        cl.exec(3, "systemctl", "kill", "--signal=KILL", "kafka")
        c.wait_for("broker 3 is in no ISR", lambda: (cl.query("cluster").get("under_replicated") or 0) >= 6, 120, 1)
        before = self.show("InvocationID")
        for tasks, unit in ("restart", ""), ("reboot", "kafka"):
            began = time.monotonic()
            output, _ = self.play(tasks, fails=True, stepdown_deadline_seconds=20, stepdown_unit=unit)
            self.assertLess(time.monotonic() - began, 20 + 60)  # Ansible's own tasks take the rest
            print(*re.findall(r"(?m)^fatal.*(?:failed\.|attempted).*", output), sep="\n")
            self.assertRegex(output, rf"The {tasks} failed\..*(quorum|in-sync|insync)")
            self.assertEqual(output.count("was attempted, because it failed on h1"), 2)
            self.assert_nothing_is_armed()
            self.assertEqual((self.show("InvocationID"), self.show("SubState")[:2]), (before, ["running"] * 2))
        # A place that host 1 had kept in the queue would delay this.
        cl.exec(3, "systemctl", "start", "kafka")
        cl.exec(2, "stepdown", "drain", "--wait", "--restart", "--before-stop", "--deadline", "3min")
        cl.exec(2, "stepdown", "drain", "--undo")

    def test_with_a_node_that_does_not_return_it_stops_there(self):
        cl = self.cluster
        self.prepare()
        path, before = cl.root(1) / "etc/kafka/server.properties", self.show("InvocationID")
        self.addCleanup(path.write_text, path.read_text())
        path.write_text(path.read_text() + "num.network.threads=many\n")
        output, _ = self.play("restart", fails=True, stepdown_deadline_seconds=45)
        self.assertRegex(output, r"The restart failed\. Wait until the node is back.*kafka.service is failed")
        self.assertEqual(self.show("InvocationID")[1:], before[1:])

    def test_a_stopped_unit_is_started_without_the_slot(self):
        self.prepare()
        self.cluster.exec(1, "systemctl", "kill", "--signal=KILL", "kafka")
        unit = self.cluster.root(1) / "etc/systemd/system/kafka.service"
        unit.write_text(unit.read_text() + "[Service]\nEnvironment=EDITED=1\n")
        output, changed = self.play("restart", "--limit", "h1")
        self.assertIn("EDITED=1", self.show("Environment")[0])
        self.assertNotIn("Wait until the node can stop safely", output)
        self.assertEqual((changed, self.show("SubState")), ([1], ["running"] * 3))

    def test_a_host_that_the_play_has_lost_releases_the_slot(self):
        self.prepare()
        before = self.show("InvocationID")
        self.play("restart", "--limit", "h1", breaks=True)
        c.wait_for("the slot is free", lambda: self.cluster.query("cluster")["slot_holders"] == [], 120, 1)
        self.assertEqual(self.show("InvocationID"), before)

    def test_a_strategy_that_lets_hosts_run_ahead_is_rejected(self):
        for tasks in "restart", "reboot", "shutdown":
            self.assertIn("not supported in the free strategy", self.play(tasks, strategy="free")[0])

    def test_a_shutdown_that_cannot_include_every_broker_leaves_nothing_armed(self):
        self.prepare()
        self.assertIn("runs broker 3", self.play("shutdown", "--limit", "h1,h2", fails=True)[0])
        self.assert_nothing_is_armed()
        self.cluster.exec(3, "mv", "/usr/bin/stepdown", "/usr/bin/hidden")
        self.addCleanup(self.cluster.exec, 3, "mv", "/usr/bin/hidden", "/usr/bin/stepdown")
        self.assertIn("No node was stopped", self.play("shutdown", fails=True)[0])
        self.assert_nothing_is_armed()
        self.assertEqual(self.show("SubState"), ["running"] * 3)

    def test_z_a_shutdown_stops_every_host_once(self):
        self.prepare()
        self.assertIn("Remove serial", self.play("shutdown", serial=1, fails=True)[0])
        self.assertEqual(self.play("shutdown")[1], self.cluster.ids)
        self.assertEqual(self.show("MainPID"), ["0"] * 3)
        self.assertEqual([self.cluster.result(i)["verdict"] for i in self.cluster.ids], ["cluster-stop"] * 3)
        self.assertEqual(self.play("shutdown")[1], [])
