"""Apache Kafka clusters in which a stop could be called safe wrongly, wait in vain, or harm the brokers."""

import json
import os
import re
import shutil
import subprocess
import urllib.request

import cluster as c
import kafka_wire
import wrong_clock
from kafka_link import Link
from secure_cluster import write_properties
from stock_kafka import SLOT_TOPIC, Node, StockKafka, StockKafkaCase, metadata, result_of

TIER = "release"
PROCEED = {"deadline.policy": "proceed"}  # for the verdict of a stop that gives up


def doctor(node):
    """{name: check} of `stepdown doctor`."""
    return {check["name"]: check for check in json.loads(node.stepdown("doctor", "--json").stdout)["findings"]}


def metric(node, name):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{node.host}:{node.settings['http']}/metrics") as response:
        return float(re.search(rf"^{name} (\S+)$", response.read().decode(), re.MULTILINE)[1])


class Verdicts(StockKafkaCase):
    class cluster_class(StockKafka):
        """Broker 1 has a laxer default than its peers, and broker 3 has two log directories."""

        version = "3.9"  # later versions replace the brokers' defaults with one for the cluster
        layout = dict.fromkeys((1, 2, 3), "broker") | {11: "controller"}

        def kafka_settings(self, node):
            return {1: {"min.insync.replicas": 1},
                    3: {"log.dirs": f"{node.dir}/data,{node.dir}/second"}}.get(node.id, {})

    def remove_topic_afterwards(self, name):
        self.addCleanup(self.cluster.client, "topics", "delete", name, "--bootstrap", self.cluster.bootstrap)

    def test_the_default_of_the_next_leader_counts(self):
        lax, strict, down = (self.cluster[i] for i in (1, 2, 3))
        down.stop()
        r = c.wait_for("the check fails", lambda: (r := self.cluster.ask("check", lax.id)).returncode == 80 and r)
        self.assertRegex(r.stdout, r"\[orders,\d+\] .* min.insync.replicas 2")
        self.assertNotRegex(self.cluster.ask("check", strict.id).stdout, r"\[orders,\d+\] .* min.insync.replicas 2")
        stop = lax.begin_stop()
        c.wait_for("the broker is named",
                   lambda: "broker 3 is offline" in lax.wait_state("waiting_for_in_sync")["message"])
        down.start_unit()
        record = result_of(stop)
        self.assertEqual((record["verdict"], record["unprotected"]), ("cleared", None))

    def test_a_broker_that_keeps_a_deleted_topics_setting_blocks_no_stop(self):
        """Kafka restores the setting when it replays the topic's creation and deletion in one batch."""
        cl = self.cluster
        cl.add_topic("again", 1, **{"min.insync.replicas": 1})
        cl.client("topics", "delete", "again", "--bootstrap", cl.bootstrap)
        self.remove_topic_afterwards("again")
        cl.add_topic("again", 1)
        cl[3].restart_unit()
        cl.wait_idle()
        c.wait_for("the stop is safe", lambda: cl[2].stepdown("check", 2).returncode == 0, 30)
        cl[1].stop()
        self.addCleanup(cl[1].start_unit)
        r = c.wait_for("its own stop is not", lambda: (r := cl[3].stepdown("check", 3)).returncode == 80 and r)
        self.assertRegex(r.stdout, r"\[again,0\] .* min.insync.replicas 2")

    def test_a_slot_topic_with_default_settings_still_lets_a_stop_wait(self):
        node, down = self.cluster[1], self.cluster[3]
        self.remove_topic_afterwards("ops.slot")
        self.cluster.add_topic("ops.slot", 1)
        self.cluster.use_sidecars(PROCEED | {"drain.slot.topic": "ops.slot"})
        r = node.stepdown("check", 1)
        self.assertEqual((r.returncode, "set message.timestamp.type=LogAppendTime" in r.stdout), (80, True), r)
        self.assertEqual(doctor(node)["slot"]["result"], "failed")
        down.stop()
        stop = node.begin_stop()
        c.wait_for("the slot is named", lambda: "unusable" in node.wait_state("waiting_for_in_sync")["message"])
        down.start_unit()
        record = result_of(stop)
        self.assertEqual((record["verdict"], record["why"]), ("incomplete", "refused"), record)
        self.assertTrue(all(len(p["isr"]) == 3 for p in metadata(self.cluster[2]).values()))
        self.assertIn("LogAppendTime", record["unprotected"])
        self.assertIn("stop-unprotected", node.sidecar_log)
        self.assertEqual(metric(node, "stepdown_unprotected_stops_total"), 1)
        node.kill_sidecar()
        node.start_sidecar()
        c.wait_for("the next sidecar reports it", lambda: metric(node, "stepdown_unprotected_stop_time_seconds") > 0)

    def test_a_slot_topic_that_kafka_rejects_is_not_awaited(self):
        node = self.cluster[1]
        self.remove_topic_afterwards("a_b")
        self.cluster.add_topic("a_b", 1)
        self.cluster.use_sidecars(PROCEED | {"drain.slot.topic": "a.b"})
        r = node.stepdown("check", 1)
        self.assertEqual((r.returncode, "collides" in r.stdout), (80, True), r)
        self.assertIn("collides", doctor(node)["slot"]["message"])
        record = result_of(node.begin_stop())
        self.assertEqual((record["why"], "collides" in record["unprotected"]), ("refused", True), record)

    def test_a_slot_topic_can_have_another_name(self):
        self.remove_topic_afterwards("other-slot")
        self.cluster.use_sidecars({"drain.slot.topic": "other-slot"})
        self.assertEqual(result_of(self.cluster[1].begin_stop())["verdict"], "cleared")
        holders = json.loads(self.cluster[2].stepdown("cluster", "--json").stdout)["slot_holders"]
        self.assertEqual(([h["broker"] for h in holders], self.cluster.overview()["slot_holders"]), ([1], []))
        self.cluster.use_sidecars()

    def test_too_few_replicas_are_reported_and_refuse_fails_the_stop(self):
        self.remove_topic_afterwards("tight")
        self.cluster.add_topic("tight", 1, min_insync_replicas=3)
        self.cluster.use_sidecars(lambda node: PROCEED | {"unsafe.policy": "refuse"} if node.id == 2 else {})
        self.assertEqual(doctor(self.cluster[2])["layout"]["result"], "failed")
        for node, verdict in ((2, "incomplete"), (1, "cleared")):
            record = result_of(self.cluster[node].begin_stop())
            self.assertEqual((record["verdict"], "topic tight" in record["unprotected"]), (verdict, True), record)

    def test_a_request_that_a_killed_sidecar_left_behind_does_not_fail_the_doctor(self):
        node = self.cluster[2]
        count = node.dir / "sidecar" / f"unanswered-{node.address.replace(':', '-')}-disks-query"
        count.write_text("1")
        self.assertEqual(doctor(node)["rights"]["result"], "ok")
        self.assertFalse(count.exists() and count.read_text() == "1", "the doctor did not use this file")

    def test_the_controller_on_a_brokers_host_does_not_wait_for_its_return(self):
        broker, controller = self.cluster[1], self.cluster[11]
        self.assertEqual(result_of(broker.begin_stop())["verdict"], "cleared")
        broker.stop()
        record = result_of(controller.begin_stop("--deadline", "1min"))
        self.assertEqual((record["verdict"], "three controllers" in record["unprotected"]), ("cleared", True), record)
        self.assertCountEqual([h["broker"] for h in self.cluster.overview()["slot_holders"]], [1, 11])

    def test_a_clock_that_is_ahead_does_not_hide_the_holder(self):
        self.assertEqual(result_of(self.cluster[1].begin_stop())["verdict"], "cleared")
        offset = self.cluster.dir / "clock"
        wrong_clock.set_offset(offset, 1200)
        r = self.cluster.client("check", 2, "--bootstrap-server", self.cluster.bootstrap, "--json", "--timeout", "15s",
                                env=os.environ | wrong_clock.environment(offset))
        self.assertTrue(json.loads(r.stdout)["waits_for_slot"], r.stdout)

    def test_the_doctor_names_a_node_without_a_sidecar(self):
        self.remove_topic_afterwards("fresh-slot")
        for node in self.cluster.brokers:
            node.kill_sidecar()
            node.configure_sidecar({"drain.slot.topic": "fresh-slot", "endpoints.refresh": "1s"})
            if node.id != 3:
                node.start_sidecar()
        c.wait_for("only node 3 is missing", lambda: doctor(self.cluster[1])["sidecars"]["message"].endswith(": 3"))
        self.cluster[3].start_sidecar()
        c.wait_for("all have reported", lambda: doctor(self.cluster[1])["sidecars"]["result"] == "ok")
        checks = doctor(self.cluster[1])
        for name in ("credentials", "brokers", "controller", "rights", "slot", "layout", "controlled_shutdown"):
            self.assertEqual(checks[name]["result"], "ok", checks[name])
        self.cluster.use_sidecars()

    def test_an_offline_log_directory_is_named_and_does_not_keep_the_slot(self):
        node = self.cluster[3]
        second, moved = node.dir / "second", node.dir / "moved"
        self.assertEqual(result_of(node.begin_stop())["verdict"], "cleared")
        node.stop()
        second.rename(moved)
        second.touch()
        self.addCleanup(shutil.move, moved, second)
        self.addCleanup(second.unlink)
        self.addCleanup(node.stop)
        node.start_unit()
        c.wait_for("the slot is free", lambda: self.cluster.overview().get("slot_holders") == [], 120, 0.3)
        r = self.cluster.ask("broker", 3, "--json")
        report = json.loads(r.stdout)
        self.assertEqual((report["health"]["state"], report["catching_up"], report["caught_up"]),
                         ("log_directory_offline", [], False))
        self.assertIn("log_directory_offline", self.cluster.ask("broker", 3).stdout)
        self.assertIn("offline log directory", doctor(node)["node"]["message"])


