"""Apache Kafka under real systemd with the drop-in: a roll over the hosts, and a stop of all of them."""

import json
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import cluster as c
from host_cluster import HOSTS
from kafka_hosts import KafkaHosts
from kafka_load import KafkaLoad
from stock_kafka import IsrWatch, in_parallel

TIER = "monthly"


class Hosts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = Path(tempfile.mkdtemp(prefix="stepdown-kafka-"))
        cls.cluster = KafkaHosts(directory, c.find_build())
        cls.addClassCleanup(shutil.rmtree, directory, ignore_errors=True)
        cls.addClassCleanup(cls.cluster.down)
        cls.cluster.up()
        in_parallel(cls.cluster.add_sidecar, cls.cluster.ids)
        cls.cluster.create_topic("orders", 12)

    def invocations(self):
        return {i: self.cluster.exec(i, "systemctl", "show", "-P", "InvocationID", "kafka").stdout
                for i in self.cluster.ids}

    def test_a_roll_restarts_the_controller_last_and_resumes_after_a_kill(self):
        cl, state = self.cluster, self.cluster.dir / "roll.json"
        (cl.dir / "names").write_text("".join(f"{i} h{i}\n" for i in cl.ids))
        roll = [str(cl.build / "sidecar/cli/stepdown"), "roll", "--state", str(state)]
        before, controller = self.invocations(), cl.query("cluster")["controller"]

        def phases():
            return [b["phase"] for b in json.loads(state.read_text())["brokers"]] if state.exists() else []

        with KafkaLoad(cl, "orders", rate=300) as load, IsrWatch(cl.nodes) as watch:
            with subprocess.Popen([*roll, "--bootstrap-server", cl.bootstrap, "--hosts", cl.dir / "names",
                                   "--host-command", f"{HOSTS} exec --dir {cl.dir}/hosts {{host}} sh -c"]) as first:
                try:
                    c.wait_for("the second broker restarts", lambda: {"done", "restarting"} <= set(phases()), 300)
                finally:
                    first.kill()
            r = subprocess.run([*roll, "--resume"], capture_output=True, text=True, timeout=600, check=False)
            print(r.stdout)
            self.assertEqual(r.returncode, 0, r.stderr)
            self.assertNotRegex(r.stdout, "drained|leaderships moved")
            self.assertIn("its stop: cleared", r.stdout)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["failed"], watch.smallest), (0, 0, 2), totals)
        self.assertFalse(set(before.values()) & set(self.invocations().values()))
        history = cl.query("drains")["drains"]
        self.assertEqual((history[0]["broker"], {d["verdict"] for d in history}), (controller, {"cleared"}), history)

    def test_stopping_every_host_is_a_cluster_shutdown(self):
        cl = self.cluster
        in_parallel(lambda i: cl.exec(i, "stepdown", "protect", "--set", "shutdown.detect=true"), cl.ids)
        in_parallel(lambda i: cl.exec(i, "systemctl", "stop", "--no-block", "kafka"), cl.ids)

        def verdict(i):
            invocation = cl.exec(i, "systemctl", "show", "-P", "InvocationID", "kafka").stdout.strip()
            record = cl.result(i) or {}
            return invocation in ("", record.get("invocation_id")) and record.get("verdict")

        verdicts = [c.wait_for(f"the stop of {i} has a verdict", lambda i=i: verdict(i), interval=0.3) for i in cl.ids]
        self.assertGreaterEqual(verdicts.count("cluster-stop"), 2, verdicts)
        self.assertLessEqual(set(verdicts), {"cluster-stop", "cleared"})
        waits = [record["seconds"] for record in map(cl.result, cl.ids) if record["verdict"] == "cluster-stop"]
        self.assertGreaterEqual(max(waits), 5, "the other sidecars had no time to learn of the shutdown")
