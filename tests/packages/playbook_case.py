"""Hosts as Debian's installer leaves them, and a control node with the inventory of docs/operating/production.md."""

import contextlib
import json
import os
import re
import shutil
import tempfile
import time
import unittest
from pathlib import Path

import cluster as c
import debs
import manual_page
import secured_application as application
from ansible_hosts import environment
from existing_unit import commands, first_block
from host_cluster import HOSTS, HostsCluster, run

UNITS = ("zookeeper", "stepdown-broker")
BOOTSTRAP = "b1:9092,b2:9092,b3:9092"
# Ansible reaches the machine hN by its number, and `stepdown roll` reaches it as bN.
LOGIN = """[all:vars]
ansible_host=h{{ machine | default(stepdown_id) }}
ansible_user=root
ansible_python_interpreter=/usr/bin/python3
stepdown_deadline_seconds=240
"""
ROLL_SSH = '#!/bin/bash\nhost=${@: -2:1}\nexec "$ANSIBLE_SSH_EXECUTABLE" "h${host#b}" "${@: -1}"\n'


def section(page, heading):
    return re.search(rf"(?ms)^#+ {re.escape(heading)}\n(.*?)^##", manual_page.read(f"operating/{page}"))[1]


class PlaybookCase(unittest.TestCase):
    machine_count = 3
    packages = staticmethod(debs.built)

    def setUp(self):
        self.dir = Path(tempfile.mkdtemp(prefix="stepdown-playbook-"))
        self.cluster = cluster = HostsCluster(self.dir, c.find_build(), self.machine_count)
        self.addCleanup(shutil.rmtree, self.dir, ignore_errors=True)
        self.addCleanup(cluster.down)
        cluster.hosts("up", "--count", self.machine_count)
        for i in cluster.ids:
            for path in ("etc/systemd/system/zookeeper.service", "usr/sbin/policy-rc.d", "var/lib/man-db/auto-update"):
                (cluster.root(i) / path).unlink(missing_ok=True)
            drop_in = cluster.root(i) / "etc/systemd/system/zookeeper.service.d"
            drop_in.mkdir()
            (drop_in / "less-cpu.conf").write_text("[Service]\nEnvironment=JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1\n")
        self.machines = {1: 1, 2: 2, 3: 3}  # by the broker's ID
        self.write_names()
        run("dpkg-deb", "--extract", self.packages()[0], self.dir / "control")
        (self.dir / "control/usr/bin/ssh").write_text(ROLL_SSH)
        (self.dir / "control/usr/bin/ssh").chmod(0o755)
        (self.dir / "inventory").write_text(first_block("production.md", "ini") + LOGIN)
        (self.dir / "group_vars").mkdir()
        self.variables = {}
        # The control node is in the hosts' network, and resolves their names.
        self.on_control = [HOSTS, "net", "--dir", self.dir / "hosts", "unshare", "--mount", "sh", "-c",
                           f'mount --bind {self.dir}/names /etc/hosts && exec "$@"', "-"]

    @contextlib.contextmanager
    def step(self, name):
        """The steps take minutes, so one that fails does not hide the later ones."""
        began = time.monotonic()
        with self.subTest(name):
            try:
                yield
            except Exception as e:
                print(f"{name}: {str(e)[-3000:]}", flush=True)
                raise
        print(f"{name}: {time.monotonic() - began:.0f} s", flush=True)

    def write_names(self):
        """Each host maps its own name to 127.0.1.1. The other lines stand in for a name server."""
        for own in (None, *self.machines.values()):
            lines = [f"{'127.0.1.1' if m == own else self.cluster.address(m)} b{i} h{m}\n"
                     for i, m in self.machines.items()]
            path = self.cluster.root(own) / "etc/hosts" if own else self.dir / "names"
            path.write_text("127.0.0.1 localhost\n" + "".join(lines))

    def offer(self, packages, suffix=""):
        shutil.rmtree(self.dir / "packages", ignore_errors=True)
        (self.dir / "packages").mkdir()
        for deb in packages:
            shutil.copy(deb, self.dir / "packages" / deb.name.replace("_", f"{suffix}_", 1))

    def on(self, i, script, check=True):
        return self.cluster.exec(self.machines[i], "timeout", "300", "bash", "-ec", script, check=check)

    def control(self, script, check=True):
        env = environment(self.dir) | {"PATH": f"{self.dir}/control/usr/bin:{os.environ['PATH']}",
                                       "XDG_STATE_HOME": str(self.dir), "LC_ALL": "C.UTF-8"}
        return run(*self.on_control, "bash", "-ec", script, cwd=self.dir, env=env, check=check, timeout=1500)

    def as_admin(self, script, check=True):
        login = f"export STEPDOWN_BOOTSTRAP={BOOTSTRAP} STEPDOWN_COMMAND_CONFIG=credentials/client.properties\n"
        return self.control(login + script, check=check)

    def play(self, script=None, prefix="", options="", fails=False, **variables):
        """Runs @script, or else step 4 of the manual. @variables apply to this run only. Returns the output."""
        (self.dir / "group_vars/all.json").write_text(json.dumps(self.variables | variables))
        script = (script or commands("A secured cluster on hosts")[0]).replace("/usr/share", "control/usr/share")
        r = self.control(f"{prefix}{script.rstrip()} {options}", check=False)
        self.assertEqual(r.returncode != 0, fails, r.stdout[-5000:] + r.stderr)
        self.assertNotIn((self.dir / "credentials/cluster/broker").read_text(), r.stdout + r.stderr)
        return r.stdout

    def pids(self, unit):
        """Of the running processes, by machine."""
        found = {m: self.cluster.exec(m, "systemctl", "show", "-P", "MainPID", unit).stdout.strip()
                 for m in self.machines.values()}
        return {(m, pid) for m, pid in found.items() if pid != "0"}

    def assert_restarts(self, expected, *arguments, **options):
        """@expected counts the processes of UNITS that the play ends."""
        before = {unit: self.pids(unit) for unit in UNITS}
        output = self.play(*arguments, **options)
        self.assertEqual([len(pids - self.pids(unit)) for unit, pids in before.items()], expected)
        return output

    def complaints(self, i):
        findings = json.loads(self.on(i, "stepdown doctor --json", check=False).stdout)["findings"]
        return {f["name"]: f["message"] for f in findings if f["result"] != "ok"}

    def assert_healthy(self):
        """A stalled server causes a true warning, so this waits."""
        for i in self.machines:
            with contextlib.suppress(c.ClusterError):
                c.wait_for("the doctor is content", lambda i=i: not self.complaints(i), 60, 1)
                continue
            self.assertEqual(self.complaints(i), {})

    def wait_for_renewed_certificate(self, i):
        lasts = f"openssl s_client -connect b{i}:9092 | openssl x509 -checkend {300 * 86400}"
        c.wait_for("it has the new certificate", lambda: self.control(lasts, check=False).returncode == 0, 60, 1)

    def assert_stops_were_protected(self):
        self.assertEqual([self.cluster.result(m)["unprotected"] for m in self.machines.values()],
                         [None] * len(self.machines))

    def writing(self):
        return application.writing(BOOTSTRAP, str(self.dir / "credentials/cluster/ca.crt"), self.on_control)