class ZooKeeperOutage(StockKafkaCase):
    class cluster_class(StockKafka):
        version, layout = "3.9", dict.fromkeys((1, 2, 3))

    def blocked_threads(self, node):
        dump = subprocess.run(["jstack", str(node.pid())], capture_output=True, text=True, check=True).stdout
        return sum("request-handler" in thread and "kafka.zk.KafkaZkClient" in thread for thread in dump.split("\n\n"))

    def test_a_waiting_stop_and_repeated_checks_do_not_use_up_the_request_threads(self):
        node, *others = self.cluster.brokers
        for other in others:  # a request that is in progress when the outage begins would add a thread
            other.kill_sidecar()
        self.cluster.stop_zookeeper()
        stop = node.begin_stop()
        c.wait_for("ZooKeeper is named", lambda: "ZooKeeper" in node.wait_state("waiting_for_in_sync")["message"])
        for _ in range(5):
            self.assertNotEqual(node.stepdown("check", 1).returncode, 0)
        self.assertIn(self.blocked_threads(node), (1, 2, 3))  # one for the stop, and two for all queries
        for key, partition in metadata(node).items():
            if key[0] != SLOT_TOPIC:
                with Link(self.cluster[partition["leader"]]) as link:
                    self.assertEqual(link.produce(key[0], kafka_wire.batch([b"x"]), partition=key[1])["error"], 0)
        self.cluster.start_zookeeper()
        self.assertEqual(result_of(stop)["verdict"], "cleared")

    def test_doctor_and_cluster_report_an_outage_and_recover_with_zookeeper(self):
        node, *others = self.cluster.brokers
        for each in (node, *others):  # so that each request comes from a new process, as after a long outage
            each.kill_sidecar()

        def zookeeper():
            return json.loads(node.stepdown("cluster", "--json").stdout)["zookeeper_available"]

        self.assertEqual((zookeeper(), doctor(node)["controller"]["result"]), (True, "ok"))
        self.cluster.stop_zookeeper()
        self.assertIn("cannot reach ZooKeeper", node.stepdown("cluster").stdout)
        self.assertEqual(self.blocked_threads(node), 0)
        found = doctor(node)["controller"]
        self.assertEqual((found["result"], "ZooKeeper" in found["fix"]), ("failed", True), found)
        c.wait_for("the long pause begins",
                   lambda: re.search(r"follows in \d{4}", doctor(node)["controller"]["message"]))
        self.assertEqual(self.blocked_threads(node), 2)
        self.cluster.start_zookeeper()
        c.wait_for("the broker has reconnected", lambda: self.blocked_threads(node) == 0)
        self.assertEqual((zookeeper(), doctor(node)["controller"]["result"]), (True, "ok"))
        self.cluster.use_sidecars()


