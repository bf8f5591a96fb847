"""Stops beside an Apache Kafka that only a restart cures."""

import functools
import json
import shutil
import signal
import subprocess

import cluster as c
import kafka_wire
from certificates import Authority
from kafka_link import Link
from secure_cluster import write_properties
from stock_kafka import SLOT_TOPIC, StockKafka, StockKafkaCase, metadata, result_of

TIER = "monthly"
BUDGET_S = 8
SETTINGS = {"broker.silent.budget": f"{BUDGET_S}s", "endpoints.refresh": "2s"}


class SickKafka(StockKafka):
    """Each broker has two log directories, and a TLS listener whose certificate has expired."""

    layout = dict.fromkeys((1, 2, 3, 4), "broker") | {11: "controller"}

    @functools.cached_property
    def ca(self):
        return Authority(self.dir)

    def issue(self, days, ca=None):
        self.store.write_text("".join(path.read_text() for path in (ca or self.ca).issue("broker", days=days)))

    def launch(self):
        self.store = self.dir / "keystore.pem"
        self.issue(-1)
        super().launch()

    def kafka_settings(self, node):
        if not node.is_broker:
            return {}
        return {"log.dirs": f"{node.dir}/a,{node.dir}/b", "metadata.log.dir": f"{node.dir}/data",
                "listeners": f"CLIENT://{node.address},TLS://127.0.0.1:{node.settings['other']},"
                             f"PEERS://127.0.0.1:{node.settings['gate']}",
                "listener.security.protocol.map": "CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT,PEERS:PLAINTEXT,TLS:SSL",
                "inter.broker.listener.name": "PEERS", "replica.lag.time.max.ms": 10000,
                "ssl.keystore.type": "PEM", "ssl.keystore.location": self.store,
                "ssl.truststore.type": "PEM", "ssl.truststore.location": self.ca.cert}


