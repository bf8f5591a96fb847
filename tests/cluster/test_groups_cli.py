"""stepdown groups and the lag metrics, against one broker."""

import json
import re
import subprocess
import unittest

import cluster as c
from group_link import GroupLink, serving_coordinator
from harness import PATIENT, ClusterCase


class Groups(ClusterCase):
    brokers = 1
    sidecars = False
    config = {**PATIENT, "group.initial.rebalance.delay.ms": 0, "group.lag.interval.ms": 200}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_topic("t", 2, 1)
        subprocess.run(["kcat", "-b", cls.cluster.bootstrap, "-P", "-t", "t", "-p", "0"], input=b"x\n" * 10, check=True)

    def group(self, name):
        link = self.enterContext(GroupLink(serving_coordinator(self.cluster, name), name))
        self.assertEqual(link.commit("t", {0: 4}), 0)
        return link

    def text(self, *args, status=0):
        r = self.cluster.client("groups", *args, "--bootstrap", self.cluster.bootstrap)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        return r.stderr if status else r.stdout

    def json(self, *args):
        return json.loads(self.text(*args, "--json"))

    def test_an_active_group_is_described_and_protected(self):
        _, member = self.group("active").join_alone("t")
        self.assertIn({"group": "active", "type": "classic", "state": "Stable", "coordinator": 1, "lag": 6},
                      self.json("list")["groups"])
        self.assertEqual(self.json("describe", "--group", "active")["lag"], 6)
        self.assertRegex(self.text("describe", "active"), rf"(?m)^t +0 +4 +10 +6 +{member}$")
        for args in (["delete"], ["reset-offsets", "--all-topics", "--to-latest", "--execute"]):
            self.assertIn("stop its consumers", self.text(*args, "active", status=1))

    def test_exported_offsets_are_restored_also_from_a_spreadsheet(self):
        def restore(data, *flags, status=0):
            (path := self.cluster.dir / "saved.csv").write_bytes(data.encode())
            return self.text("reset-offsets", "saved", "--from-file", path, *flags, status=status)

        def export():
            return self.text("reset-offsets", "saved", "--topic", "t", "--export")

        self.group("saved")
        self.assertEqual(export(), "t,0,4\n")
        for offset, data in enumerate(("t,0,{}", "sep=;\r\nt;0;{}",
                                       "\ufeffTopic;Partition;Offset\r\nt;0;{};\r\n;;;\r\n", 't\t0\t"{}"\r',
                                       '"a,""b""",t,0,9\nsaved, t, 0, {0}\n\nsaved,t,0,{0}\n')):
            restore(data.format(offset), "--execute")
            self.assertEqual(export(), f"t,0,{offset}\n")
        for data, status, words in (("t,0,1.2E+3", 64, "line 1: write"), ("t,1,0\r\nt,0,1,234", 64, "line 2: write"),
                                    ("t,0,1\nt,0,2", 64, "two offsets"), ("other,t,0,1", 64, "no offset of group"),
                                    ("offset,topic,partition\n1,t,0", 64, "line 1"), ("", 64, "no offset of group"),
                                    ("t,0,1\nt,2,0", 1, "t-2 does not exist")):
            self.assertIn(words, restore(data, "--execute", status=status))
        self.assertEqual(restore("t,1,7\nt,0,8", "--export"), "t,0,8\nt,1,0\n")
        self.assertEqual(export(), "t,0,4\n")

    def test_topics_are_extended_and_listed_by_their_minimum(self):
        def topics(*args):
            return self.cluster.client("topics", *args, "--bootstrap", self.cluster.bootstrap)

        topics("create", "strict", "--partitions", 2, "--config", "min.insync.replicas=2")
        self.assertEqual(topics("alter", "strict", "--partitions", 3).returncode, 0)
        self.assertIn("already has 3", topics("alter", "strict", "--partitions", 2).stderr)
        self.assertIn("configs alter", topics("alter", "strict", "--config", "a=b").stderr)
        c.wait_for("only that topic is below its minimum", lambda: re.findall(
            r"topic: (\S+)", topics("list", "--under-min-isr-partitions").stdout) == ["strict"] * 3)
        self.assertEqual(set(re.findall(r"topic: (\S+)", topics("describe", "--under-min-isr-partitions").stdout)),
                         {"strict"})

    def test_a_reset_changes_nothing_without_execute(self):
        link = self.group("reset")
        for target, offset in {"--to-earliest": 0, "--to-latest": 10, "--to-offset=99": 10, "--shift-by=-3": 1,
                               "--shift-by=-9": 0, "--by-duration=1h": 0, "--to-datetime=2001-02-03": 0,
                               "--to-datetime=2999-01-01T10:00:00.250+01:00": 10}.items():
            plan = self.json("reset-offsets", "reset", "--topic", "t:0", target)["partitions"]
            self.assertEqual(plan, [{"topic": "t", "partition": 0, "old_offset": 4, "new_offset": offset}], target)
        self.text("reset-offsets", "reset", "--topic", "t", "--to-offset", "8", "--execute")
        self.assertEqual([link.committed("t", p) for p in (0, 1)], [(0, 8), (0, 0)])

    def test_mistakes_are_named_and_change_nothing(self):
        link = self.group("kept")
        for args, status, message in (
            ("reset-offsets --execute --topic t", 64, "specify one of"),
            ("reset-offsets --execute --topic t --to-datetime 2030-02-30", 64, "needs a time"),
            ("reset-offsets --execute --topic t:0,2 --to-latest", 1, "partitions 0 to 1"),
            ("reset-offsets --execute --topic u --to-latest", 1, "does not exist"),
            ("reset-offsets --execute --topic t --shift-by -1", 1, "t-1 has no committed offset"),
            ("delete --dry-run", 64, "only to reset-offsets"),
        ):
            self.assertIn(message, self.text(*args.split(), "kept", status=status))
        self.assertEqual(link.committed("t"), (0, 4))

    def test_the_lag_metric_lasts_as_long_as_the_group(self):
        self.group('a"b')
        row = r'stepdown_group_lag{group="a\"b",topic="t"}'
        c.wait_for("the lag is published", lambda: self.cluster[1].metric(row) == 6)
        self.assertEqual(self.cluster[1].metric(r'stepdown_group_members{group="a\"b"}'), 0)
        self.text("delete", 'a"b')
        self.assertIn("does not exist", self.text("describe", 'a"b', status=1))
        c.wait_for("the series is gone", lambda: self.cluster[1].metric(row) is None)

    def test_a_group_id_cannot_control_the_terminal(self):
        self.group(b"odd\x1b[2J\xff")
        self.assertIn("odd [2J?", self.text("list"))


if __name__ == "__main__":
    unittest.main()
