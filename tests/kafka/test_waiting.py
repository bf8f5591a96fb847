"""Queued and blocked stops of Apache Kafka under real systemd, on hosts that `stepdown protect` has set up."""

import waiting_cases as cases
from kafka_hosts import KafkaHosts
from kafka_load import KafkaLoad
from rigs.waiting_hosts import WaitingHosts
from stock_kafka import in_parallel

TIER = "monthly"


class Kafka(WaitingHosts):
    hosts_class, load_class = KafkaHosts, KafkaLoad
    unit, clean_verdict, start_s, hung_s = "kafka", "cleared", 60, 90
    record_file = "var/lib/stepdown/kafka/last-stop.json"
    broker_config, bad_line = "etc/kafka/server.properties", "num.network.threads=many\n"

    @staticmethod
    def set_up_hosts(cluster):
        in_parallel(cluster.add_sidecar, cluster.ids)

    def overview(self):
        return self.cluster.query("cluster")

    def lose_controller(self):
        for i in (2, 3):
            self.signal(i, "KILL")
        self.wait("no controller is active", lambda: not self.overview().get("controller_available"))


class Queue(cases.Queue, Kafka):
    pass


class BadConfiguration(cases.BadConfiguration, Kafka):
    pass


class WaysOut(cases.WaysOut, Kafka):
    pass


class WaysOutOfAnOutage(cases.WaysOutOfAnOutage, Kafka):
    pass


class Operator(cases.Operator, Kafka):
    def test_a_port_that_has_changed_in_both_files_does_not_pass_for_a_dead_broker(self):
        self.lose_broker(3)
        for name in (self.broker_config, "etc/stepdown/sidecar.yaml"):
            path = self.cluster.root(1) / name
            self.addCleanup(path.write_text, path.read_text())
            path.write_text(path.read_text().replace(":9092", ":9095"))
        self.sh(1, f"systemctl restart {cases.SIDECAR}")
        self.blocked_restart(1)
        self.assert_keep_waiting([1], 2 * cases.BUDGET_S + 5)
        self.sh(1, f"sed -i s/:9095/:9092/g /{self.broker_config} /etc/stepdown/sidecar.yaml")
        self.systemctl(3, "start")
        self.assert_protected(1)


class SickBroker(cases.SickBroker, Kafka):
    def test_a_host_without_a_network_restarts_its_broker(self):
        self.addCleanup(self.cluster.hosts, "net", "ip", "link", "set", "p3", "up")
        self.cluster.hosts("net", "ip", "link", "set", "p3", "down")
        self.systemctl(3, "restart")
        self.assertEqual(self.wait_record(3, 240)["wait_exit"], "isolated")


class WholeCluster(cases.WholeCluster, Kafka):
    pass


class Reboot(cases.Reboot, Kafka):
    pass


class Policy(Kafka):
    def protect(self, *options):
        """Returns every value that the file then has for the key."""
        self.cluster.exec(1, "stepdown", "protect", "--no-verify", *options)
        lines = self.sidecar_config(1).read_text().splitlines()
        return [line.split()[1] for line in lines if line.startswith("deadline.policy:")]

    def test_protect_relies_on_the_defaults_which_hold_no_elections(self):
        self.assertNotRegex(self.sidecar_config(1).read_text(), "deadline.policy|shutdown.detect|leaders.wait")
        findings = self.doctor(1)
        self.assertEqual({"deadline_policy", "shutdown_detection"} & set(findings), set())
        self.assertIn("holds none", findings["elections"]["message"])

    def test_protect_repairs_a_host_whose_stop_waits(self):
        self.sh(1, "sed -Ei '/^bootstrap.servers:/s/:[0-9]{4}/:1/g' /etc/stepdown/sidecar.yaml; "
                   "systemctl restart stepdown-sidecar")
        self.blocked_restart(1)
        self.sh(1, "stepdown protect", check=False)  # the broker may be gone before the verification
        self.assert_protected(1)

    def test_the_documented_command_changes_the_policy_for_good(self):
        options = cases.from_page(r"`stepdown protect (--set [^`]*)`").split()
        self.assertEqual([self.protect(*options), self.protect()], [["proceed"], ["proceed"]])

    def test_a_second_line_for_the_policy_overrides_and_then_replaces_that_of_the_last_release(self):
        config = self.sidecar_config(1)
        installed = config.read_text().replace("broker.kind: kafka\n", "broker.kind: kafka\ndeadline.policy: block\n")
        config.write_text(installed + "deadline.policy: proceed\n")
        self.cluster.exec(1, "stepdown-sidecar", "--check-config")
        self.assertEqual(self.protect(), ["proceed"])
