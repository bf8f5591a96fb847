"""The replication tools on a real cluster: over Kafka's protocol, and through ZooKeeper as the tools of Kafka 0.8."""

import json
import re
import subprocess
import unittest

import cluster as c
from harness import ClusterCase, Load

OK, FAILED, INCOMPLETE, GONE = 0, 1, 75, 76


class Tools(ClusterCase):
    sidecars = False

    def setUp(self):
        self.start_stopped()

    def run_tool(self, *args, way):
        where = ("--zookeeper", self.cluster.zookeeper) if way == "zookeeper" else ("--bootstrap", self.cluster.bootstrap)
        r = subprocess.run([str(self.cluster.build / "sidecar" / "cli" / "stepdown"), *map(str, args), *where],
                           capture_output=True, text=True, timeout=60)
        return r.returncode, r.stdout, r.stderr

    def listed(self, topic, way, *flags):
        """Lines of `topics list`, None while the topic is not there yet."""
        status, out, _ = self.run_tool("topics", "list", "--topic", topic, *flags, way=way)
        return out.splitlines() if status == OK else None

    def wait_listed_alike(self, topic, n):
        """Brokers hear of a change a moment after ZooKeeper has it; then both ways say the same."""
        def alike():
            a, b = self.listed(topic, "kafka"), self.listed(topic, "zookeeper")
            return a if a and a == b and len(a) == n and not any("leader: none" in line for line in a) else None

        return c.wait_for(f"both ways list {topic} alike", alike)

    def test_a_topic_made_through_zookeeper_is_as_good_as_any(self):
        """R58: the controller finds the znode, elects leaders, and the topic can be written to."""
        status, out, err = self.run_tool("topics", "create", "--topic", "by-znode", "--partitions", 6, "--replication-factor", 3,
                                         "--config", "min.insync.replicas=2", way="zookeeper")
        self.assertEqual((status, out, err), (OK, "creation succeeded!\n", ""))
        self.wait_listed_alike("by-znode", 6)
        self.cluster.wait_in_sync()
        with Load(self.cluster, "by-znode", 6) as load:
            load.wait_acked(1000)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["failed"]), (0, 0), totals)

    def test_a_topic_made_and_deleted_over_the_protocol(self):
        status, out, _ = self.run_tool("topics", "create", "--topic", "by-hand", "--replica-assignment-list", "3:1,2:3",
                                       way="kafka")
        self.assertEqual((status, out), (OK, "creation succeeded!\n"))
        lines = self.wait_listed_alike("by-hand", 2)
        self.assertEqual([line.split("\t")[2:4] for line in lines],
                         [["leader: 3", "replicas: 3,1"], ["leader: 2", "replicas: 2,3"]])
        status, _, err = self.run_tool("topics", "create", "--topic", "by-hand", way="kafka")
        self.assertEqual((status, err), (FAILED, "creation failed because of topic by-hand already exists\n"))
        self.assertEqual(self.run_tool("topics", "delete", "--topic", "by-hand", way="kafka"),
                         (OK, "deletion succeeded!\n", ""))
        c.wait_for("the topic is gone", lambda: self.listed("by-hand", "zookeeper") is None)

    # KAFKA-1298
    def test_shutdown_broker(self):
        """R43–R45: leadership goes, the process stays; the second broker in a row has to wait for the first (D3)."""
        self.cluster.create_topic("moved", 12, 2)
        self.cluster.wait_in_sync()
        self.assertEqual(self.run_tool("shutdown-broker", "--broker", 1, way="zookeeper"),
                         (OK, "Shutdown status: complete\n", ""))
        self.assertEqual(self.leaders(1), [])
        self.assertTrue(self.cluster[1].running())
        # Of 12 partitions on 2 of 3 brokers two thirds have one on broker 1.
        c.wait_for("it is in no ISR", lambda: len(self.listed("moved", "zookeeper", "--under-replicated-partitions") or ()) == 8)
        status, out, err = self.run_tool("shutdown-broker", "--broker", 2, "--json", way="kafka")
        answer = json.loads(out)
        self.assertEqual((status, answer["status"], answer["attempts"]), (INCOMPLETE, "incomplete", 1))
        self.assertEqual((answer["error"], answer["remaining"]), ("OPERATION_NOT_ATTEMPTED", []))
        self.assertIn("the drain slot is held by broker 1 (epoch ", err)
        self.undo(1)
        self.cluster.wait_in_sync()

    def test_an_unknown_broker(self):
        for way in ("kafka", "zookeeper"):
            self.assertEqual(self.run_tool("shutdown-broker", "--broker", 77, way=way),
                             (FAILED, "", "stepdown shutdown-broker: broker 77 is not registered\n"))
        r = self.cluster.client("drain", "--status", "--broker", 77, "--endpoints", self.cluster.endpoints())
        self.assertEqual((r.returncode, r.stdout), (GONE, "Nothing to drain: no broker 77 is registered\n"), r.stderr)

    def test_a_dry_run_says_how_much_is_copied(self):
        """As much as the logs of the partitions hold, for each broker that has none yet."""
        self.cluster.create_topic("heavy", 3, 2)
        self.cluster.wait_in_sync()
        with Load(self.cluster, "heavy", 3) as load:
            load.wait_acked(2000)
            load.finish()
        sizes = [{f.stat().st_size for f in self.dir.glob(f"c/*/data/heavy-{p}/*.log")} for p in range(3)]
        self.assertTrue(all(len(s) == 1 and min(s) > 0 for s in sizes), sizes)  # both replicas have all of it
        path = self.dir / "moves.json"
        path.write_text(json.dumps({"partitions": [{"topic": "heavy", "partition": p, "replicas": [1, 2, 3]}
                                                   for p in range(3)]}))
        for way in ("kafka", "zookeeper"):
            with self.subTest(way=way):
                status, out, err = self.run_tool("reassign", "--manual-assignment-json-file", path, "--json", way=way)
                self.assertEqual((status, err), (OK, ""))
                copies = json.loads(out)["copies"]
                self.assertEqual((copies["bytes"], copies["replicas"]), (sum(min(s) for s in sizes), 3))
                self.assertEqual(sum(b["gets_bytes"] for b in copies["brokers"]), copies["bytes"])
                self.assertGreater(min(b["free_bytes"] for b in copies["brokers"]), 0)

    # --- state-changes ---

    LINE = re.compile(r"(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}).*?\[([a-zA-Z0-9._-]+), *(\d+)\]")

    def logged(self, paths, topic):
        """(time, partition, line) of a topic in the files, unsorted: what the tool has to find."""
        found = []
        for path in paths:
            for line in path.read_text().splitlines():
                m = self.LINE.search(line)
                if m and m[2] == topic:
                    found.append((m[1], int(m[3]), line))
        return found

    def test_state_changes_of_all_brokers_in_one_story(self):
        """R63, on the logs that three brokers wrote while partitions were made, handed over and taken back."""
        self.cluster.create_topic("story", 6, 3)
        self.cluster.wait_in_sync()
        self.assertEqual(self.run_tool("shutdown-broker", "--broker", 3, way="kafka")[0], OK)
        self.undo(3)
        self.cluster.wait_in_sync()
        folder = self.dir / "collected"
        folder.mkdir()
        paths = [folder / f"b{b.id}.log" for b in self.cluster.brokers]
        for b, path in zip(self.cluster.brokers, paths):  # as people collect them; and the brokers write on
            path.write_bytes((b.dir / "data" / "state-change.log").read_bytes())
        expected = self.logged(paths, "story")
        self.assertEqual({p for _, p, _ in expected}, set(range(6)))
        for path in paths:
            self.assertTrue(self.logged([path], "story"), f"{path.name} says nothing of the topic")

        for where in (("--logs", ",".join(map(str, paths))), ("--logs-regex", f"{folder}/b[1-3]\\.log")):
            lines = self.merged(*where, "--topic", "story")
            self.assertEqual(sorted(lines), sorted(line for _, _, line in expected))
            times = [self.LINE.search(line)[1] for line in lines]
            self.assertEqual(times, sorted(times))
        middle = sorted(t for t, _, _ in expected)[len(expected) // 2]
        self.assertEqual(len(self.merged(*where, "--topic", "story", "--partitions", "1,4", "--start-time", middle)),
                         sum(p in (1, 4) and t >= middle for t, p, _ in expected))

    def merged(self, *args):
        r = subprocess.run([str(self.cluster.build / "sidecar" / "cli" / "stepdown"), "state-changes", *args],
                           capture_output=True, text=True, timeout=60)
        self.assertEqual((r.returncode, r.stderr), (OK, ""))
        return r.stdout.splitlines()

    def test_a_dead_broker_shows(self):
        """R57: under-replicated at once; nothing is unavailable, as the leaders moved."""
        self.cluster.create_topic("seen", 3, 3)
        self.cluster.wait_in_sync()
        self.cluster[3].stop()
        for way in ("kafka", "zookeeper"):
            c.wait_for("all three are under-replicated", lambda w=way: len(
                self.listed("seen", w, "--under-replicated-partitions") or ()) == 3)
            # Whoever is asked now may have heard less than who was asked before.
            c.wait_for("nothing is unavailable", lambda w=way: self.listed("seen", w, "--unavailable-partitions") == [])


if __name__ == "__main__":
    unittest.main()
