"""What is installed beside the programs, used as it is installed; and the commands that docs/operating shows."""

import json
import re
import unittest

import cluster as c
from existing_unit import ExistingUnit, commands
from hosts_case import BROKER, SIDECAR, HostsCase
from needrestart import NEEDRESTART
from tiers import tier

HOOKS = "/usr/libexec/stepdown"


class Installed(HostsCase):
    def test_the_units_are_verified(self):
        for unit in (f"{BROKER}.service", f"{SIDECAR}.service"):
            r = self.cluster.exec(1, "systemd-analyze", "verify", unit, check=False)
            self.assertEqual((r.returncode, r.stdout + r.stderr), (0, ""))
            text = self.systemctl(1, "cat", unit).stdout
            self.assertNotRegex(text, r"(?m)^(After|Before)=.*stepdown-", "ordering between the two units deadlocks")
            r = self.cluster.exec(1, "systemd-analyze", "security", "--threshold=20", "--no-pager", unit, check=False)
            self.assertEqual(r.returncode, 0, r.stdout[-400:])

    def test_the_journal_explains_a_drain(self):
        self.cluster.exec(1, "journalctl", "--update-catalog")
        self.systemctl(1, "stop", BROKER)
        text = self.journal(1, BROKER, "-x", "-o", "short")
        self.assertRegex(text, r"Subject: The drain of broker 1 has begun")
        self.assertRegex(text, r"Subject: Broker 1 is drained")
        self.assertIn("man:stepdown(1)", text)

    def test_logs_in_the_private_tmp_prevent_the_start(self):
        check = "/usr/sbin/stepdown-broker --check-config --config /etc/stepdown/broker.yaml"
        private = "systemd-run --wait --pipe -p PrivateTmp=yes"
        self.sh(3, "ln -sfn /var/tmp /srv/link", check=True)
        for command, status in ((f"{private} {check} --set log.dirs=/srv/a,/srv/link/b/c", 64),
                                (f"{private} sh -c '{check} --set log.dirs=/tmp/a; exit'", 0),
                                (f"systemd-run --wait --pipe {check} --set log.dirs=/tmp/a", 0),
                                (f"{check} --set log.dirs=/tmp/a", 0)):
            self.assertEqual(self.sh(3, command).returncode, status, command)
        self.systemctl(3, "stop", BROKER)
        self.rewrite(3, "broker.yaml", lambda text: re.sub(r"(?m)^log.dirs:.*\n", "", text) + "log.dirs: /tmp/logs\n")
        self.assertNotEqual(self.systemctl(3, "start", BROKER, check=False).returncode, 0)
        self.assertEqual(self.show(3, "ExecMainStatus"), "64")
        c.wait_for("the journal has the cause", lambda: "deletes at every stop; set log.dirs" in self.journal(3))

    def test_unattended_upgrades_restart_no_broker(self):
        names = ["stepdown-broker.service", "kafka.service", "stepdown-sidecar.service", "ssh.service"]
        r = self.cluster.exec(1, "perl", "-e", NEEDRESTART, *names)
        self.assertEqual(r.stdout.split(), [f"{n}={int('broker' not in n and 'kafka' not in n)}" for n in names])

    def test_poststart_clears_a_drain_that_was_left_behind(self):
        hook = lambda: self.cluster.exec(2, "runuser", "-u", "stepdown", f"{HOOKS}/poststart", check=False)
        r = hook()
        self.assertEqual((r.returncode, r.stdout, r.stderr), (0, "", ""))
        self.assertEqual(self.drain("--broker", 2, "--wait").returncode, 0)
        self.assertEqual(self.leaders(2), 0)
        r = hook()
        self.assertEqual(r.returncode, 0, r.stderr)
        self.assertIn("drain-stale", r.stderr)
        c.wait_for("it leads again", lambda: self.leaders(2), interval=0.1)


class OwnUnit(ExistingUnit, HostsCase):
    """Our broker by a unit that is not ours; Apache Kafka's is in tests/peers."""

    command = "/usr/sbin/stepdown-broker --config /etc/kafka/broker.yaml"

    def configure(self, root):
        config = (root / "etc/stepdown/broker.yaml").read_text()
        (root / "etc/kafka").mkdir(exist_ok=True)
        (root / "etc/kafka/broker.yaml").write_text(config.replace("/var/lib/stepdown-broker", "/var/lib/kafka"))


