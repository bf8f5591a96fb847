"""The procedures of docs/operating/production.md and hosts-changes.md, run by real Ansible on hosts with systemd."""

import json
import os
import re
import shutil
import sys
import unittest
from unittest import mock

import cluster as c
import debs
import secured_application as application
from existing_unit import commands, first_block
from host_cluster import run
from playbook_case import PlaybookCase, section

sys.path.append(str(c.ROOT / "tests/upgrade"))
import release

TIER = "release"
LAST_YEAR = "faketime -f -340d "  # so that the same commands renew the certificates today
PLAYBOOK_ONLY = "ansible-playbook -i inventory /usr/share/ansible/stepdown-cluster.yml"


class FirstYear(PlaybookCase):
    machine_count = 5

    def add_an_application(self):
        text = section("security.md", "Add an application")
        settings = re.search(r"(?s)```properties\n(.*?)```", text)[1]
        (self.dir / "billing.properties").write_text(settings.replace("SECRET", application.PASSWORD))
        script = "\n".join(re.findall(r"(?m)^\$ (.*)", text))
        script = script.replace("stepdown users set", f'echo "{application.PASSWORD}" | stepdown users set')
        *preparation, listing = script.splitlines()
        self.control("\n".join(preparation))
        c.wait_for("the user sees its topic",
                   lambda: "orders" in self.control(f"{preparation[0]}\n{listing}", check=False).stdout, 60, 1)
        for command in ("topics delete orders", "users list"):
            r = self.on(1, f"stepdown {command} --zookeeper 127.0.0.1:12181", check=False)
            self.assertRegex(r.stderr, "no permission|ACL denies")

    def scrape(self, target):
        return self.control(f"curl --noproxy '*' --silent --max-time 20 http://{target}/metrics", check=False).stdout

    def verify_the_cluster(self):
        """tests/lint/alerts_test.yaml covers the rule that turns a failed scrape into the alert."""
        self.assert_healthy()
        # The hosts have no sshd, so the roll runs on the control node, with a host's configuration.
        etc = self.cluster.root(1) / "etc/stepdown"
        (self.dir / "roll.yaml").write_text((etc / "sidecar.yaml").read_text().replace("/etc/stepdown", str(etc)))
        roll = self.control("STEPDOWN_ENDPOINTS=http://b1:9644,http://b2:9644,http://b3:9644 "
                            "stepdown roll --config roll.yaml")
        self.assertEqual((roll.stdout + roll.stderr).count("its stop: drained"), 3, roll.stdout + roll.stderr)
        for target in re.findall(r"'(b\d:\d+)'", section("monitoring.md", "On hosts")):
            self.assertIn("stepdown_", self.scrape(target), target)
        self.on(2, "systemctl stop stepdown-sidecar")
        self.assertEqual(self.scrape("b2:9645"), "")
        self.on(2, "systemctl start stepdown-sidecar")
        c.wait_for("it reports protection", lambda: re.search(r"(?m)^stepdown_protected\S* 1", self.scrape("b2:9645")),
                   120, 1)

    def reboot(self, i):
        self.on(i, "stepdown drain --wait --restart --before-stop --deadline 240s")
        self.on(i, "systemctl reboot", check=False)
        self.cluster.hosts("boot", f"h{i}")

    def reboot_each_host(self):
        self.on(1, "systemctl stop zookeeper")
        self.assertIn("127.0.0.1:12181", self.complaints(2)["zookeeper"])
        waiting = self.on(2, "stepdown drain --wait --restart --before-stop --deadline 10s", check=False)
        self.assertIn("ZooKeeper needs 2", waiting.stdout + waiting.stderr)
        for i in self.machines:  # the first one's server is down, which must not hold its own reboot
            self.reboot(i)
        self.assert_healthy()
        self.assert_stops_were_protected()

    def change_a_setting(self):
        self.variables["stepdown_settings"] = {"num.partitions": 2, "super.users": "User:admin;User:ops"}
        dry_run = self.assert_restarts([0, 0], PLAYBOOK_ONLY, options="--check --diff")
        self.assertEqual(dry_run.count("would restart stepdown-broker."), 3)
        self.assert_restarts([0, 3], PLAYBOOK_ONLY)
        self.assertIn("User:admin;User:ops;User:broker", self.cluster.broker_config(3).read_text())

    def scale_up(self):
        inventory = self.dir / "inventory"
        inventory.write_text(inventory.read_text().replace("\n\n", "\nb4 stepdown_id=4 stepdown_rack=zone-a\n\n", 1))
        self.machines[4] = 4
        self.write_names()
        self.assert_restarts([0, 0], PLAYBOOK_ONLY, LAST_YEAR + "stepdown credentials --dir credentials --hosts b4; ")
        self.as_admin("stepdown topics create wide --replication-factor 4")

    def renew(self):
        self.assert_restarts([3, 0])
        for i in self.machines:
            self.wait_for_renewed_certificate(i)

    def change_admins_password(self):
        shutil.copy(self.dir / "credentials/client.properties", self.dir / "old.properties")
        self.control(commands("Change the password of admin on hosts")[0])
        c.wait_for("the new password works", lambda: self.as_admin("stepdown users list", check=False).returncode == 0)

    def upgrade(self):
        self.offer([debs.next_version(deb, self.dir) for deb in debs.built()])
        self.assert_restarts([0, 4])
        self.assert_stops_were_protected()

    def lose_and_rebuild_a_host(self):
        """The first one, on which the playbook creates the users of a new cluster."""
        self.cluster.hosts("net", "ip", "link", "set", "p1", "down")
        self.on(1, "systemctl poweroff --force --force", check=False)
        c.wait_for("the loss is noticed", lambda: self.on(2, "stepdown broker 1", check=False).returncode == 75, 120, 1)
        self.machines[1] = 5
        self.write_names()
        (self.dir / "host_vars").mkdir()
        (self.dir / "host_vars/b1.json").write_text(json.dumps({"machine": 5}))
        self.assert_restarts([0, 0], commands("Rebuild a lost host")[0])
        self.assertEqual(self.on(1, "stepdown broker 1").returncode, 0)
        self.assert_healthy()
        self.as_admin("stepdown users list")
        r = self.as_admin("stepdown users list --command-config old.properties", check=False)
        self.assertRegex(r.stderr, "(?i)password|authenticat")

    def test_an_application_lives_through_it(self):
        self.offer(debs.built(), suffix="-debian12")  # as a release names them; the upgrade has the names of a build
        self.play(prefix=LAST_YEAR)
        self.assertEqual(re.findall(r"changed=(\d+)", self.play(prefix=LAST_YEAR)), ["0"] * 3)
        self.add_an_application()
        with self.writing():
            for event in (self.verify_the_cluster, self.reboot_each_host, self.change_a_setting, self.scale_up,
                          self.renew, self.change_admins_password, self.upgrade, self.lose_and_rebuild_a_host):
                with self.step(event.__name__):
                    event()


