"""The package and `stepdown protect` are the only steps on hosts that run Apache Kafka under real systemd."""

import json
import shutil
import tempfile
import unittest
from pathlib import Path

import cluster as c
import debs
from host_cluster import run
from kafka_hosts import JAVA, KafkaHosts
from kafka_load import KafkaLoad
from secure_cluster import write_properties
from stock_kafka import CLUSTER_ID, IsrWatch, in_parallel

TIER = "monthly"
PASSWORD = "jks-s3cret"
KAFKA = " ".join(JAVA) + " kafka.Kafka"
START = f'#!/bin/sh\nset -f\nexec {KAFKA} "$@"\n'
SIMPLE = """[Service]
User=kafka
ExecStart=/opt/bin/kafka-server-start.sh /etc/kafka/server.properties
ExecStop=/opt/bin/kafka-server-stop.sh
TimeoutStopSec=30min
"""
FORKING = """[Service]
Type=forking
User=kafka
WorkingDirectory=/etc/kafka
ExecStart=/bin/sh -c '/opt/bin/kafka-server-start.sh server.properties &'
ExecStop=/usr/bin/touch \\
    /var/lib/kafka/%N-was-stopped
"""
INIT_SCRIPT = """#!/bin/sh
### BEGIN INIT INFO
# Provides: kafka
# Default-Start: 2 3 4 5
# Default-Stop: 0 1 6
### END INIT INFO
case $1 in
start) start-stop-daemon --start --background --chuid kafka --make-pidfile --pidfile /run/kafka.pid \\
        --startas /opt/bin/kafka-server-start.sh -- /etc/kafka/server.properties ;;
stop) start-stop-daemon --stop --retry TERM/300 --pidfile /run/kafka.pid --user kafka ;;
esac
"""
# As `su -` does, this moves Kafka out of its unit.
ONESHOT = """[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'systemd-run --scope --unit=escaped --uid=kafka --gid=kafka {command} & sleep 1'
ExecStop=/bin/sh -c 'kill $$(pgrep -u kafka -f server[.]properties); \\
    while pgrep -u kafka -f server[.]properties; do sleep 0.2; done'
"""


