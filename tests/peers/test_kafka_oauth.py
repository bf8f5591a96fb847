"""Kafka 3.9 as the oracle for the verdicts that tests/cluster/test_oauth.py expects."""

import json
import tempfile
import unittest

import cluster as c
from certificates import Authority
from harness import PATIENT
from kafka_peer import KafkaBroker
from rigs.oauth_cluster import OAUTH, RULES, BearerSession, sample_tokens, start_provider

TIER = "monthly"


class Oracle(unittest.TestCase):
    def test_kafka_accepts_the_same_tokens_for_as_long(self):
        cl = c.Cluster(self.enterContext(tempfile.TemporaryDirectory()))
        self.addCleanup(cl.down)
        tokens, address = start_provider(Authority(cl.dir)), f"127.0.0.1:{c.free_port()}"
        self.addCleanup(tokens.stop)
        (cl.dir / "jwks.json").write_text(json.dumps({"keys": [key.public for key in tokens.keys]}))
        cl.start_zookeeper()
        cl.brokers, prefix = [KafkaBroker(cl, 1)], "listener.name.sasl_plaintext.oauthbearer.sasl"
        cl[1].configure(PATIENT | RULES | {
            "listeners": f"PLAINTEXT://127.0.0.1:{c.free_port()},SASL_PLAINTEXT://{address}",
            "sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url": tokens.keys_url,
            f"{prefix}.jaas.config": f"{OAUTH}.OAuthBearerLoginModule required;",
            f"{prefix}.server.callback.handler.class": f"{OAUTH}.OAuthBearerValidatorCallbackHandler"})
        cl[1].start()
        for name, (token, cause) in sample_tokens(tokens).items():
            with self.subTest(name), BearerSession(address) as session:
                self.assertEqual(session.present(token) == "accepted", not cause)
                if not cause:
                    self.assertAlmostEqual(session.lifetime_ms, 1000 * tokens.lifetime_s, delta=90000)


if __name__ == "__main__":
    unittest.main()