class Exits(StockKafkaCase):
    cluster_class = SickKafka

    @classmethod
    def populate(cls):
        """Broker 4 has no partition."""
        cls.cluster.client("topics", "create", "orders", "--replica-assignment-list", "1:2:3,1:2:3,1:2:3,1:2:3",
                           "--config", "min.insync.replicas=2", "--bootstrap", cls.cluster.bootstrap)
        c.wait_for("the topic exists", lambda: ("orders", 3) in metadata(cls.cluster[1]))

    def sidecar_settings(self, _node):
        return SETTINGS

    def begin_stop(self, node, **options):
        stop = self.cluster[node].begin_stop(**options)
        self.addCleanup(stop.wait)
        self.addCleanup(stop.kill)
        return stop

    def assert_exit(self, stop, cause):
        record = result_of(stop)
        self.assertEqual((record["verdict"], record["ruling_cause"], record["wait_exit"]), ("cleared", cause, cause),
                         record)
        self.assertTrue(record["unprotected"], record)

    def assert_keeps_waiting(self, stop):
        with self.assertRaises(subprocess.TimeoutExpired):
            stop.wait(3 * BUDGET_S)

    def wait_status(self, node, member, text):
        c.wait_for(f"{member} has '{text}'", lambda: text in (self.cluster[node].status().get(member) or ""), 120, 0.5)

    def isr(self, partition=0, topic="orders"):
        return sorted(metadata(self.cluster[1])[topic, partition]["isr"])

    def configure(self, *args):
        self.succeed(self.cluster.ask("configs", "alter", *args))

    def move_slot(self, replicas):
        plan = self.cluster.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": SLOT_TOPIC, "partition": 0, "replicas": replicas}]}))
        self.succeed(self.cluster.ask("reassign", "--reassignment-json-file", plan, "--execute"))
        c.wait_for("the slot has moved", lambda: self.isr(topic=SLOT_TOPIC) == sorted(replicas))

    def strand_leader(self):
        """Broker 1 serves clients and follows other leaders, but advertises a closed port to its followers."""
        node = self.cluster[1]
        self.move_slot([4, 2, 3])
        self.addCleanup(node.config.write_text, node.config.read_text())
        self.addCleanup(node.stop)
        node.stop()
        node.config.write_text(node.config.read_text() + f"advertised.listeners=CLIENT://{node.address},"
                               f"PEERS://127.0.0.1:{c.free_port()}\n")
        node.start()
        c.wait_for("broker 1 is in sync", lambda: all(self.isr(i) == [1, 2, 3] for i in range(4)))
        self.cluster.rebalance()

        def is_alone():
            with Link(node) as link:
                link.produce("orders", kafka_wire.batch([b"x"]), acks=1)
            return self.isr() == [1]

        c.wait_for("the leader is alone", is_alone, interval=1)

    def test_a_leader_that_serves_no_follower_waits_for_force(self):
        self.strand_leader()
        stop = self.begin_stop(1)
        self.wait_status(1, "message", "no longer serves them, use stepdown drain --force")
        self.assert_keeps_waiting(stop)
        self.cluster[1].stepdown("drain", "--force", "--reason", "the records may be lost")
        self.assertTrue(result_of(stop)["unprotected"])
        self.cluster[1].stop()
        c.wait_for("writes work again", lambda: len(metadata(self.cluster[2])["orders", 0]["isr"]) == 2)
        self.cluster[1].start()

    def test_a_broker_whose_peers_only_time_out_is_not_isolated(self):
        for node in self.cluster.brokers[1:]:
            node.signal(signal.SIGSTOP)
        stop = self.begin_stop(1)
        self.wait_status(1, "message", "nor another broker responds, but only Stepdown's own requests show that")
        self.assert_keeps_waiting(stop)

    def fail_directory(self, node, partition):
        [failed] = [node.dir / name for name in "ab" if (node.dir / name / f"orders-{partition}").exists()]
        node.stop()
        failed.rename(node.dir / "moved")
        failed.touch()
        self.addCleanup(shutil.move, node.dir / "moved", failed)
        self.addCleanup(failed.unlink)
        self.addCleanup(node.stop)
        node.start()

    def test_one_of_two_brokers_with_failed_disks_goes_first_if_that_ends_an_outage(self):
        self.succeed(self.cluster.ask("topics", "create", "pair", "--replica-assignment-list", "4:1,4:1,4:1,4:1",
                                      "--config", "min.insync.replicas=1"))
        self.addCleanup(self.cluster.ask, "topics", "delete", "pair")
        self.move_slot([4, 3])
        self.addCleanup(self.move_slot, [4, 3, 1])
        self.addCleanup(lambda: [self.cluster[i].start() for i in (1, 2)])
        self.fail_directory(self.cluster[1], 0)
        kept = c.wait_for("broker 1 has lost some", lambda: [i for i in range(4) if 1 in self.isr(i)])
        self.fail_directory(self.cluster[2], kept[0])
        c.wait_for("each lacks the other", lambda: {(1, 3), (2, 3)} <= {tuple(self.isr(i)) for i in range(4)})
        stops = [self.begin_stop(i) for i in (1, 2)]
        self.wait_status(1, "message", "this restart would end no outage")
        self.assert_keeps_waiting(stops[0])
        self.configure("pair", "--add-config", "min.insync.replicas=2")
        self.assert_exit(stops[0], "cycle")
        self.assert_keeps_waiting(stops[1])

    def use_tls(self, authority):
        path = write_properties(self.cluster.dir / "tls.properties",
                                {"security.protocol": "SSL", "ssl.truststore.type": "PEM",
                                 "ssl.truststore.location": authority.cert})
        self.cluster.use_sidecars(lambda node: SETTINGS | {"client.properties": str(path),
                                                           "bootstrap.servers": f"127.0.0.1:{node.settings['other']}"})

    def test_only_a_renewed_inter_broker_certificate_lets_a_restart_through(self):
        self.use_tls(self.cluster.ca)
        restart, stop = self.begin_stop(1), self.begin_stop(2, restart=False)
        self.assert_keeps_waiting(restart)
        # Kafka would not start with such a listener, so only the files say that it is the inter-broker one.
        for path in (self.cluster[1].config, self.cluster[2].config):
            self.addCleanup(path.write_text, path.read_text())
            path.write_text(path.read_text().replace("listener.name=PEERS", "listener.name=TLS"))
        self.wait_status(1, "closed_exit", "renew that first")
        self.assert_keeps_waiting(restart)
        self.addCleanup(self.cluster.issue, -1)
        self.cluster.issue(2, Authority(self.cluster.dir, "other"))
        self.assert_keeps_waiting(restart)
        self.cluster.issue(2)
        record = result_of(restart)
        self.assertIn("certificate has expired", record["unprotected"])
        self.assertEqual((record["wait_exit"], record["gap"]), ("expired", "unchecked"))
        self.assert_keeps_waiting(stop)

    def test_a_restart_declines_if_the_configured_id_is_not_the_local_brokers(self):
        for wrong in (2, 9):
            self.cluster.use_sidecars(lambda node, wrong=wrong: {"broker.id": wrong} if node.id == 1 else {})
            r = self.cluster[1].stepdown("drain", "--wait", "--restart", "--before-stop", "--json", "--deadline", "60s")
            self.assertEqual((r.returncode, json.loads(r.stdout)["why"]), (75, "wrong_host"), r)

    def test_safe_stops_take_turns_without_the_slot(self):
        self.cluster.add_topic("compacted", 1, cleanup_policy="compact")
        self.addCleanup(self.cluster.client, "topics", "delete", "compacted", "--bootstrap", self.cluster.bootstrap)
        self.addCleanup(self.cluster.use_sidecars)
        self.cluster.use_sidecars(SETTINGS | {"drain.slot.topic": "compacted"})
        stops = {i: self.begin_stop(i) for i in (1, 2, 3)}
        [first] = c.wait_for("a stop has its turn", lambda: [i for i, s in stops.items() if s.poll() is not None], 240)
        self.assert_exit(stops.pop(first), "slotless_turn")
        self.cluster[first].stop()
        for stop in stops.values():
            self.assert_keeps_waiting(stop)

    def test_the_slot_leaves_a_retired_broker(self):
        self.move_slot([4, 1, 2])
        self.cluster[4].stop()
        c.wait_for("another broker has the replica", lambda: self.isr(topic=SLOT_TOPIC) == [1, 2, 3], 120)

    def test_the_settings_of_the_slot_are_repaired(self):
        for node in self.cluster.brokers:
            node.kill_sidecar()  # or one might repair them before the check
        self.configure(SLOT_TOPIC, "--add-config", "cleanup.policy=compact")
        c.wait_for("the check fails", lambda: self.cluster.ask("check", 1).returncode == 80)
        self.cluster.use_sidecars(SETTINGS)
        record = result_of(self.begin_stop(1))
        self.assertEqual((record["verdict"], record["unprotected"]), ("cleared", None), record)
