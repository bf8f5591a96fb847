"""The Kubernetes commands of docs/operating/recovery.md, on a Helm release whose ZooKeeper has lost its data."""

import json
import shutil
import subprocess
import unittest
from pathlib import Path

import cluster as c
from control_plane import why_not
from existing_unit import commands
from helm_case import HelmCase

TIER = "monthly"
NAMESPACE, IMAGE = "kafka", "localhost/stepdown:test"
PROGRAMS = {"broker/stepdown-broker": "usr/sbin", "sidecar/stepdown-sidecar": "usr/sbin",
            "sidecar/cli/stepdown": "usr/bin", "hooks/prestop": "usr/libexec/stepdown"}


@unittest.skipIf(why_not(images=False), why_not(images=False))
class Recovery(HelmCase):
    @classmethod
    def import_images(cls):
        """Packs this build's programs, because the Containerfile takes minutes."""
        root = cls.dir / "root"
        for program, folder in PROGRAMS.items():
            (root / folder).mkdir(parents=True, exist_ok=True)
            Path(shutil.copy(cls.plane.build / program, root / folder)).chmod(0o755)
        (root / "tmp").mkdir()
        (root / "tmp").chmod(0o1777)
        cls.plane.import_image(IMAGE, ["/bin/sh", "/bin/cat", "/bin/sleep", "/bin/tar"], root=root)

    def shell(self, script):
        r = subprocess.run(self.plane.enter("bash", "-ec", f"cd {self.dir}\n{script}"), stdin=subprocess.DEVNULL,
                           env={**self.env, "image": IMAGE, "zookeeper": "zookeeper:2181/kafka"},
                           capture_output=True, text=True, timeout=400, check=False)
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        return r.stdout

    def lose_zookeeper(self):
        self.plane.run(c.SUPPORT / "zookeeper", "stop", "--dir", self.dir / "zk")
        shutil.rmtree(self.dir / "zk")
        self.start_zookeeper()

    def restarts(self):
        return [pod["status"]["containerStatuses"][0]["restartCount"] for pod in self.pods(NAMESPACE).values()]

    def backups_have(self, topic):
        files = list((self.dir / "volumes" / NAMESPACE).glob("*/data/.stepdown_metadata"))
        return len(files) == 3 and all(f"/brokers/topics/{topic}" in json.loads(f.read_text()[9:])["znodes"]
                                       for f in files)

    def test_two_recoveries_in_the_same_pods_lose_nothing(self):
        (manual,) = commands("Recover on Kubernetes")
        preview = manual.splitlines()[-1]
        self.create_namespace(NAMESPACE)
        self.plane.kubectl("config", "set-context", "--current", "--namespace", NAMESPACE)
        self.helm("install", NAMESPACE, {"zookeeper": {"connect": "zookeeper:2181/kafka"}})
        self.wait_ready(NAMESPACE, 3)
        self.plane.kubectl("debug", "stepdown-0", "-c", "earlier", "--image", IMAGE, "--profile", "restricted",
                           "--", "sleep", 0)
        with self.load(NAMESPACE) as load:
            for topic in ("first", "second"):
                self.in_broker(NAMESPACE, "stepdown", "topics", "create", "--topic", topic, "--partitions", 1)
                c.wait_for("the backups have the topic", lambda topic=topic: self.backups_have(topic))
                load.wait_acked(200)
                before = self.restarts()
                self.lose_zookeeper()
                self.assertIn(f"/brokers/topics/{topic}", self.shell(f'{manual}{preview[:-1]} --execute"'))
                c.wait_for("the brokers have restarted",
                           lambda before=before: all(a > b for a, b in zip(self.restarts(), before, strict=False)),
                           400, 1)
                self.wait_ready(NAMESPACE, 3)
                self.assertIn(topic, self.in_broker(NAMESPACE, "stepdown", "topics", "list"))
            load.wait_acked(200)
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["out_of_order"]), (0, 0), totals)


if __name__ == "__main__":
    unittest.main()
