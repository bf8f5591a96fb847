"""`stepdown apply` on a secured cluster of Stepdown brokers."""

import tempfile
import unittest
from pathlib import Path

from apply_cases import ApplyCases
from harness import ClusterCase
from secure_cluster import SecureCluster


class Apply(ApplyCases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = SecureCluster(Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="stepdown-"))))
        cls.addClassCleanup(cls.cluster.down)
        cls.cluster.up(sidecars=False)

    def admin(self, *args):
        return self.cluster.client(*args, timeout=180)

    def as_user(self, user, password, *args):
        login = self.cluster.properties(self.cluster.login(user, "SCRAM-SHA-512") | {"sasl.password": password})
        return self.cluster.client(*args, "--command-config", login)

    def test_the_broker_rejects_an_acl_that_can_never_match_too(self):
        result = self.admin("acls", "add", "--deny", "--principal", "User:a", "--operation", "Read", "--topic", "a,b")
        self.assertEqual((result.returncode, "no topic can" in result.stderr), (1, True), result)

    def test_a_mistake_in_the_file_is_named(self):
        for text, words in (("topic: {a: {}}", "unknown key 'topic'"),
                            ("topics:\n  a:\n  a:\n", "line 3: this key is repeated"),
                            ("topics: {a: {}}\n---\ntopics: {b: {}}", "several YAML documents"),
                            ("# nothing\n", "it is empty"),
                            ("topics: [a]", "topics: write a mapping"),
                            ("topics: {a: {partitions: }}", "topics: a: give partitions a single value"),
                            ("topics: {a: {configs: {retention.ms: 7d}}}", "without a unit"),
                            ("topics: {__consumer_offsets: {partitions: 99}}", "the brokers manage this topic"),
                            ("users: {a: {password: secret}}", "unknown key 'password'"),
                            ("users: {a: {password-file: absent}}", "absent: No such file"),
                            ("acls: [{principal: 'User:a', operations: Read}]", "acls: entry 1: an ACL needs"),
                            ("acls: [{principal: 'User:a', operations: Reed, topic: a}]", "unknown operation 'Reed'"),
                            ("acls: [{principal: 'User:a', operations: Read, topic: a, denny: true}]", "'denny'"),
                            ("acls: [{principal: 'User:a', operations: Read, topic: a, deny: }]", "give deny"),
                            ("acls: [{principal: 'user:a', operations: Read, topic: a}]", "capital U"),
                            ("acls: [{principal: 'User: a', operations: Read, topic: a}]", "no space"),
                            ("acls: [{principal: 'User:a', operations: Read, topic: 'a*'}]", "no topic can"),
                            ("acls: [{principal: 'User:a', operations: All, topic: '*', prefixed: true}]", "no topic"),
                            ("quotas: [{user: a, producer_byte_rate: 1MB}]", "without a unit"),
                            ("quotas: [{producer_byte_rate: 1}]", "a quota needs user")):
            result = self.apply(text)
            self.assertEqual((result.returncode, words in result.stderr), (64, True), result)
        self.assertEqual(self.changes("---\ntopics:  # none yet\n...\n---\n"), set())


class OpenCluster(ClusterCase):
    brokers, sidecars, cluster_class = 1, False, SecureCluster
    config = {"allow.everyone.if.no.acl.found": "true"}

    def test_its_first_acls_do_not_lock_their_sender_out(self):
        file = self.cluster.dir / "first.yaml"
        resources = [("guest", "cluster: true, deny: true"), *(("app", f"topic: t{i}") for i in range(300)),
                     ("alice", "cluster: true")]
        file.write_text("acls:\n" + "".join(f"- {{principal: 'User:{user}', operations: [All], {resource}}}\n"
                                            for user, resource in resources))
        self.cluster.must("apply", file, "--command-config", self.cluster.properties(self.cluster.login("alice")))
        self.assertEqual(self.cluster.must("acls", "list").count("User:"), len(resources))


if __name__ == "__main__":
    unittest.main()
