"""OAUTHBEARER on listeners, with a fake identity provider. tests/peers gives the same tokens to Kafka."""

import subprocess
import time
import unittest

import cluster as c
from access_table import CLIENT_APIS
from fakes.token_server import SigningKey
from harness import PATIENT, ClusterCase
from rigs.oauth_cluster import BearerSession, OAuthCluster, sample_tokens
from tiers import tier


class OAuthCase(ClusterCase):
    brokers, sidecars, cluster_class = 1, False, OAuthCluster

    def setUp(self):
        self.tokens = self.cluster.tokens

    def session(self):
        return self.enterContext(BearerSession(self.cluster.address("SASL_PLAINTEXT")))

    def verdict(self, token, **options):
        """Retries after a disconnection, as clients do."""
        def attempt():
            with self.session() as session:
                return session.present(token, **options)

        return c.wait_for("the broker decides", attempt)

    def run_broker(self, *args):
        return subprocess.run([self.cluster.build / "broker/stepdown-broker", "--config",
                               self.cluster[1].dir / "broker.yaml", *args], capture_output=True, text=True, check=False)


class Tokens(OAuthCase):
    brokers = 2
    config = PATIENT | {"listener.name.sasl_plaintext.oauthbearer.connections.max.reauth.ms": 300000}

    def test_each_token_gets_its_verdict(self):
        for name, (token, cause) in sample_tokens(self.tokens).items():
            with self.subTest(name):
                self.assertIn(cause or "accepted", self.verdict(token))
        self.assertIn("no user name", self.verdict(self.tokens.sign(sub="a" * 256)))
        self.assertIn("authorization ID", self.verdict(self.tokens.sign(), authzid="a=admin"))
        self.assertEqual(self.verdict(self.tokens.sign(), authzid="a=sidecar"), "accepted")

    def test_the_cause_is_logged_without_the_token(self):
        samples = sample_tokens(self.tokens)
        for name in ("expired", "unsigned", "wrongly signed", "wrong audience"):
            token, cause = samples[name]
            # The broker logs one failure per second.
            c.wait_for(f"{name} is logged", lambda t=token, text=cause: self.verdict(t) and text in self.cluster[1].log)
            self.assertNotIn(token.split(".")[1], self.cluster[1].log)

    def test_brokers_replicate_and_acls_apply_to_the_tokens_user(self):
        cl, session = self.cluster, self.session()
        cl.create_topic("t", 1, 2, **{"min.insync.replicas": 2})
        subprocess.run(["kcat", "-P", "-b", cl.bootstrap, "-t", "t", "-F", cl.admin_config], input=b"7", check=True)
        self.assertEqual(session.present(self.tokens.sign(sub="billing")), "accepted")
        self.assertEqual(session.metadata(["t"])["topics"][0]["error"], 29)
        cl.allow("billing", "Read", "--topic", "t")
        c.wait_for("the ACL applies", lambda: session.metadata(["t"])["topics"][0]["error"] == 0)

    def test_a_session_ends_with_its_token_unless_the_same_user_renews_it(self):
        renewed, lapsed, token = self.session(), self.session(), self.tokens.sign(exp=time.time() + 4)
        self.assertEqual([renewed.present(token), lapsed.present(token)], ["accepted"] * 2)
        self.assertEqual((renewed.present(self.tokens.sign()), renewed.lifetime_ms), ("accepted", 300000))
        c.wait_for("the session ends", lambda: lapsed.outcome(CLIENT_APIS["DescribeAcls"]) == "closed")
        self.assertEqual(renewed.outcome(CLIENT_APIS["DescribeAcls"]), 0)
        self.assertIn("must not change the user", renewed.present(self.tokens.sign(sub="admin")))
        self.assertEqual(renewed.outcome(CLIENT_APIS["DescribeAcls"]), "closed")

    def test_wrong_settings_are_explained(self):
        for setting, cause in {"jwks.endpoint.url=": "OAUTHBEARER needs", "clock.skew.seconds=x": "must be a duration",
                               "expected.issuer=": "OAUTHBEARER needs sasl.oauthbearer.expected.issuer",
                               f"jwks.endpoint.url=file:{self.dir}/none": "No such file",
                               f"jwks.endpoint.url=file:{self.cluster.ca.cert}": "not a JSON Web Key Set"}.items():
            r = self.run_broker("--check-config", "--set", f"listener.name.sasl_ssl.sasl.oauthbearer.{setting}")
            self.assertEqual(r.returncode, 64)
            self.assertIn(cause, r.stderr)


@tier("release")
class Provider(OAuthCase):
    def test_a_new_key_is_never_rejected_and_a_withdrawn_one_is(self):
        old = self.tokens.sign()
        self.tokens.keys = [SigningKey(self.dir, "next", "ES256")]
        self.assertEqual(self.verdict(self.tokens.sign()), "accepted")
        self.assertIn("not in the key set", self.verdict(old))

    def test_an_outage_blocks_neither_sessions_nor_logins(self):
        tokens, established = self.tokens, self.session()
        self.assertEqual(established.present(tokens.sign()), "accepted")
        tokens.responsive.clear()
        self.addCleanup(setattr, tokens, "keys_status", 200)
        before, tokens.keys_status = tokens.key_requests, 503
        self.assertIsNone(self.session().present(tokens.sign(header={"kid": "unknown"})))
        c.wait_for("a reload hangs", lambda: tokens.key_requests > before)
        self.assertEqual([established.present(tokens.sign()), self.verdict(tokens.sign())], ["accepted"] * 2)
        self.assertNotIn("oauth-keys-load-failed", self.cluster[1].log, "the logins waited for the timeout")
        tokens.responsive.set()
        c.wait_for("the failure is logged", lambda: "HTTP status 503" in self.cluster[1].log)
        self.assertGreater(self.cluster[1].metric("stepdown_oauth_key_load_failures_total"), 0)
        self.assertEqual(self.verdict(tokens.sign()), "accepted")

    def test_without_keys_a_start_fails_in_a_way_that_systemd_retries(self):
        self.cluster[1].stop()
        self.tokens.keys_status = 503
        r = self.run_broker()
        self.tokens.keys_status = 200
        self.cluster[1].start()
        self.assertEqual(r.returncode, 1)
        self.assertIn("jwks.endpoint.url: HTTP status 503", r.stderr)


@tier("release")
class OtherSettings(OAuthCase):
    config = PATIENT | {f"listener.name.sasl_plaintext.sasl.oauthbearer.{key}": value for key, value in (
        ("jwks.endpoint.refresh.ms", 200), ("sub.claim.name", "client_id"), ("expected.audience", ""))}

    def test_claims_follow_the_listener_and_the_periodic_reload_revokes_a_key(self):
        token = self.tokens.sign(self.tokens.keys[1], client_id="app", aud=None)
        self.assertEqual(self.verdict(token), "accepted")
        self.assertIn("no user name", self.verdict(self.tokens.sign(aud=None)))
        self.assertIn("audience", self.verdict(self.tokens.sign(client_id="app")))
        del self.tokens.keys[1]
        c.wait_for("the key is revoked", lambda: "not in the key set" in self.verdict(token))


if __name__ == "__main__":
    unittest.main()