class NewestAnsible(PlaybookCase):
    def test_it_installs_a_cluster_with_an_application_and_changes_both(self):
        def changes(**options):
            return re.findall(r"changed=(\d+)", self.play(PLAYBOOK_ONLY, **options))

        programs = run(c.ROOT / "tests/support/setup", "ansible", timeout=600).stdout.strip()
        self.enterContext(mock.patch.dict(os.environ, PATH=f"{programs}:{os.environ['PATH']}"))
        self.offer(debs.built())
        wanted = self.dir / "billing.yaml"
        wanted.write_text(first_block("apply.md", "yaml"))
        (self.dir / "billing.password").write_text(application.PASSWORD)
        self.variables["stepdown_apply"] = wanted.name
        self.play()
        self.assertEqual(changes(), ["0"] * 3)
        with self.writing():
            wanted.write_text(wanted.read_text().replace("2592000000", "864000000"))
            self.assertIn("would delete records", self.play(PLAYBOOK_ONLY, options="--check", fails=True))
            self.assert_restarts([0, 3], PLAYBOOK_ONLY, stepdown_settings={"num.partitions": 2},
                                 stepdown_allow_deletion=["orders"])
        self.assertIn("864000000", self.as_admin("stepdown configs describe --topic orders").stdout)


class LostHost(PlaybookCase):
    def test_the_others_get_a_certificate_that_cannot_wait(self):
        self.offer(debs.built())
        self.variables["stepdown_zookeeper_settings"] = {"dataDir": "/srv/zookeeper"}
        self.play(prefix="faketime -f -355d ")
        self.on(1, "test -s /srv/zookeeper/version-2/currentEpoch")
        self.on(1, "runuser -u nobody -- test ! -r /srv/zookeeper/version-2/currentEpoch")
        self.on(3, "systemctl stop zookeeper")
        self.on(3, "echo 9 >/srv/zookeeper/version-2/currentEpoch; mkdir -p /srv/old/version-2; "
                   "echo 8 >/srv/old/version-2/currentEpoch")
        for other in ("/srv/empty", "/srv/old"):
            self.assertIn(f"cp -a /srv/zookeeper/version-2 {other}",
                          self.play(PLAYBOOK_ONLY, fails=True, stepdown_zookeeper_settings={"dataDir": other}))
        self.assertIn("not in the quorum", self.assert_restarts([0, 0], options="--limit b1,b2", fails=True,
                                                                stepdown_deadline_seconds=5))
        for i in (1, 2):
            self.wait_for_renewed_certificate(i)