def write_script(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


class PackageHosts(KafkaHosts):
    """Stepdown is not installed; its package lies in /root."""

    def add_packages(self, image):
        (image / "root").mkdir(parents=True)
        shutil.copy(next(deb for deb in debs.built() if deb.name.startswith("stepdown_")), image / "root")

    def add_programs(self, image):
        self.add_packages(image)
        write_script(image / "opt/bin/kafka-server-start.sh", START)
        write_script(image / "opt/bin/kafka-server-stop.sh", "#!/bin/sh\nkill $(pgrep -f kafka[.]Kafka)\n")

    def install_package(self, i):
        (self.root(i) / "var/lib/man-db/auto-update").unlink(missing_ok=True)
        self.exec(i, "sh", "-c", "apt-get install -y /root/stepdown_*.deb")


class TlsHosts(PackageHosts):
    """The brokers require client certificates of each other. The test's own clients use a plaintext listener."""

    def add_programs(self, image):
        super().add_programs(image)
        stores = image / "etc/kafka-tls"
        stores.mkdir(parents=True)
        names = ",".join(f"ip:{self.address(i)}" for i in self.ids)
        for store, *arguments in (("key", "-genkeypair", "-keyalg", "RSA", "-dname", "CN=k", "-ext", f"san={names}"),
                                  ("key", "-exportcert", "-file", self.dir / "ca.der"),
                                  ("trust", "-importcert", "-noprompt", "-file", self.dir / "ca.der")):
            run("keytool", *arguments, "-alias", "kafka", "-storetype", "JKS", "-keystore", stores / f"{store}.jks",
                "-storepass", PASSWORD, "-keypass", PASSWORD)

    def settings(self, i):
        plain = super().settings(i)
        return plain | {
            "listeners": plain["listeners"] + ",INTERNAL://:9094", "inter.broker.listener.name": "INTERNAL",
            "advertised.listeners": plain["advertised.listeners"] + f",INTERNAL://{self.address(i)}:9094",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,INTERNAL:SSL",
            "ssl.client.auth": "required", "ssl.truststore.location": "/etc/kafka-tls/trust.jks",
            "ssl.truststore.password": PASSWORD, "listener.name.internal.ssl.keystore.password": PASSWORD,
            "listener.name.internal.ssl.keystore.location": "/etc/kafka-tls/key.jks"}

    def write_unit(self, i):
        if i == 3:
            write_script(self.root(i) / "etc/init.d/kafka", INIT_SCRIPT)
        else:
            (self.root(i) / "etc/systemd/system/kafka.service").write_text(SIMPLE if i == 1 else FORKING)


class OneHost(PackageHosts):
    """A controller and a broker as two units. The broker's credentials are in a JAAS file."""

    def __init__(self, directory, build):
        super().__init__(directory, build)
        self.ids = [1]

    def install_kafka(self, i):
        root, own = self.root(i), self.address(i)
        common = {"controller.quorum.voters": f"9@{own}:9093", "controller.listener.names": "CONTROLLER",
                  "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,PEERS:SASL_PLAINTEXT"}
        nodes = {"controller": {"node.id": 9, "process.roles": "controller", "listeners": f"CONTROLLER://{own}:9093"},
                 "server": {"node.id": 1, "process.roles": "broker", "inter.broker.listener.name": "PEERS",
                            "listeners": f"PLAINTEXT://{own}:9092,PEERS://{own}:9094",
                            "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN"}}
        (root / "etc/kafka").mkdir()
        (root / "etc/kafka/jaas.conf").write_text(
            "KafkaServer {\n  org.apache.kafka.common.security.plain.PlainLoginModule required\n"
            '  username="broker" password="pw" user_broker="pw";\n};\n')
        self.exec(i, "sh", "-ec", "id kafka || useradd --system kafka; install -d -o kafka /var/lib/kafka")
        for name, settings in nodes.items():
            write_properties(root / f"etc/kafka/{name}.properties",
                             common | settings | {"log.dirs": f"/var/lib/kafka/{name}"})
            self.exec(i, "setpriv", "--reuid=kafka", "--regid=kafka", "--clear-groups", *JAVA,
                      "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", f"/etc/kafka/{name}.properties")
        command = KAFKA.replace("java ", "java -Djava.security.auth.login.config=/etc/kafka/jaas.conf ", 1)
        command = command.replace("*", '"*"')
        units = root / "etc/systemd/system"
        (units / "kafka.service").write_text(ONESHOT.format(command=f"{command} /etc/kafka/server.properties"))
        (units / "kraft.service").write_text(SIMPLE.replace("server.properties", "controller.properties"))
        self.exec(i, "sh", "-ec", "systemctl daemon-reload; systemctl start kraft kafka")


class ProtectCase(unittest.TestCase):
    hosts_class = TlsHosts
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        directory = Path(tempfile.mkdtemp(prefix="stepdown-protect-"))
        cls.cluster = cls.hosts_class(directory, c.find_build())
        cls.addClassCleanup(shutil.rmtree, directory, ignore_errors=True)
        cls.addClassCleanup(cls.cluster.down)
        cls.cluster.up()
        in_parallel(cls.cluster.install_package, cls.cluster.ids)

    def sh(self, i, script):
        return self.cluster.exec(i, "sh", "-ec", script).stdout.strip()

    def stepdown(self, i, *args, status=0):
        r = self.cluster.exec(i, "stepdown", *args, "--json", check=False)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        return json.loads(r.stdout)

    def failures(self, i, *args):
        findings = self.stepdown(i, "doctor", *args, status=80)["findings"]
        failed = [f for f in findings if f["result"] == "failed"]
        self.assertTrue(all(f["fix"] for f in failed), failed)
        return {f["name"] for f in failed}

    def processes(self):
        return [self.sh(i, "pgrep -x java") for i in self.cluster.ids]

    def files(self, i):
        return self.sh(i, "find /etc/stepdown /etc/systemd/system -type f -exec md5sum {} + 2>/dev/null | sort")


class ThreeKindsOfUnit(ProtectCase):
    def setUp(self):
        for i in self.cluster.ids:
            self.stepdown(i, "protect", "kafka", "--remove")

    def test_concurrent_restarts_take_turns(self):
        cl, before = self.cluster, self.processes()
        cl.create_topic("orders", 6)
        for i in cl.ids:
            self.assertEqual(self.failures(i), {"hook"})
            print(output := cl.add_sidecar(i))
            self.assertNotIn(PASSWORD, output + self.sh(i, "cat /etc/stepdown/*"))
        self.assertEqual(self.processes(), before, "Kafka was restarted")
        self.assertEqual(self.sh(1, "systemctl show -P TimeoutStopUSec kafka"), "30min")

        with KafkaLoad(cl, "orders", rate=200) as load, IsrWatch(cl.nodes) as watch:
            in_parallel(cl.restart, cl.ids)
            cl.wait_in_sync()
            totals = load.finish()
        self.assertEqual((totals["lost"], totals["failed"], watch.smallest), (0, 0, 2), totals)
        self.assertEqual([(cl.result(i)["verdict"], cl.result(i)["service_result"]) for i in cl.ids],
                         [("cleared", "exit-code"), ("cleared", "exit-code"), ("cleared", "success")])
        self.assertFalse(set(before) & set(self.processes()))
        self.assertTrue((cl.root(2) / "var/lib/kafka/kafka-was-stopped").exists(), "its own ExecStop= did not run")
        for i in cl.ids:
            print(self.sh(i, "stepdown doctor"))

    def test_a_roll_logs_in_as_kafkas_user_and_runs_its_commands_as_root(self):
        self.stepdown(1, "protect")
        self.sh(1, """cd /root; umask 077; echo 1 here >hosts; echo $$ >pid
            MARK=kept exec stepdown roll --brokers 1 --hosts hosts --state state --host-command 'sh -c' \\
                --between 'echo $(id -un) $MARK $(ps -o user= -p $(cat pid)) >seen'""")
        self.assertEqual(self.sh(1, "cat /root/seen"), "root kept kafka")
        self.cluster.wait_in_sync()

    def test_removing_the_package_leaves_a_unit_that_stops_as_before(self):
        self.stepdown(2, "protect", "--set", "drain.deadline=20min")
        self.sh(2, "apt-get remove -y stepdown")
        self.assertNotIn("stepdown", self.sh(2, "systemctl show -p ExecStop -p Wants kafka"))
        self.cluster.install_package(2)
        self.assertTrue(self.stepdown(2, "protect")["doctor"]["protected"])
        self.assertIn("20min", self.sh(2, "cat /etc/stepdown/sidecar.yaml"))

    def test_too_few_replicas_fail_protect_as_they_fail_the_doctor(self):
        topics = ("--bootstrap", self.cluster.bootstrap)
        self.cluster.stepdown("topics", "create", "tight", "--partitions", 1, "--replication-factor", 3,
                              "--config", "min.insync.replicas=3", *topics)
        self.addCleanup(self.cluster.stepdown, "topics", "delete", "tight", *topics)
        self.assertTrue(self.stepdown(1, "protect", status=80)["changed"])
        self.assertEqual(self.failures(1), {"layout"})

    def test_it_can_be_previewed_repeated_and_removed(self):
        for i in self.cluster.ids:
            untouched = self.files(i)
            preview = self.stepdown(i, "protect", "--dry-run")
            self.assertEqual((preview["changed"], self.files(i)), (True, untouched))
            first = self.stepdown(i, "protect")
            self.assertEqual((first["changed"], first["files"], first["doctor"]["broker"]), (True, preview["files"], i))
            sidecar = self.sh(i, "systemctl show -P MainPID stepdown-sidecar")
            self.assertFalse(self.stepdown(i, "protect")["changed"])
            self.assertEqual(self.sh(i, "systemctl show -P MainPID stepdown-sidecar"), sidecar)
            self.assertEqual([self.stepdown(i, "protect", "--remove")["changed"] for _ in range(2)], [True, False])
            self.assertEqual(self.files(i), untouched)
            self.assertEqual(self.sh(i, "systemctl show -P MainPID stepdown-sidecar"), "0")

    def test_a_manual_installation_keeps_its_settings(self):
        own = "broker.kind: kafka\nbootstrap.servers: localhost:9092\ndrain.deadline: 20min\n"
        config = self.cluster.root(3) / "etc/stepdown/sidecar.yaml"
        config.parent.mkdir(exist_ok=True)
        config.write_text(own)
        self.addCleanup(config.unlink)
        self.sh(3, "install -Dm644 /usr/share/stepdown/dropins/kafka.conf "
                   "/etc/systemd/system/kafka.service.d/stepdown.conf; systemctl daemon-reload")
        self.assertIn("sidecar", self.failures(3))
        self.assertTrue(self.stepdown(3, "protect")["doctor"]["protected"])
        self.assertTrue(config.read_text().startswith(own))
        self.stepdown(3, "protect", "--remove")
        self.assertEqual(config.read_text(), own)

    def test_unreadable_credentials_leave_the_stop_to_the_sidecar(self):
        self.stepdown(2, "protect")
        self.sh(2, "chgrp root /etc/stepdown/kafka.client.properties; systemctl restart kafka")
        self.assertEqual(self.cluster.result(2)["verdict"], "cleared")
        self.cluster.wait_in_sync()

    def test_settings_that_cannot_connect_change_nothing(self):
        untouched = self.files(1)
        self.sh(1, "echo security.protocol=SSL >/etc/bare.properties")
        error = self.stepdown(1, "protect", "--command-config", "/etc/bare.properties", status=69)
        self.assertIn("certificate", error["message"])
        self.assertEqual(self.files(1), untouched)

    def test_the_doctor_finds_each_break_and_the_sidecar_exports_it(self):
        drop_in, reload = "/etc/systemd/system/kafka.service.d", "systemctl daemon-reload"
        self.stepdown(1, "protect", "--set", "http.listener=127.0.0.1:9645")
        for check, damage in (
                ("sidecar", "systemctl stop stepdown-sidecar"),
                ("configuration", "chmod 600 /etc/stepdown/sidecar.yaml"),
                ("credentials", "chgrp root /etc/stepdown/kafka.client.properties"),
                ("identity", "sed -i 's/^broker.id: 1/broker.id: 2/' /etc/stepdown/sidecar.yaml;"
                             "systemctl restart stepdown-sidecar"),
                ("timeouts", f"echo TimeoutStopSec=5min >>{drop_in}/stepdown.conf; {reload}"),
                ("timeouts", "sed -i '/^broker.id/a unsafe.policy: force' /etc/stepdown/sidecar.yaml"),
                ("hook", f"rm {drop_in}/stepdown.conf; {reload}")):
            with self.subTest(check):
                self.sh(1, damage)
                # The drop-in also has the NotifyAccess= that deadline.policy: block needs.
                self.assertEqual(self.failures(1), {"hook", "timeouts"} if check == "hook" else {check})
                if check == "hook":
                    metrics = self.sh(1, "curl -s http://127.0.0.1:9645/metrics").splitlines()
                    self.assertIn("stepdown_protected 0", metrics)
                    self.assertIn('stepdown_protection_check{check="hook",result="failed"} 1', metrics)
                self.assertTrue(self.stepdown(1, "protect")["changed"])
        self.assertTrue(json.loads(self.sh(1, "curl -sf http://127.0.0.1:9645/protection"))["protected"])


class BrokerAndController(ProtectCase):
    hosts_class = OneHost

    def test_each_unit_gets_its_own_sidecar(self):
        first = self.stepdown(1, "protect", "kafka", status=80)
        self.assertEqual(self.failures(1, "kafka"), {"reboot"})
        self.assertIn("other_units", [f["name"] for f in first["doctor"]["findings"]])
        self.assertEqual(self.failures(1, "kraft"), {"hook"})
        self.assertIn("kafka-server-stop.sh", str(self.stepdown(1, "protect", "kraft", status=80)["doctor"]))
        self.sh(1, "sed -i /^ExecStop=/d /etc/systemd/system/kraft.service")
        second = self.stepdown(1, "protect", "kraft")
        self.assertEqual([(r["sidecar"], r["doctor"]["broker"]) for r in (first, second)],
                         [("stepdown-sidecar.service", 1), ("stepdown-sidecar@kraft.service", 9)])
        self.assertEqual([self.stepdown(1, "protect", unit, status=status)["changed"]
                          for unit, status in (("kafka", 80), ("kraft", 0))], [False, False])
        target = "stepdown-outlast@kraft.target"
        self.assertIn(target, self.sh(1, "systemctl show -P After kafka").split())
        self.assertIn("kraft.service", self.sh(1, f"systemctl show -P After {target}").split())

        self.sh(1, "systemctl stop kafka")
        record = self.cluster.result(1)
        self.assertEqual((record["verdict"], record["broker"]), ("cleared", 1), record)
        # A process that has exited keeps its name until it is reaped, but not its command line.
        self.assertEqual(self.sh(1, "pgrep -u kafka -f 'kafka[.]Kafka'"),
                         self.sh(1, "systemctl show -P MainPID kraft"), "exactly the controller keeps running")


if __name__ == "__main__":
    unittest.main()
