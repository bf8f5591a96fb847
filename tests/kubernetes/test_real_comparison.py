"""Each operation on each state of Kafka, with the gate and without it, on real Kubernetes.

The gate may differ in two ways: an unsafe stop waits, and stops take turns. Table uses a fake of Kafka, and
RealKafka repeats one cell of each row and column.
"""

import subprocess
import threading
import unittest

import cluster as c
from kafka_pods import Background, is_running
from sites import NODES, SET, FakeSite, RealSite, SiteCase
from stock_kafka import in_parallel

TIER = "monthly"
PATIENCE_S = 60  # twice the time after which an exit opens


def scale_to_zero(site):
    site.kubectl("scale", f"statefulset/{SET}", "--replicas=0")
    c.wait_for("Kafka has stopped", lambda: not site.pods, 300, 0.5)


def make_pending(site):
    scale_to_zero(site)
    site.kubectl(
        "patch",
        f"statefulset/{SET}",
        "--patch",
        '{"spec": {"replicas": 3, "template": {"spec": '
        '{"containers": [{"name": "kafka", "image": "localhost/mistyped:1", "imagePullPolicy": "Never"}]}}}}',
    )
    c.wait_for("all are scheduled", lambda: sum("nodeName" in p["spec"] for p in site.pods.values()) == 3, 300, 0.5)


def rotate_one(site):
    site.change_secret()
    site.replace(0)
    site.wait_healthy()


STATES = {
    "healthy": lambda site: None,
    "one node down": lambda site: site.hold(0),
    "hung": lambda site: site.hang(2),
    "without a quorum": lambda site: [site.hang(i) for i in (1, 2)],
    "scaled to 0": scale_to_zero,
    "pending": make_pending,
    "scaled down": lambda site: site.retire_brokers(),
    "secret half rotated": rotate_one,
}
SERVING = ("healthy", "scaled down", "secret half rotated")
STOPS = ("drain", "rolling update", "deletion", "taint", "scaling")
OPERATIONS = (*STOPS, "deleting the namespace", "uninstalling")


class Cell:
    def __init__(self, site, state, has_gate):
        self.site, self.state, self.has_gate, self.doomed = site, state, has_gate, set()

    def __repr__(self):
        return f"{self.state}, {'with' if self.has_gate else 'without'} the gate ({self.site.namespace})"

    def enter_state(self):
        STATES[self.state](self.site)

    def give_gate_the_secret(self):
        if self.state == "secret half rotated":
            self.site.publish_login()
            self.site.restart_gate()

    def choose_doomed(self, operation):
        """The pods that the operation must remove. A rolling update ends at a replacement that stays pending."""
        pods = self.site.all_pods
        if operation in ("drain", "taint"):
            pods = [pod for pod in pods if pod["spec"].get("nodeName") == "node-1"]
        elif operation == "rolling update" and self.state != "pending":
            pods = self.site.pods.values()
        elif operation != "deleting the namespace":
            pods = [pod for i, pod in self.site.pods.items() if i == max(NODES)]
        self.doomed, self.site.most_down = {pod["metadata"]["uid"] for pod in pods}, 0

    def remaining(self):
        return {p["metadata"]["name"] for p in self.site.all_pods if p["metadata"]["uid"] in self.doomed}

    def describe_wait(self):
        logs = self.site.kubectl("logs", "--selector=app.kubernetes.io/name=stepdown-gate", "--prefix", "--tail=100")
        return f"{self}: {self.remaining()} remain\n{logs.stdout}"

    def retry_deletion(self):
        pod = self.site.pods.get(max(NODES))
        if pod and pod["metadata"]["uid"] in self.doomed and "deletionTimestamp" not in pod["metadata"]:
            self.site.delete(max(NODES))
        threading.Event().wait(3)  # a caller's pace