class LastRelease(PlaybookCase):
    """Hosts that the last release and its playbook have installed: their upgrade, its rollback, and their bad days."""

    def install_the_last_release(self):
        old, build = self.dir / "released", release.build(release.LAST)
        old.mkdir()
        release.run("tar", "-x", "-C", old, "units/ansible", data=release.archive(release.LAST))
        programs = {"usr/bin/stepdown": build / "sidecar/cli/stepdown",
                    "usr/sbin/stepdown-broker": build / "broker/stepdown-broker",
                    "usr/sbin/stepdown-sidecar": build / "sidecar/stepdown-sidecar"}
        self.earlier = [debs.next_version(deb, self.dir, "~1", programs) for deb in debs.built()]
        self.offer(self.earlier)
        self.play(f"{programs['usr/bin/stepdown']} credentials --dir credentials --hosts b1,b2,b3\n"
                  "ansible-playbook -i inventory released/units/ansible/stepdown-cluster.yml")
        c.wait_for("a controller is elected", lambda: self.on(1, "stepdown broker 1", check=False).returncode == 0, 120)
        self.as_admin(application.PREPARE)

    def hosts_with(self, script):
        return [i for i in self.machines if self.on(i, script, check=False).returncode == 0]

    def fail_at_the_first_host(self):
        self.offer(debs.built())
        servers, brokers = self.pids("zookeeper"), self.pids("stepdown-broker")
        self.assertIn("num.partitions", self.play(stepdown_settings={"num.partition": 2}, fails=True))
        self.assertLessEqual({machine for machine, _ in servers - self.pids("zookeeper")}, {1})
        self.assertEqual(self.pids("stepdown-broker"), brokers)
        self.assertEqual(self.hosts_with("dpkg-query --show stepdown-broker | grep '~1'"), [2, 3])
        self.play(stepdown_zookeeper_settings={"syncLimit": "10s"}, stepdown_deadline_seconds=15, fails=True)
        self.assertEqual(self.hosts_with("grep =10s /etc/zookeeper/conf/zoo.cfg"), [1])

    def upgrade(self):
        brokers = self.pids("stepdown-broker")
        self.play(options="--limit b1")
        self.assertEqual(len(brokers - self.pids("stepdown-broker")), 1)
        self.play()
        self.assertEqual(brokers & self.pids("stepdown-broker"), set())
        self.assert_healthy()
        self.assert_stops_were_protected()

    def replace_the_ca(self, *steps):
        for step in steps:
            self.assert_restarts([3, 0], commands("Replace the playbook's CA")[step - 1] + PLAYBOOK_ONLY)
            self.as_admin("stepdown users list")

    def downgrade(self):
        """With a new admin token, which all hosts need before the first stop."""
        self.offer(self.earlier)
        self.variables |= {"stepdown_sidecar_settings": {"deadline.policy": "block", "shutdown.detect": False},
                           "stepdown_settings": {"zookeeper.session.timeout.ms": 6000}}
        self.assert_restarts([0, 3], prefix="rm credentials/cluster/token; ")
        self.assertEqual(self.hosts_with("dpkg-query --show stepdown-broker | grep '~1'"), [1, 2, 3])

    def renew_too_late(self):
        old = shutil.copytree(self.dir / "credentials", self.dir / "old", ignore=shutil.ignore_patterns("hosts"))
        run("faketime", "-f", "-400d", self.dir / "control/usr/bin/stepdown", "credentials", "--dir", old,
            "--hosts", "b1,b2,b3")
        self.assertIn("has expired", self.assert_restarts([0, 0], PLAYBOOK_ONLY,
                                                          options=f"-e stepdown_credentials={old}", fails=True))
        for i in self.machines:
            key, certificate = ((old / f"hosts/b{i}/tls.{kind}").read_text() for kind in ("key", "crt"))
            for path, text in {"zookeeper/server.pem": key + certificate, "stunnel/broker.pem": key + certificate,
                               "stepdown/tls.crt": certificate, "stepdown/tls.key": key}.items():
                (self.cluster.root(i) / "etc" / path).write_text(text)
            self.on(i, "systemctl restart zookeeper stunnel@zookeeper; systemctl reload stepdown-broker")
        self.assert_restarts([3, 0])
        c.wait_for("it accepts writes",
                   lambda: self.as_admin("echo x | stepdown produce orders", check=False).returncode == 0, 120)

    def lose_most_of_zookeeper(self):
        for i in (2, 3):
            self.on(i, "systemctl stop zookeeper; rm -r /var/lib/zookeeper/version-2")
        self.assertIn("not in the quorum", self.play(stepdown_deadline_seconds=5, fails=True))
        self.assertEqual(self.hosts_with("systemctl is-active zookeeper"), [1])
        for i in (2, 3):
            run("cp", "-a", self.cluster.root(1) / "var/lib/zookeeper/version-2",
                self.cluster.root(i) / "var/lib/zookeeper")
        self.play()
        self.as_admin("stepdown topics list orders")

    def reject_other_credentials(self):
        shutil.rmtree(self.dir / "credentials")
        self.assertIn("previous inventory and credentials", self.assert_restarts([0, 0], fails=True))

    def test_it_upgrades_and_survives_mistakes(self):
        self.install_the_last_release()
        with self.writing():
            for event in (self.fail_at_the_first_host, self.upgrade):
                with self.step(event.__name__):
                    event()
            with self.step("trust both CAs"):
                self.replace_the_ca(1)
        with self.writing():  # the application now trusts both CAs
            with self.step("remove the old CA"):
                self.replace_the_ca(2, 3)
            with self.step("downgrade"):
                self.downgrade()
        for event in (self.renew_too_late, self.lose_most_of_zookeeper, self.reject_other_credentials):
            with self.step(event.__name__):
                event()


if __name__ == "__main__":
    unittest.main()
