"""Mapping rules, certificates and token requests follow Java's rules. tests/peers gives the same cases to Kafka."""

import subprocess
import tempfile
import unittest

import java_cases as j
from harness import ClusterCase
from rigs.oauth_cluster import OAuthCluster
from secure_cluster import jaas


class Rules(unittest.TestCase):
    def test_patterns_mean_what_they_mean_in_java(self):
        self.assertEqual(j.exchange([j.MAPPER], j.MAPPINGS), j.MAPPED)

    def test_a_pattern_that_could_differ_is_rejected(self):
        for pattern in j.REJECTED_PATTERNS:
            self.assertRegex(j.exchange([j.MAPPER], [[f"RULE:{pattern}/$1/", "a"]])[0][0], "^!.*Java", pattern)

    def test_a_subject_for_which_a_rule_could_differ_reaches_no_later_rule(self):
        rows = [[r"RULE:a\b./x/,DEFAULT", "aé"], ["RULE:.(?<=.)/x/,DEFAULT", "😀"], ["RULE:.*?/x/,DEFAULT", "😀"]]
        self.assertEqual(j.exchange([j.MAPPER], rows), [["error"]] * 3)

    def test_each_broker_certificate_gets_its_verdict(self):
        folder = j.make_certificates(self.enterContext(tempfile.TemporaryDirectory()))
        for case, cause in j.CERTIFICATES.items():
            with self.subTest(case), j.FakeTlsBroker(folder, *case) as broker:
                r = subprocess.run([j.BUILD / "sidecar/cli/stepdown", "topics", "list", "--bootstrap-server",
                                    f"127.0.0.1:{broker.port}", "--command-config", broker.properties],
                                   capture_output=True, text=True, check=False)
                self.assertEqual(broker.got_request, not cause, r.stderr)
                self.assertIn(cause or "closed the connection", r.stderr)


class Logins(ClusterCase):
    brokers, sidecars, cluster_class = 1, False, OAuthCluster
    config = {"sasl.jaas.config": jaas("broker", users=["admin"]).replace(";", ' user_a="grün" user_b="grÃ¼n";')}

    def attempt(self, settings):
        return self.cluster.client("topics", "list", "--command-config", self.cluster.properties(settings))

    def test_a_password_with_an_accent_is_utf8_or_escaped(self):
        for user, password, works in (("a", "grün", True), ("a", r"gr\u00fcn", True), ("a", "grÃ¼n", False),
                                      ("b", "grün", False), ("a", "grön", False)):
            r = self.attempt(self.cluster.login(user) | {"sasl.password": password})
            self.assertEqual(r.returncode == 0, works, (user, password, r.stderr))

    def test_an_overloaded_endpoint_is_retried_unless_it_requests_a_long_pause(self):
        cl, tokens = self.cluster, self.cluster.tokens
        settings = cl.login("", "OAUTHBEARER") | {"sasl.oauthbearer.token.endpoint.url": tokens.url,
                                                  "sasl.jaas.config": cl.oauth_jaas().replace(";", ' scope="own";')}
        tokens.failures = {"own": [503] * 3}
        self.assertEqual((self.attempt(settings).returncode, tokens.failures["own"]), (0, []))
        tokens.failures = {"own": [429] * 2}
        self.assertIn("HTTP status 429", self.attempt(settings).stderr)
        self.assertEqual(tokens.failures["own"], [429])

    def test_a_token_commands_errors_are_bounded_and_printable(self):
        command = r"printf 'a\\033[2Jb\\n\\302\\233' >&2; yes | head -c 99999 >&2; exit 3"
        r = self.attempt(self.cluster.login("", "OAUTHBEARER") | {"stepdown.oauthbearer.token.command": command})
        self.assertRegex(r.stderr, r"token command: a \[2Jb \?\?[y ]{4087}\n")
        self.assertIn("exited with status 3", r.stderr)


if __name__ == "__main__":
    unittest.main()