class Migration(StockKafkaCase):
    """The brokers use ZooKeeper, and node 9 is their KRaft controller."""

    class cluster_class(StockKafka):
        version, layout = "3.9", dict.fromkeys((1, 2, 3))
        voter = None

        def kafka_settings(self, _node):
            return {"zookeeper.metadata.migration.enable": "true", "inter.broker.protocol.version": "3.9",
                    "controller.listener.names": "CONTROLLER",
                    "controller.quorum.voters": f"9@127.0.0.1:{self.voter.settings['controller']}"}

        def launch(self):
            self.voter = voter = Node(self, 9)
            voter.allocate()
            super().launch()
            write_properties(voter.config, self.kafka_settings(voter) | {
                "node.id": 9, "process.roles": "controller", "log.dirs": voter.dir / "data",
                "zookeeper.connect": self.zookeeper, "inter.broker.listener.name": "CLIENT",
                "listeners": f"CONTROLLER://127.0.0.1:{voter.settings['controller']}",
                "listener.security.protocol.map": "CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT"})
            subprocess.run(voter.java("kafka.tools.StorageTool", "format", "-t", self.overview()["cluster_id"],
                                      "-c", voter.config), check=True, capture_output=True)

        def down(self):
            if self.voter.running():
                self.voter.kill()
            super().down()

    def test_no_stop_is_safe_without_the_controller(self):
        voter, node = self.cluster.voter, self.cluster[1]
        self.cluster.use_sidecars(PROCEED)
        voter.start(wait=False)
        c.wait_for("Metadata names a random controller",
                   lambda: len({self.cluster.overview().get("controller") for _ in range(8)} & {1, 2, 3}) == 3, 180)
        c.wait_for("a broker can stop", lambda: self.cluster.ask("check", 1).returncode == 0, 120, 0.5)
        r = node.stepdown("drain", "--wait", "--before-stop", "--broker", 9, "--json")
        self.assertIn("do not report KRaft controllers", json.loads(r.stdout)["unprotected"])
        voter.kill()
        r = node.stepdown("check", 1)
        self.assertEqual((r.returncode, "controller_unavailable" in r.stdout), (75, True), r)
        stop = node.begin_stop()
        node.wait_state("waiting_for_in_sync")
        voter.start(wait=False)
        self.assertEqual(result_of(stop)["verdict"], "cleared")