class Comparison(SiteCase):
    kind = FakeSite

    def prepare(self, states):
        """Kafka's pods run on node-1, and the gate has a replica on each node."""
        cells = [Cell(self.add_site(self.kind), state, has_gate) for state in states for has_gate in (True, False)]
        gated = [cell for cell in cells if cell.has_gate]
        for cordon, work, subjects in (
            ("cordon", lambda cell: cell.site.create(), cells),
            ("uncordon", lambda cell: cell.site.install(), gated),
            ("uncordon", lambda cell: cell.site.wait_voters_known(), gated),
            ("cordon", Cell.enter_state, cells),
            ("uncordon", Cell.give_gate_the_secret, gated),
        ):
            self.plane.kubectl(cordon, "node-2")
            in_parallel(work, subjects)
        return cells

    def begin(self, operation, cells):
        if operation == "drain":
            command = self.plane.enter(
                self.plane.bin / "kubectl",
                "--kubeconfig",
                self.plane.dir / "admin.conf",
                "drain",
                "node-1",
                "--timeout=30m",
            )
            self.addCleanup(self.plane.kubectl, "uncordon", "node-1")
            self.drain = self.enterContext(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE))
            self.addCleanup(self.drain.kill)
            self.drain_errors = []
            threading.Thread(target=lambda: self.drain_errors.extend(self.drain.stderr), daemon=True).start()
        elif operation == "taint":
            self.plane.kubectl("taint", "node", "node-1", "retired:NoExecute")
            self.addCleanup(self.plane.kubectl, "taint", "node", "node-1", "retired-")
        else:
            in_parallel(lambda cell: self.begin_in_namespace(operation, cell), cells)

    def begin_in_namespace(self, operation, cell):
        if operation == "rolling update":
            cell.site.kubectl("rollout", "restart", f"statefulset/{SET}")
        elif operation == "scaling":
            cell.site.kubectl("scale", f"statefulset/{SET}", "--replicas=2")
        elif operation == "deleting the namespace":
            self.api.call("DELETE", f"/api/v1/namespaces/{cell.site.namespace}")
        else:
            if operation == "uninstalling":
                cell.site.helm("uninstall stepdown-gate --ignore-not-found")
            self.enterContext(Background(cell.retry_deletion))

    def wait_finished(self, cells):
        try:
            c.wait_for("the operation has finished", lambda: not any(cell.remaining() for cell in cells), 600, 0.5)
        except c.ClusterError:
            self.fail("\n".join(cell.describe_wait() for cell in cells if cell.remaining()))

    def check_waits(self, cell):
        """Node 0 is down, so neither of the others may stop before it is back."""
        before = cell.site.uids()
        c.wait_for(
            "the stop has been blocked for long",
            lambda: cell.site.seconds("stepdown_gate_stop_blocked_seconds") >= PATIENCE_S,
            600,
            2,
        )
        self.assertTrue(all(is_running(cell.site.pods[i]) and before[i] == cell.site.uids()[i] for i in (1, 2)), cell)
        self.assertIn(f"{SET}-2", cell.remaining(), cell)
        self.assertIn("annotate pod", "".join(cell.site.events("StopRejected")))
        cell.site.release(0)

    def compare(self, operation, states):
        cells = self.prepare(states)
        unsafe = [cell for cell in cells if cell.has_gate and cell.state == "one node down" and operation in STOPS]
        for cell in cells:
            cell.choose_doomed(operation)
        self.begin(operation, cells)
        for cell in unsafe:
            self.check_waits(cell)
        self.wait_finished(cells)
        if operation == "drain":
            self.assertEqual(self.drain.wait(120), 0, self.drain_errors[-5:])
        for cell in cells:
            if cell.state in SERVING and operation in STOPS and cell.has_gate:
                self.assertLessEqual(cell.site.most_down, 1, cell)
            elif cell.state in SERVING and operation in ("drain", "taint"):
                self.assertGreater(cell.site.most_down, 1, cell)


class Sample(Comparison):
    def test_drain(self):
        self.compare("drain", ["healthy", "without a quorum", "scaled to 0"])


class Table(Comparison):
    pass


class RealKafka(Comparison):
    kind = RealSite

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        RealSite.import_image(cls)


def add_test(case, operation, states, suffix=""):
    setattr(case, f"test_{operation}{suffix}".replace(" ", "_"), lambda self: self.compare(operation, states))


for name in OPERATIONS:
    add_test(Table, name, STATES)
for name, row in (
    ("taint", "healthy"),
    ("scaling", "one node down"),
    ("deletion", "hung"),
    ("drain", "without a quorum"),
    ("deleting the namespace", "scaled to 0"),
    ("uninstalling", "pending"),
    ("deletion", "scaled down"),
    ("rolling update", "secret half rotated"),
):
    add_test(RealKafka, name, [row], f" {row}")

if __name__ == "__main__":
    unittest.main()
