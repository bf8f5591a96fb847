"""The commands of docs/operating/production.md, run by real Ansible against hosts with systemd."""

import json
import os
import re
import shutil
import tempfile
import unittest
from pathlib import Path

import cluster as c
import debs
import secured_application as application
from ansible_hosts import environment
from existing_unit import commands, first_block
from host_cluster import HostsCluster, run

FIRST = (1, 2, 3)  # the fourth host is added at the end


class Playbook(unittest.TestCase):
    def setUp(self):
        self.dir = Path(tempfile.mkdtemp(prefix="stepdown-playbook-"))
        self.cluster = cluster = HostsCluster(self.dir, c.find_build(), 4)
        self.addCleanup(shutil.rmtree, self.dir, ignore_errors=True)
        self.addCleanup(cluster.down)
        cluster.hosts("up", "--count", 4)
        for i in cluster.ids:
            for path in ("etc/systemd/system/zookeeper.service", "usr/sbin/policy-rc.d", "var/lib/man-db/auto-update"):
                (cluster.root(i) / path).unlink(missing_ok=True)
            names = "".join(f"{cluster.address(j)} b{j}\n" for j in cluster.ids)
            (cluster.root(i) / "etc/hosts").write_text(f"127.0.0.1 localhost h{i}\n{names}")
        run("dpkg-deb", "--extract", debs.built()[0], self.dir / "control")
        (self.dir / "inventory").write_text(first_block("production.md", "ini") + """[all:vars]
ansible_host=h{{ stepdown_id }}
ansible_user=root
ansible_python_interpreter=/usr/bin/python3
stepdown_deadline_seconds=240
""")
        self.offer(debs.built(), suffix="-debian12")  # as a release names them; the upgrade has the names of a build
        self.inside = [c.SUPPORT / "hosts", "exec", "--dir", self.dir / "hosts", "h1"]

    def offer(self, packages, suffix=""):
        shutil.rmtree(self.dir / "packages", ignore_errors=True)
        (self.dir / "packages").mkdir()
        for deb in packages:
            shutil.copy(deb, self.dir / "packages" / deb.name.replace("_", f"{suffix}_", 1))

    def play(self, prefix="", settings=None, fails=False):
        """Returns the output."""
        (self.dir / "group_vars").mkdir(exist_ok=True)
        (self.dir / "group_vars/all.json").write_text(json.dumps({"stepdown_settings": settings or {}}))
        script = commands("A secured cluster on hosts")[0].replace("/usr/share", "control/usr/share")
        r = run("bash", "-ec", prefix + script, cwd=self.dir, check=False, timeout=1800,
                env=environment(self.dir) | {"PATH": f"{self.dir}/control/usr/bin:{os.environ['PATH']}"})
        self.assertEqual(r.returncode != 0, fails, r.stdout + r.stderr)
        self.assertNotIn((self.dir / "credentials/cluster/broker").read_text(), r.stdout + r.stderr)
        return r.stdout

    def pids(self, unit):
        return {(i, self.cluster.exec(i, "systemctl", "show", "-P", "MainPID", unit).stdout) for i in FIRST}

    def assert_restarts(self, expected, **options):
        before = {unit: self.pids(unit) for unit in ("zookeeper", "stepdown-broker")}
        output = self.play(**options)
        self.assertEqual([len(self.pids(unit) - pids) for unit, pids in before.items()], expected)
        return output

    def assert_secured(self):
        for i in FIRST:
            doctor = json.loads(self.cluster.exec(i, "stepdown", "doctor", "--json").stdout)
            self.assertEqual([f for f in doctor["findings"] if f["result"] != "ok"], [])
        for command in ("topics delete orders", "users list"):
            r = self.cluster.exec(1, "sh", "-c", f"stepdown {command} --zookeeper 127.0.0.1:12181", check=False)
            self.assertRegex(r.stderr, "no permission|ACL denies")

    def as_admin(self, script):
        return self.cluster.exec(1, "env", "STEPDOWN_BOOTSTRAP=b1:9092",
                                 "STEPDOWN_COMMAND_CONFIG=/root/client.properties", "sh", "-ec", script, check=False)

    def let_zookeepers_certificates_expire(self):
        old = shutil.copytree(self.dir / "credentials", self.dir / "old", ignore=shutil.ignore_patterns("hosts"))
        run("faketime", "-f", "-400d", self.dir / "control/usr/bin/stepdown", "credentials", "--dir", old,
            "--hosts", "b1,b2,b3")
        for i in FIRST:
            (self.cluster.root(i) / "etc/zookeeper/server.pem").write_text(
                "".join((old / f"hosts/b{i}/tls.{kind}").read_text() for kind in ("key", "crt")))
            self.cluster.exec(i, "systemctl", "restart", "zookeeper")
        for i in FIRST:
            c.wait_for("it listens", lambda i=i: self.cluster.exec(
                i, "bash", "-c", "</dev/tcp/127.0.0.1/2281", check=False).returncode == 0, 120)

    def test_installation_renewal_and_upgrade(self):
        self.play("faketime -f -340d ")  # so that the same commands renew the certificates today
        self.assertEqual(re.findall(r"changed=(\d+)", self.play("faketime -f -340d ")), ["0"] * 3)
        shutil.copy(self.dir / "credentials/client.properties", self.cluster.root(1) / "root")
        self.as_admin(application.PREPARE).check_returncode()
        self.assert_secured()

        with application.writing("b1:9092,b2:9092,b3:9092", "/etc/stepdown/ca.crt", self.inside):
            self.assert_restarts([3, 3], settings={"num.partitions": 2})
            self.offer([debs.next_version(deb, self.dir) for deb in debs.built()])
            self.assertIn("num.partitions", self.assert_restarts([0, 0], settings={"num.partition": 2}, fails=True))
            self.assert_restarts([0, 3], settings={"num.partitions": 2})
        self.assertEqual([self.cluster.result(i)["unprotected"] for i in FIRST], [None] * 3)

        self.let_zookeepers_certificates_expire()
        self.assert_restarts([3, 0], settings={"num.partitions": 2})
        c.wait_for("it accepts writes", lambda: self.as_admin("echo x | stepdown produce orders").returncode == 0, 120)

        inventory = self.dir / "inventory"
        inventory.write_text(inventory.read_text().replace("\n\n", "\nb4 stepdown_id=4 stepdown_rack=zone-a\n\n", 1))
        fourth = "stepdown credentials --dir credentials --hosts b4; "
        self.assert_restarts([0, 0], prefix=fourth, settings={"num.partitions": 2})
        self.as_admin("stepdown topics create wide --replication-factor 4").check_returncode()

        shutil.rmtree(self.dir / "credentials")
        self.assertIn("previous inventory and credentials", self.assert_restarts([0, 0], prefix=fourth, fails=True))


if __name__ == "__main__":
    unittest.main()