@tier("release")
class ShellUnit(OwnUnit):
    """The redirection keeps the shell as the main process, with the broker as its child."""

    command = f"/bin/sh -c '{OwnUnit.command} > /var/lib/kafka/kafka.log 2>&1'"

    def test_an_existing_unit_gets_the_sidecar_by_a_drop_in(self):
        super().test_an_existing_unit_gets_the_sidecar_by_a_drop_in()
        self.assertNotIn("SIGKILL", self.journal(2, "kafka"))
        self.assertTrue((self.cluster.root(2) / "var/lib/kafka/data/.kafka_cleanshutdown").exists())


class Operations(HostsCase):
    """docs/operating: every block of commands on systemd hosts runs as it stands there."""

    def run_block(self, i, block):
        r = self.sh(i, "set -eu\n" + re.sub(r"(?m)^id=1\b", f"id={i}", block))
        self.assertEqual(r.returncode, 0, f"on host {i}:\n{block}\n{r.stdout}{r.stderr}")

    def name_hosts(self):
        names = [f"{self.cluster.address(i)} b{i}" for i in self.cluster.ids] + [f"10.77.0.1 zk{i}" for i in (1, 2, 3)]
        for i in self.cluster.ids:
            hosts = self.cluster.root(i) / "etc" / "hosts"
            hosts.write_text("127.0.0.1 localhost\n" + "\n".join(names) + "\n")
            for name in ("broker.yaml", "sidecar.yaml"):
                self.rewrite(i, name, lambda before: "to: be written\n")
        self.addCleanup(self.restart_all)  # runs before the files are as they were, so it only stops

    def restart_all(self):
        self.sh(1, "stepdown drain --cluster-shutdown")
        for i in self.cluster.ids:
            self.systemctl(i, "stop", "--no-block", BROKER, SIDECAR)
        for i in self.cluster.ids:
            c.wait_for("it has stopped", lambda i=i: self.show(i, "ActiveState") in ("inactive", "failed"), interval=0.1)

    def run_sections(self, *headings):
        for heading in headings:
            blocks = commands(heading)
            self.assertTrue(blocks, heading)
            for block in blocks:
                everywhere = heading == "Install" or block.startswith("id=")
                for i in self.cluster.ids if everywhere else [1]:
                    self.run_block(i, block)
                if everywhere and heading != "Install":
                    self.wait_in_sync()

    def doctors_warnings(self, i):
        report = json.loads(self.sh(i, "stepdown doctor --json", check=True).stdout)
        return {f["name"]: f["message"] for f in report["findings"] if f["result"] == "warning"}

    def test_every_command_of_the_operations_page_runs(self):
        self.restart_all()
        self.name_hosts()
        self.run_sections("Install", "First cluster")
        # The manual's three names lead to one standalone server here, which has no vote.
        self.assertIn("no voting server at zk1:2181, zk2:2181, zk3:2181", self.doctors_warnings(1)["zookeeper"])
        unsecured = {"listener_access", "znode_access", "zookeeper"}
        self.assertEqual(set(self.doctors_warnings(1)), {"racks", "admin_token", "alerts", *unsecured})
        for i in self.cluster.ids:
            self.sh(i, "mkdir -p /root && echo a-secret >/root/admin.token", check=True)
        self.run_sections("Restart one broker", "Complete the hosts' configuration", "Manual upgrade")
        for i in self.cluster.ids:
            self.assertEqual(set(self.doctors_warnings(i)), unsecured)
        self.run_sections("Runbooks for stops", "Runbooks for faults")

    def test_the_packages_named_hold_every_library(self):
        text = (c.ROOT / "docs" / "operating" / "install.md").read_text(encoding="utf-8")
        named = set(re.search(r"(?m)^# apt-get install (.*)$", text)[1].split())
        needed = self.sh(
            1,
            "for p in /usr/sbin/stepdown-broker /usr/sbin/stepdown-sidecar /usr/bin/stepdown; do objdump -p $p; done |"
            " awk '/NEEDED/ {print $2}' | sort -u | while read l; do dpkg -S \"*/$l\" | head -n 1 | cut -d: -f1; done | sort -u",
        ).stdout.split()
        needed.append("libsasl2-modules")  # plugins, loaded at run time
        self.assertEqual(set(needed) - {"libc6"}, named)


if __name__ == "__main__":
    unittest.main()
