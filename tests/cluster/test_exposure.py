"""The doctor tries the listeners and the znodes without credentials, and `--protect-znodes` closes the latter."""

import json
import os
import unittest
from unittest import mock

from harness import ClusterCase
from secure_cluster import SecureCluster, reconfigure
from zk_client import ZooKeeperClient


class Case(ClusterCase):
    brokers, sidecar_config = 1, {"broker.unit": ""}

    def assert_finding(self, name, result, text=""):
        r = self.cluster.client("doctor", "--json", "--config", self.cluster[1].dir / "sidecar.yaml")
        (finding,) = (f for f in json.loads(r.stdout)["findings"] if f["name"] == name)
        self.assertEqual((r.returncode, finding["result"]), (0, result), r.stdout)
        self.assertIn(text, finding["message"])

    def restart(self, changes):
        self.cluster[1].stop()
        reconfigure(self.cluster[1], changes)
        self.cluster[1].start()
        self.cluster.wait_in_sync()


class Plaintext(Case):
    def test_its_listener_is_open(self):
        self.assert_finding("listener_access", "warning", "listener PLAINTEXT serves")

    def test_existing_znodes_are_open_until_they_are_protected(self):
        (digest := self.dir / "digest").write_text("kafka:secret")
        where = ("--zookeeper", self.cluster.zookeeper)
        self.cluster.client("users", "set", "early", "--password-file", digest, *where, check=True)
        self.restart({"zookeeper.digest.file": str(digest), "zookeeper.set.acl": True})
        self.assert_finding("znode_access", "warning", "below /config/users/")
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            self.assertIsNone(zk.get("/stepdown-doctor"))
            zk.make("/hbase/master", b"another application")
        protect = ("users", "set", "admin", "--password-file", digest, "--protect-znodes", *where)
        self.assertEqual(self.cluster.client(*protect).returncode, 64)
        with mock.patch.dict(os.environ, STEPDOWN_ZOOKEEPER_DIGEST_FILE=str(digest)):
            self.cluster.client(*protect, check=True)
        self.assert_finding("znode_access", "ok")
        with ZooKeeperClient(self.cluster.zookeeper, 60) as zk:
            zk.set("/hbase/master", b"it can still write")
        self.assertIn("ACL denies access", self.cluster.client("users", "list", *where).stderr)
        self.cluster.create_topic("later", 1, 1)
        self.assert_finding("znode_access", "ok", "1 of 1 topics")
        self.restart({"zookeeper.set.acl": False})
        self.cluster.create_topic("open", 1, 1)
        self.assert_finding("znode_access", "warning", "/brokers/topics/open")


class Secured(Case):
    cluster_class = SecureCluster

    def test_tls_without_client_certificates_is_open(self):
        self.assert_finding("listener_access", "warning", "listener SSL serves")
        self.restart({"listener.name.ssl.ssl.client.auth": "required"})
        self.assert_finding("listener_access", "ok")


if __name__ == "__main__":
    unittest.main()
