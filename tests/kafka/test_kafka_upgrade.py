"""The steps of docs/operating/kafka-upgrades.md, on protected hosts with real systemd and under load."""

import contextlib
import shutil
import tempfile
import unittest
from pathlib import Path

import cluster as c
from kafka_hosts import Host, KafkaHosts
from kafka_load import KafkaLoad
from kafka_schema import call
from stock_kafka import IsrWatch, in_parallel, jars, metadata

TIER = "monthly"
FOUNDERS = {i: f"StepdownDirectory{i}AAAA" for i in (1, 2, 3)}  # the first voters and their directory IDs
NEWCOMER = 4


class DynamicQuorum(KafkaHosts):
    """/opt/kafka is a link to the installed version."""

    version = "4.4"
    founded = False

    def add_kafka(self, image):
        for version in {self.version, "4.4"}:
            shutil.copytree(jars(version), image / f"opt/kafka-{version}")
        (image / "opt/kafka").symlink_to(f"kafka-{self.version}")

    def settings(self, i):
        settings = super().settings(i)
        del settings["controller.quorum.voters"]
        settings["advertised.listeners"] += f",CONTROLLER://{self.address(i)}:9093"
        return settings | {"controller.quorum.bootstrap.servers": ",".join(
            f"{self.address(n)}:9093" for n in range(1, len(FOUNDERS) + self.spare_hosts + 1))}

    def format(self, i):
        voters = ",".join(f"{n}@{self.address(n)}:9093:{directory}" for n, directory in FOUNDERS.items())
        super().format(i, *(["--no-initial-controllers"] if self.founded else ["--initial-controllers", voters]))

    def up(self):
        super().up()
        self.founded = True

    def tool(self, i, name, *args):
        return self.java(i, f"org.apache.kafka.tools.{name}", "--bootstrap-server", self.bootstrap, *args)

    def voters(self):
        request = {"Topics": [{"TopicName": "__cluster_metadata", "Partitions": [{"PartitionIndex": 0}]}]}
        quorum = call(self.nodes[0], "DescribeQuorum", 1, request)["Topics"][0]["Partitions"][0]
        return sorted(voter["ReplicaId"] for voter in quorum["CurrentVoters"])

    def add_voter(self, i):
        self.tool(i, "MetadataQuorumCommand", "--command-config", "/etc/kafka/server.properties", "add-controller")

    def remove_voter(self, i):
        self.tool(i, "MetadataQuorumCommand", "remove-controller", "--controller-id", i,
                  "--controller-directory-id", FOUNDERS[i])

    def set_members(self, ids):
        self.ids = sorted(ids)
        self.nodes[:] = [Host(i, self.address(i)) for i in self.ids]


class ProtectedHosts(unittest.TestCase):
    def boot(self, **attributes):
        directory = Path(tempfile.mkdtemp(prefix="stepdown-kafka-"))
        self.cluster = cl = DynamicQuorum(directory, c.find_build())
        vars(cl).update(attributes)
        self.addCleanup(shutil.rmtree, directory, ignore_errors=True)
        self.addCleanup(cl.down)
        cl.up()
        cl.create_topic("orders", 6)
        in_parallel(cl.add_sidecar, cl.ids)
        return cl

    def unit(self, i, name):
        return self.cluster.exec(i, "systemctl", "show", "-P", name, "kafka").stdout.strip()

    def begin(self, verb, i):
        """Returns a function that waits for the job, and requires a stop that was safe and not forced."""
        cl, invocation = self.cluster, self.unit(i, "InvocationID")
        cl.exec(i, "systemctl", verb, "--no-block", "kafka")

        def finish():
            try:
                # Less than the slot's lease, whose expiry would hide a slot that was never released.
                c.wait_for(f"the {verb} of node {i} is done", lambda: not self.unit(i, "Job"), 420, 1)
            except c.ClusterError as error:
                self.fail(f"{error}: {self.unit(i, 'StatusText')}")
            record = cl.result(i)
            self.assertEqual((record["invocation_id"], record["verdict"], record["unprotected"]),
                             (invocation, "cleared", None), record)

        return finish

    def restart_together(self, ids):
        for finish in [self.begin("restart", i) for i in ids]:
            finish()
        self.cluster.wait_in_sync()

    def assert_protected(self):
        for i in self.cluster.ids:
            r = self.cluster.exec(i, "stepdown", "doctor", check=False)
            self.assertEqual(r.returncode, 0, r.stdout + r.stderr)

    @contextlib.contextmanager
    def losing_nothing(self):
        with KafkaLoad(self.cluster, "orders", rate=50) as load, IsrWatch(self.cluster.nodes) as watch:
            yield
            load.wait_acked(100)
            totals = load.finish()
        print(totals)
        self.assertEqual((totals["lost"], totals["failed"], totals["out_of_order"], watch.smallest), (0, 0, 0, 2))
        self.assert_protected()


