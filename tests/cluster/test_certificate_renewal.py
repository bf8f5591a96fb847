"""A reload and --check-config apply the same check to a broker's certificate."""

import re
import signal
import ssl
import subprocess
import time
import unittest

import cluster as c
from certificates import Authority
from harness import ClusterCase
from secure_cluster import SecureCluster


class Renewal(ClusterCase):
    brokers, sidecars, cluster_class = 1, False, SecureCluster

    def setUp(self):
        self.broker = self.cluster[1]
        self.force(self.cluster.ca.issue("broker1")[0])
        self.before = self.served()
        self.assertEqual(self.check().returncode, 0)

    def served(self):
        return ssl.get_server_certificate((self.broker.host, self.broker.settings["kafka"]), timeout=60)

    def force(self, certificate):
        self.broker.signal(signal.SIGHUP)
        c.wait_for("it reloads", lambda: self.served() == certificate.read_text())

    def check(self, *options):
        return subprocess.run([self.cluster.build / "broker/stepdown-broker", "--check-config", "--config",
                               self.broker.dir / "broker.yaml", *options],
                              capture_output=True, text=True, check=False)

    def rejections(self, cause):
        return re.findall(f'tls-reload-failed.*"SASL_SSL".*{cause}', self.broker.log)

    def assert_rejected(self, cause):
        checked = self.check()
        self.assertEqual(checked.returncode, 64)
        self.assertIn(cause, checked.stderr)
        c.wait_for("it rejects the files", lambda: self.rejections(cause))
        self.assertEqual(self.served(), self.before)

    def test_a_certificate_of_another_ca_needs_sighup(self):
        certificate, _ = Authority(self.cluster.dir, "other").issue("broker1")
        self.assert_rejected("trust store does not accept")
        self.force(certificate)

    def test_a_certificate_for_another_host_is_rejected(self):
        self.cluster.ca.issue("broker1", names="DNS:elsewhere.invalid")
        self.assert_rejected("lacks the advertised host 127.0.0.1")

    def test_a_certificate_needs_only_the_purposes_that_it_serves(self):
        self.cluster.ca.issue("broker1", purposes="clientAuth")
        self.assert_rejected("lacks the extended key usage serverAuth")
        self.cluster.ca.issue("broker1", purposes="serverAuth")
        self.assertEqual(self.check().returncode, 0)
        self.assertIn("clientAuth", self.check("--set", "listener.name.sasl_ssl.ssl.client.auth=required").stderr)

    def test_an_expired_certificate_is_rejected(self):
        self.cluster.ca.issue("broker1", starts_in_s=-3 * 86400)
        self.assert_rejected("has expired")

    def test_an_early_certificate_is_loaded_once_it_is_valid(self):
        began = time.time()
        certificate, _ = self.cluster.ca.issue("broker1", starts_in_s=22)
        c.wait_for("it reloads", lambda: self.served() == certificate.read_text(), interval=0.5)
        self.assertGreater(time.time() - began, 21)
        self.assertEqual(len(self.rejections("not valid yet")), 1)


if __name__ == "__main__":
    unittest.main()
