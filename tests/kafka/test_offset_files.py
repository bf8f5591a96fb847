"""`stepdown groups reset-offsets` and Kafka's kafka-consumer-groups.sh read each other's exported offsets."""

import subprocess
import unittest

import kafka_wire as k
from downloads import kafka_jars
from group_link import GroupLink, serving_coordinator
from harness import ClusterCase
from kafka_link import Link

TIER = "release"
TOPICS = ("orders", "a.long_topic-name.that.kafka.puts.in.quotes")
SAVED = {0: 3, 1: 7}


class OffsetFiles(ClusterCase):
    brokers = 1
    sidecars = False

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for topic in TOPICS:
            cls.cluster.create_topic(topic, len(SAVED), 1)
            with Link(cls.cluster[1]) as link:
                assert not any(link.produce(topic, k.batch([b"x"] * 10), partition=p)["error"] for p in SAVED)

    def kafka(self, *args):
        return subprocess.check_output(
            ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{kafka_jars('--4.4')}/*",
             "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand", "--bootstrap-server", self.cluster.bootstrap,
             "--timeout", "60000", "--reset-offsets", *args], text=True, stderr=subprocess.DEVNULL, timeout=180)

    def stepdown(self, *args):
        r = self.cluster.client("groups", "reset-offsets", *args, "--bootstrap", self.cluster.bootstrap)
        self.assertEqual(r.returncode, 0, r.stderr)
        return r.stdout

    def commit(self, group, offsets):
        link = self.enterContext(GroupLink(serving_coordinator(self.cluster, group), group))
        self.assertEqual([link.commit(topic, offsets) for topic in TOPICS], [0, 0])
        return link

    def assert_restores(self, group, text, tool):
        link = self.commit(group, dict.fromkeys(SAVED, 0))
        (path := self.dir / "saved.csv").write_text(text)
        tool("--group", group, "--from-file", path, "--execute")
        for topic in TOPICS:
            self.assertEqual({p: link.committed(topic, p)[1] for p in SAVED}, SAVED, text)

    def test_kafkas_tool_reads_stepdowns_file(self):
        self.commit("ours", SAVED)
        self.assert_restores("ours", self.stepdown("--group", "ours", "--all-topics", "--export"), self.kafka)

    def test_stepdown_reads_kafkas_files_of_one_group_and_of_several(self):
        for groups in (["theirs"], ["theirs", 'with, "quotes"']):
            for group in groups:
                self.commit(group, SAVED)
            text = self.kafka(*(f"--group={g}" for g in groups), "--all-topics", "--to-current", "--export",
                              "--dry-run")
            self.assert_restores(groups[-1], text, self.stepdown)


if __name__ == "__main__":
    unittest.main()
