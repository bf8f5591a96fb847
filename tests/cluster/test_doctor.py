"""`stepdown doctor` and the sidecar's export of it, for Stepdown brokers. tests/packages covers systemd and Kafka."""

import json
import subprocess
import unittest
import urllib.request

import cluster as c
from harness import ClusterCase


class TokenCluster(c.Cluster):
    def up(self, brokers, sidecars, config, sidecar_config):
        self.dir.mkdir(parents=True, exist_ok=True)
        (self.dir / "token").write_text("a-secret\n")
        token = {"admin.token.file": str(self.dir / "token")}
        super().up(brokers, sidecars, config | token, sidecar_config | token)


class Doctor(ClusterCase):
    brokers = 2
    sidecars = False
    cluster_class = TokenCluster
    config = {"default.replication.factor": 2}

    def start_sidecar(self, settings=None):
        """For broker 1. Returns the address of its HTTP listener."""
        broker, address = self.cluster.brokers[0], f"127.0.0.1:{c.free_port()}"
        broker.configure_sidecar({"broker.unit": "", "admin.token.file": str(self.cluster.dir / "token"),
                                  "http.listener": address} | (settings or {}))
        (broker.dir / "sidecar.sock").unlink(missing_ok=True)
        self.sidecar = subprocess.Popen([self.cluster.build / "sidecar/stepdown-sidecar", "--config",
                                         broker.dir / "sidecar.yaml"], stderr=subprocess.DEVNULL)
        self.addCleanup(self.stop_sidecar)
        c.wait_for("the sidecar listens", (broker.dir / "sidecar.sock").exists)
        return address

    def stop_sidecar(self):
        self.sidecar.terminate()
        self.sidecar.wait()

    def doctor(self, status):
        """The result of each check."""
        r = self.cluster.client("doctor", "--json", "--config", self.cluster.brokers[0].dir / "sidecar.yaml")
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        report = json.loads(r.stdout)
        self.assertEqual(report["protected"], status == 0)
        return {f["name"]: f["result"] for f in report["findings"]}

    def failures(self):
        return {name for name, result in self.doctor(80).items() if result == "failed"}

    def test_a_working_stop_path_passes_and_starts_no_drain(self):
        self.start_sidecar()
        self.assertEqual(self.doctor(0), {"sidecar": "ok", "configuration": "ok", "hook": "warning", "timeouts": "ok",
                                          "identity": "ok", "controller": "ok", "rights": "ok", "racks": "warning",
                                          "zookeeper": "warning", "znode_access": "warning",
                                          "listener_access": "warning"})
        r = self.cluster.client("drains", "--json", "--config", self.cluster.brokers[0].dir / "sidecar.yaml")
        self.assertEqual(json.loads(r.stdout)["drains"], [])

    def test_a_missing_token_fails(self):
        self.start_sidecar({"admin.token.file": ""})
        self.assertEqual(self.failures(), {"rights"})

    def test_the_token_on_disk_decides(self):
        token = self.cluster.dir / "rotated"
        for loaded, on_disk, status, rights in ("a-secret", "wrong", 80, "failed"), ("wrong", "a-secret", 0, "ok"):
            token.write_text(loaded)
            self.start_sidecar({"admin.token.file": str(token)})
            token.write_text(on_disk)
            self.assertEqual(self.doctor(status)["rights"], rights, on_disk)
            self.stop_sidecar()

    def test_another_hosts_id_fails(self):
        self.start_sidecar({"broker.id": self.cluster.brokers[1].id})
        self.assertEqual(self.failures(), {"identity"})

    def test_without_a_sidecar_the_other_checks_still_run(self):
        self.start_sidecar()
        self.stop_sidecar()
        self.assertEqual(self.failures(), {"sidecar"})
        self.assertEqual(self.doctor(80)["rights"], "ok")

    def test_the_sidecar_notices_a_configuration_that_breaks_later(self):
        address = self.start_sidecar({"doctor.interval": "200ms"})

        def get(path):
            with urllib.request.urlopen(f"http://{address}{path}", timeout=60) as response:
                return response.read().decode()

        self.doctor(0)
        self.assertIn("stepdown_protected 1", get("/metrics").splitlines())
        self.assertTrue(json.loads(get("/protection"))["protected"])
        with open(self.cluster.brokers[0].dir / "sidecar.yaml", "a", encoding="utf-8") as file:
            file.write("drain.deadlime: 1h\n")
        c.wait_for("the sidecar reports it", lambda: "stepdown_protected 0" in get("/metrics").splitlines())
        self.assertIn('stepdown_protection_check{check="configuration",result="failed"} 1', get("/metrics"))
        with self.assertRaisesRegex(OSError, "503"):
            get("/protection")
        self.assertEqual(self.failures(), {"configuration"})


class DeadAddressCluster(c.Cluster):
    dead = None

    def zookeeper_for(self, broker):
        self.dead = self.dead or f"127.0.0.1:{c.free_port()}"
        return f"{self.dead},{self.zookeeper}"


class Voters(ClusterCase):
    brokers = 1
    sidecars = False
    cluster_class = DeadAddressCluster

    def test_a_server_that_does_not_vote_is_named_without_systemd_too(self):
        broker = self.cluster.brokers[0]
        broker.configure_sidecar({"broker.unit": ""})
        report = json.loads(self.cluster.client("doctor", "--json", "--config", broker.dir / "sidecar.yaml").stdout)
        (finding,) = (f for f in report["findings"] if f["name"] == "zookeeper")
        self.assertEqual(finding["result"], "warning")
        self.assertIn(f"no voting server at {self.cluster.dead}", finding["message"])


if __name__ == "__main__":
    unittest.main()
