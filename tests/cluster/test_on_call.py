"""The everyday subcommands on Stepdown, with and without TLS and ACLs."""

import subprocess
import unittest

import cluster as c
from group_link import OFFSETS_TOPIC, serving_coordinator
from harness import ClusterCase
from on_call import OnCall
from secure_cluster import SecureCluster
from stock_kafka import metadata
from tiers import tier
from zk_client import ZooKeeperClient


class OnStepdown(OnCall, ClusterCase):
    sidecars = False

    def crash(self, broker):
        broker.kill(missed=True)

    def test_the_object_is_an_argument_or_an_option(self):
        self.create("named")
        for words, option, value in (("drains", "--broker", 2), ("configs describe", "--topic", "named"),
                                     ("configs --describe", "--topic", "named"), ("topics --list", "--topic", "named"),
                                     ("preferred-election", "--topic", "named")):
            args = words.split()
            self.assertEqual(self.cli(*args, value).stdout, self.cli(*args, option, value).stdout)
            self.cli(*args, value, option, value, status=64)
        self.assertEqual(self.json("drain", 2, "--status", "--socket", "")["broker"], 2)
        self.assertIn("'undo'", self.cli("drain", "undo", status=64).stderr)
        self.assertIn("usage: stepdown drain ", self.cli("help", "drain").stdout)

    def test_every_record_gets_the_headers(self):
        self.create("headed", config="max.message.bytes=2000")
        headers = ["trace=1", "trace=a=b", "empty=", "long=" + "é" * 200]
        self.cli("produce", "headed", *(f"--header={header}" for header in headers), data="v\n" * 50)
        self.assertEqual(self.kcat("-Ceqt", "headed", "-f", "%s %h\n"), f"v {','.join(headers)}\n" * 50)
        for wrong in "trace", "=1", "":
            self.assertIn("KEY=VALUE", self.cli("produce", "headed", "--header", wrong, status=64).stderr)

    def test_empty_input_is_named(self):
        path = self.dir / "input.properties"
        path.write_text("")
        self.assertIn("is empty", self.cli("reassign", "--reassignment-json-file", path, status=64).stderr)
        r = subprocess.run([self.cluster.build / "broker/stepdown-broker", "--config", path, "--check-config"],
                           capture_output=True, text=True, check=False)
        self.assertIn("add 'zookeeper.connect=", r.stderr)
        path.write_text("security.protocol=\n")
        self.assertIn("protocol is empty", self.cli("topics", "list", "--command-config", path, status=64).stderr)

    def test_deleting_the_offsets_needs_force(self):
        serving_coordinator(self.cluster, "g")
        self.assertIn("every consumer group", self.cli("topics", "delete", OFFSETS_TOPIC, status=1).stderr)
        self.cli("topics", "delete", OFFSETS_TOPIC, "--force")


@tier("release")
class OfflineBroker(ClusterCase):
    brokers, sidecars = 2, False

    def test_it_is_named_and_its_sizes_are_unknown(self):
        self.place("t", [[2]], min_isr=1)
        self.cluster[2].kill(missed=True)
        c.wait_for("t is offline", lambda: metadata(self.cluster[1]).get(("t", 0), {}).get("leader") == -1)
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            zk.delete("/stepdown/deleted/2")  # as for a Kafka broker, which a deletion waits for
        where = ("--bootstrap", self.cluster[1].address, "--timeout", "8s")
        self.assertIn("start: -\tend: -\tsize: -", self.cluster.client("topics", "describe", "t", *where).stdout)
        for args, message in ((["consume"], "t-0 has no leader"), (["topics", "delete"], "replicas on broker 2,")):
            r = self.cluster.client(*args, "t", *where)
            self.assertEqual(r.returncode, 69)
            self.assertIn(message, r.stderr)


class Secured(ClusterCase):
    brokers, sidecars, cluster_class = 1, False, SecureCluster

    def as_alice(self, *args):
        return subprocess.run([self.cluster.build / "sidecar/cli/stepdown", *args,
                               "--bootstrap", self.cluster.bootstrap,
                               "--command-config", self.cluster.properties(self.cluster.login("alice"))],
                              input="v", capture_output=True, text=True, timeout=90, check=False)

    def test_missing_rights_are_named(self):
        self.cluster.create_topic("t", 1, 1)
        self.assertIn("TOPIC_AUTHORIZATION_FAILED", self.as_alice("produce", "t").stderr)
        self.cluster.allow("alice", "Write", "--topic", "t")
        self.assertEqual(self.as_alice("produce", "t").returncode, 0)
        self.assertIn("t-0: TOPIC_AUTHORIZATION_FAILED", self.as_alice("consume", "t").stderr)
        self.assertEqual(self.cluster.must("consume", "t"), "v\n")
        r = self.as_alice("topics", "describe", "t")
        self.assertIn("end: 1\tsize: -", r.stdout)
        self.assertIn("needs Describe on the cluster", r.stderr)
        for where in (("--endpoints", self.cluster.endpoints()),
                      ("--bootstrap", self.cluster.bootstrap, "--command-config", self.cluster.admin_config)):
            self.assertIn("69 bytes", self.cluster.must("cluster", "--disks", *where))


if __name__ == "__main__":
    unittest.main()