class Upgrade(ProtectedHosts):
    def upgrade(self, ids):
        for i in ids:
            self.cluster.exec(i, "ln", "-sfn", "kafka-4.4", "/opt/kafka")
        self.restart_together(ids)

    def versions(self):
        script = r"ls -l /proc/$(pgrep -x java)/fd | sed -n 's/.*kafka-clients-\([0-9]*.[0-9]*\).*/\1/p' | sort -u"
        return [self.cluster.exec(i, "sh", "-c", script).stdout.strip() for i in self.cluster.ids]

    def test_from_3_9_to_4_4(self):
        cl = self.boot(version="3.9")
        with self.losing_nothing():
            self.upgrade([1])
            self.assertEqual(self.versions(), ["4.4", "3.9", "3.9"])
            self.assert_protected()
            self.upgrade([2, 3])
            self.assertEqual(self.versions(), ["4.4"] * 3)
            cl.tool(1, "FeatureCommand", "upgrade", "--release-version", "4.4")
            self.restart_together([cl.query("cluster")["controller"]])
            self.assertRegex(cl.tool(1, "FeatureCommand", "describe"), r"metadata.version.*FinalizedVersionLevel: 4\.4")


class Replacement(ProtectedHosts):
    def test_a_new_host_replaces_the_active_controller(self):
        cl = self.boot(spare_hosts=1)
        old = cl.query("cluster")["controller"]
        with self.losing_nothing():
            cl.install_kafka(NEWCOMER)
            cl.set_members([*cl.ids, NEWCOMER])
            cl.wait_in_sync()
            cl.add_sidecar(NEWCOMER)
            cl.add_voter(NEWCOMER)
            self.assertEqual(cl.voters(), cl.ids)

            cl.stepdown("decommission", old, "--bootstrap-server", cl.bootstrap)
            cl.remove_voter(old)
            self.begin("stop", old)()
            c.wait_for("the slot is free", lambda: cl.query("cluster")["slot_holders"] == [], 120, 1)
            cl.exec(old, "stepdown", "protect", "kafka", "--remove")
            cl.set_members(set(cl.ids) - {old})
            cl.java(NEWCOMER, "org.apache.kafka.tools.ClusterTool", "unregister", "--bootstrap-server", cl.bootstrap,
                    "--id", old)
            self.assert_protected()
            in_parallel(cl.add_sidecar, cl.ids)

            self.restart_together(cl.ids)
            self.assertEqual(cl.voters(), cl.ids)
            self.assertEqual({tuple(sorted(p["isr"])) for p in metadata(cl.nodes[0]).values()}, {tuple(cl.ids)})

    def test_a_voter_returns_with_an_empty_disk(self):
        cl = self.boot()
        with self.losing_nothing():
            self.begin("stop", 3)()
            cl.exec(3, "rm", "-r", "/var/lib/kafka/data")
            cl.format(3)
            cl.exec(3, "systemctl", "start", "kafka")
            c.wait_for("the replicas are copied",
                       lambda: all(len(p["isr"]) == 3 for p in metadata(cl.nodes[0]).values()), 300, 0.5)

            # Node 3 is a healthy broker again, but its vote belongs to the old disk.
            self.assertIn("needs 2 of its 3 voters, and 1 would remain",
                          cl.exec(2, "stepdown", "check", 2, check=False).stdout)
            jvm, finish = self.unit(2, "MainPID"), self.begin("restart", 2)
            c.wait_for("the restart waits", lambda: "Waiting" in self.unit(2, "StatusText"), interval=0.5)
            cl.remove_voter(3)
            self.assertEqual((cl.voters(), self.unit(2, "MainPID"), self.unit(2, "SubState")), ([1, 2], jvm, "stop"))
            cl.add_voter(3)
            finish()
            cl.wait_in_sync()
            self.assertEqual(cl.voters(), cl.ids)
