"""The other kinds of Kafka cluster: 3.9 with KRaft, 3.9 with ZooKeeper, and separate controllers."""

import json
import os
import signal

import cluster as c
from kafka_load import KafkaLoad
from stock_kafka import IsrWatch, StockKafka, StockKafkaCase, in_parallel, result_of

TIER = "monthly"


class Restarts:
    def test_a_drain_and_its_undo(self):
        node, orders = self.cluster[1], self.cluster.orders()
        led = self.leaders(node)
        record = json.loads(self.succeed(node.stepdown("drain", "--wait", "--json")))
        self.assertEqual((record["verdict"], self.leaders(node)), ("drained", 0))
        self.succeed(node.stepdown("drain", "--undo"))
        c.wait_for("all is as before", lambda: self.cluster.orders() == orders and self.leaders(node) == led)

    def test_all_nodes_restarted_at_once_stop_one_at_a_time(self):
        nodes, orders = self.cluster.brokers, self.cluster.orders()
        self.cluster.use_sidecars(lambda node: {"stop.mode": "drain"} if node.id == 2 else {})
        with KafkaLoad(self.cluster, "orders", rate=300) as load, IsrWatch([n for n in nodes if n.is_broker]) as watch:
            records = in_parallel(lambda node: node.restart_unit(), nodes)
            self.cluster.wait_idle()
            totals = load.finish()
        self.assertEqual([r["verdict"] for r in records], ["drained" if n.id == 2 else "cleared" for n in nodes])
        self.assertEqual((totals["lost"], totals["failed"], watch.smallest), (0, 0, 2), totals)
        self.assertEqual(self.cluster.orders(), orders)


class Kraft39(Restarts, StockKafkaCase):
    class cluster_class(StockKafka):
        version = "3.9"

        def kafka_settings(self, node):
            return {"broker.rack": "east" if node.id < 3 else "west"}

    def test_a_rack_with_two_of_three_nodes_cannot_stop(self):
        c.wait_for("the small rack can stop", lambda: self.cluster.ask("check", "--rack", "west").returncode == 0)
        r = self.cluster.ask("check", "--rack", "east")
        self.assertEqual(r.returncode, 80, r.stdout + r.stderr)
        self.assertRegex(r.stdout, r"(?s)^rack east \(brokers 1,2\).*controller_quorum.*below_min_isr")


class ZooKeeper39(Restarts, StockKafkaCase):
    class cluster_class(StockKafka):
        version = "3.9"
        layout = dict.fromkeys((1, 2, 3))


class SeparateControllers(Restarts, StockKafkaCase):
    class cluster_class(StockKafka):
        layout = dict.fromkeys((1, 2, 3), "broker") | dict.fromkeys((11, 12, 13), "controller")

    def test_a_controller_waits_for_the_quorum_but_a_broker_does_not(self):
        self.cluster[13].stop()
        r = c.wait_for("the check fails", lambda: (r := self.cluster.ask("check", 11)).returncode == 80 and r)
        self.assertIn("controller_quorum", r.stdout)
        c.wait_for("a broker can stop", lambda: self.cluster.ask("check", 1).returncode == 0)
        stop = self.cluster[11].begin_stop()
        self.cluster[11].wait_state("waiting_for_in_sync")
        self.cluster[13].start_unit()
        self.assertEqual(result_of(stop)["verdict"], "cleared")

    def test_a_controller_that_has_just_exited_does_not_count(self):
        active = self.cluster.overview()["controller"]
        exited, subject = (self.cluster[i] for i in (11, 12, 13) if i != active)
        exited.kill()
        r = self.cluster.ask("check", subject.id)
        exited.start_unit()
        self.assertNotEqual(r.returncode, 0, r.stdout)

    def test_a_controller_that_has_paused_does_not_stop_without_the_slot(self):
        active = self.cluster.overview()["controller"]
        holder, paused = (self.cluster[i] for i in (11, 12, 13) if i != active)
        self.assertEqual(result_of(holder.begin_stop())["verdict"], "cleared")
        os.kill(paused.pid(), signal.SIGSTOP)
        try:
            c.wait_for("it looks offline", lambda: len(self.cluster.overview().get("brokers", ())) == 5)
            stop = paused.begin_stop()
            paused.wait_state("waiting_for_in_sync")
        finally:
            os.kill(paused.pid(), signal.SIGCONT)
        paused.wait_state("waiting_for_slot")
        self.succeed(holder.stepdown("drain", "--undo"))
        self.assertEqual(result_of(stop)["verdict"], "cleared")

    def test_a_controller_listener_is_named_as_the_wrong_address(self):
        r = self.cluster.client("cluster", "--bootstrap-server", f"127.0.0.1:{self.cluster[11].settings['controller']}")
        self.assertEqual(r.returncode, 69)
        self.assertIn("not a controller listener", r.stderr)

    def test_a_roll_plans_the_controllers_too(self):
        plan = json.loads(self.cluster[1].stepdown("roll", "--dry-run", "--json", "--host-command", "true").stdout)
        self.assertEqual((len(plan["brokers"]), plan["brokers"][-1]["broker"]), (6, self.cluster.controller().id))
