"""What `stepdown apply` must do on any cluster with SCRAM and an authorizer."""

import json

import cluster as c

SHOP = """
topics:
  shop.orders: &orders
    partitions: {partitions}
    replication-factor: 3
    configs:
      retention.ms: 86400000
      min.cleanable.dirty.ratio: 0.50
      cleanup.policy: [compact, delete]
  shop.returns: {{<<: *orders, partitions: 1}}
  shop.plain:
users:
  shop: {{password-file: shop.password}}
acls:
  - {{principal: "User:shop", operations: [Read, write], topic: shop., group: shop, prefixed: true}}
  - {{principal: "User:shop", operations: Read, topic: shop., prefixed: true}}
  - {{principal: "User:shop", operations: Write, topic: shop.returns, deny: true}}
quotas:
  - {{user: shop, producer_byte_rate: {rate}, consumer_byte_rate: 2000000}}
  - {{user: shop, client-id: <default>, producer_byte_rate: 3e6}}
"""


class ApplyCases:
    """A subclass has `cluster`, and `admin()` and `as_user()`, which run `stepdown` with those logins."""

    def apply(self, text, *flags):
        (self.cluster.dir / "wanted.yaml").write_text(text)
        return self.admin("apply", self.cluster.dir / "wanted.yaml", *flags)

    def changes(self, text, *flags):
        result = self.apply(text, "--json", *flags)
        self.assertEqual(result.returncode, 0, result)
        return {(r["name"], r["key"], r["from"], r["to"]) for r in json.loads(result.stdout)["changes"]}

    def await_match(self, text):
        """Kafka's brokers learn of a change a moment after its response."""
        c.wait_for("the cluster matches", lambda: all("matches" in self.apply(text, "--dry-run").stdout for _ in "123"),
                   60)

    def test_a_file_sets_up_an_application_and_then_changes_only_what_differs(self):
        secret, first = self.cluster.dir / "shop.password", SHOP.format(partitions=2, rate=1000000)
        secret.write_text("gr\u00fcn 1\r\n")
        planned = self.changes(first, "--dry-run")
        self.assertEqual(len(planned), 12 + 1 + 5 + 3, planned)
        self.assertEqual(self.changes(first), planned)
        self.await_match(first)
        self.assertEqual(self.changes(first), set())
        self.assertIn("shop.plain", self.as_user("shop", "gr\u00fcn 1", "topics", "list").stdout)
        self.assertRegex(self.admin("acls", "list", "--deny").stdout, r"User:shop +Deny +Write +Topic +shop.returns")

        secret.write_text("second")
        second = SHOP.format(partitions=3, rate=5000000)
        self.assertEqual(self.changes(second), {("shop.orders", "partitions", "2", "3"),
                                                ("shop", "password", "(hidden)", "shop.password"),
                                                ("user=shop", "producer_byte_rate", "1000000", "5000000")})
        self.await_match(second)
        self.assertEqual(self.as_user("shop", "second", "topics", "list").returncode, 0)
        self.assertEqual(self.changes("topics: {shop.orders: {}}\nacls: []\nusers:\n"), set())
        self.assertEqual(self.changes(second), set())

    def test_an_earlier_password_is_found_although_only_one_mechanism_has_it(self):
        text = json.dumps({"users": {f"user{i}": {"password-file": "new"} for i in range(20)}})
        for name in ("new", "old"):
            (self.cluster.dir / name).write_text(name)
        self.changes(text.replace('"new"', '"old"'))
        self.assertEqual(len(self.changes(text)), 20)
        self.await_match(text)
        self.admin("users", "set", "user3", "--mechanism", "SCRAM-SHA-256", "--password-file", self.cluster.dir / "old")
        c.wait_for("it is found", lambda: self.changes(text, "--dry-run") == {("user3", "password", "(hidden)", "new")})

    def test_a_setting_that_deletes_records_needs_its_topic_named(self):
        kept = "topics: {kept: {configs: {retention.ms: -1, cleanup.policy: delete}}}"
        self.changes(kept)
        self.await_match(kept)
        for setting in ("retention.ms: 999999999999", "retention.bytes: 1000000000", "cleanup.policy: compact",
                        "delete.retention.ms: 1", "max.compaction.lag.ms: 1000"):
            text = f"topics: {{beside: {{}}, kept: {{configs: {{{setting}}}}}}}"
            for flags in ((), ("--dry-run",), ("--allow-deletion", "beside")):
                result = self.apply(text, *flags)
                self.assertEqual((result.returncode, "--allow-deletion kept" in result.stderr), (80, True), result)
        self.assertNotIn("beside", self.admin("topics", "list").stdout)
        shorter = "topics: {kept: {configs: {retention.ms: 5000}}}"
        self.assertEqual(self.changes(shorter, "--allow-deletion", "kept"), {("kept", "retention.ms", "-1", "5000")})
        self.await_match(shorter)
        self.assertEqual(len(self.changes("topics: {kept: {configs: {retention.ms: 6000}}}")), 1)

    def test_what_the_cluster_would_reject_changes_nothing(self):
        fixed = "topics: {fixed: {partitions: 2, replication-factor: 2}}"
        self.changes(fixed)
        self.await_match(fixed)
        for text, words in (("topics: {fixed: {partitions: 1}}", "has 2 partitions"),
                            ("topics: {fixed: {replication-factor: 3}}", "stepdown rebalance"),
                            ("topics: {fixed: {configs: {retension.ms: 1}}}", "retension.ms"),
                            ("topics: {other: {configs: {segment.ms: soon}}}", "segment.ms"),
                            ("topics: {other: {replication-factor: 9}}", "INVALID_REPLICATION_FACTOR"),
                            ("quotas: [{user: typo, producer_rate: 1}]", "a quota of typo")):
            result = self.apply(text + "\nacls: [{principal: 'User:early', operations: All, topic: '*'}]")
            self.assertEqual((result.returncode, words in result.stderr), (1, True), result)
        self.assertNotIn("early", self.admin("acls", "list").stdout)

    def test_more_items_than_fit_one_request(self):
        names = [f"many{i}" for i in range(210)]
        text = json.dumps({"topics": {n: {"replication-factor": 1, "configs": {"segment.ms": 10**8}} for n in names},
                           "acls": [{"principal": f"User:{n}", "operations": "Read", "topic": n} for n in names],
                           "quotas": [{"user": n, "producer_byte_rate": 10**6} for n in names]})
        self.assertEqual(len(self.changes(text, "--timeout", "2min")), 5 * len(names))
        self.await_match(text)
