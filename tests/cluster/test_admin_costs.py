"""Describe requests come from the broker's own copy, and still show every acknowledged change."""

import contextlib
import itertools
import unittest

import admin_requests as a
import cluster as c
from harness import PATIENT, ClusterCase
from rigs.ensemble import paused

TOPICS = [f"events.{i}" for i in range(400)]


class Describing(ClusterCase):
    sidecars, config = False, PATIENT

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        with contextlib.closing(a.Connection(cls.cluster[1])) as admin:
            admin.must("CreateTopics", **a.new_topics(TOPICS))
            admin.must("AlterUserScramCredentials", Upsertions=[a.credential(name) for name in TOPICS])
            admin.must("AlterClientQuotas", Entries=[a.quota(name, 1000) for name in TOPICS])

    def setUp(self):
        self.writer, self.reader = (self.enterContext(contextlib.closing(a.Connection(self.cluster[i]))) for i in (1,
                                                                                                                   2))

    def retention(self, topics):
        results = self.reader.must("DescribeConfigs", **a.topic_settings(topics))["Results"]
        return [next(s["Value"] for s in result["Configs"] if s["Name"] == "retention.ms") for result in results]

    def test_they_do_not_read_zookeeper_per_entry(self):
        def describe():
            self.retention(TOPICS)
            self.assertGreaterEqual(len(self.reader.must("DescribeClientQuotas")["Entries"]), len(TOPICS))
            self.assertGreaterEqual(len(self.reader.must("DescribeUserScramCredentials", Users=None)["Results"]),
                                    len(TOPICS))
            return self.cluster[2].metric("stepdown_zk_request_seconds_count")

        counts = [describe() for _ in range(6)]
        self.assertLess(min(after - before for before, after in itertools.pairwise(counts)), len(TOPICS) / 4)

    def test_another_broker_shows_each_change_at_once(self):
        own = {"Components": [{"EntityType": "user", "Match": "alice"}]}
        for value in range(10**9, 10**9 + 10):
            self.writer.must("IncrementalAlterConfigs", **a.new_setting(TOPICS[1:2], "retention.ms", value))
            self.assertEqual(self.retention(TOPICS[:3]), ["604800000", str(value), "604800000"])
            self.writer.must("AlterClientQuotas", Entries=[a.quota("alice", value)])
            self.assertEqual(self.reader.must("DescribeClientQuotas", **own)["Entries"][0]["Values"][0]["Value"], value)
        self.writer.must("AlterClientQuotas", Entries=[a.quota("alice", None)])
        self.assertEqual(self.reader.must("DescribeClientQuotas", **own)["Entries"], [])

    def test_a_topic_that_is_created_again_has_its_new_settings(self):
        for value in range(10**9, 10**9 + 5):
            c.wait_for("it can be created", lambda v=value: not a.error_codes(
                self.writer.ask("CreateTopics", **a.new_topics(["again"], retention_ms=v))))
            self.assertEqual(self.retention(["again"]), [str(value)])
            self.writer.must("DeleteTopics", TopicNames=["again"], TimeoutMs=60000)

    def test_a_request_for_settings_waits_for_zookeeper(self):
        self.cluster.stop_zookeeper()
        self.reader.socket.sendall(a.frame("DescribeConfigs", **a.topic_settings(TOPICS[:1])))
        self.cluster.start_zookeeper()
        self.assertIn(b"604800000", self.reader.receive())

    def test_a_listing_of_many_partitions_leaves_the_network_threads(self):
        self.writer.must("CreateTopics", **a.new_topics(["wide"], 150, 1))
        self.addCleanup(self.writer.must, "DeleteTopics", TopicNames=["wide"], TimeoutMs=60000)
        for api, fields in (("Metadata", {"Topics": None}), ("DescribeLogDirs", {"Topics": None}),
                            ("DescribeTopicPartitions", {})):
            before = self.cluster[1].metric("stepdown_net_bulk_requests_total")
            self.writer.must(api, **fields)
            self.assertGreater(self.cluster[1].metric("stepdown_net_bulk_requests_total"), before, api)

    def test_a_drain_overtakes_the_changes_that_clients_have_queued(self):
        controller = self.cluster.controller()
        path = f"/v1/brokers/{controller.id % 3 + 1}/drain"
        clients = [self.enterContext(contextlib.closing(a.Connection(controller))) for _ in range(20)]
        admin = self.enterContext(contextlib.closing(controller.connect_admin(controller.admin_port, 60)))
        self.addCleanup(controller.request, "DELETE", path)
        began = len(controller.log)
        with paused(self.cluster.zookeeper_pid()):
            for n, (topic, client) in enumerate(zip(TOPICS[10:] * 2, itertools.cycle(clients))):
                client.socket.sendall(a.frame("IncrementalAlterConfigs",
                                              **a.new_setting([topic], "retention.bytes", 10**9 + n)))
            admin.request("PUT", path, "{}", controller.credentials())
        c.wait_for("all is done", lambda: (log := controller.log[began:]).count("config-changed") >= 780
                   and "drain-complete" in log)
        self.assertLess(controller.log[began:].partition("drain-complete")[0].count("config-changed"), 390)

    def test_a_drains_text_cannot_forge_output(self):
        text = "a\nsafe to stop\x1b[2J\x9b"
        self.addCleanup(self.cluster[1].request, "DELETE", "/v1/brokers/3/drain")
        self.cluster[1].request("PUT", "/v1/brokers/3/drain", {"drain_id": text, "reason": text})
        drain = c.wait_for("it is recorded", lambda: self.cluster.get("/v1/drains")["drains"])[0]
        self.assertEqual({drain["drain_id"].strip(), drain["reason"].strip()}, {"a safe to stop [2J"})


class Crowd(ClusterCase):
    brokers, sidecars, config = 1, False, PATIENT | {"memory.limit.bytes": 64 << 20}

    def test_responses_that_no_client_reads_stay_within_their_budget_and_small_requests_pass(self):
        with contextlib.closing(a.Connection(self.cluster[1])) as admin:
            admin.must("CreateTopics", **a.new_topics(["t"]))
            large = a.frame("DescribeConfigs", **a.topic_settings(["t"] * 5000))
            size = len(admin.exchange(large))
            crowd = [self.enterContext(contextlib.closing(a.Connection(self.cluster[1]))) for _ in range(30)]
            for client in crowd:
                client.socket.sendall(large)
            c.wait_for("responses wait", lambda: self.cluster[1].metric("stepdown_net_unsent_response_bytes") > 0)
            for _ in range(20):
                admin.must("DescribeConfigs", **a.topic_settings(["t"]))
                self.assertLess(self.cluster[1].metric("stepdown_net_unsent_response_bytes"), (8 << 20) + 2 * size)


if __name__ == "__main__":
    unittest.main()
