"""The unpacked portable tarball logs in to Apache Kafka with the host's CAs and Kerberos configuration."""

from pathlib import Path

from host_cluster import run
from rigs import portable
from secure_cluster import write_properties
from stock_kafka import StockKafkaCase
from test_logins import OAUTH, EnterpriseKafka, kerberos_entry

TIER = "monthly"
DEBIAN_CAS, RHEL_CAS = "ssl/certs/ca-certificates.crt", "pki/ca-trust/extracted/pem/tls-ca-bundle.pem"


class HostSettings(StockKafkaCase):
    cluster_class = EnterpriseKafka

    @classmethod
    def populate(cls) -> None:
        run("tar", "-C", cls.cluster.dir, "-xf", portable.built("tar.gz"))

    def attempt(self, settings: dict[str, object], etc: dict[str, Path]) -> str:
        """The error of `stepdown cluster` on a host with only these files in /etc, or "" on success."""
        cl = self.cluster
        script = ["mount -t tmpfs tmpfs /etc", "echo 127.0.0.1 localhost >/etc/hosts",
                  *(f"install -D {source} /etc/{name}" for name, source in etc.items()), 'exec "$@"']
        config = write_properties(cl.dir / "client.properties", {"security.protocol": "SASL_SSL"} | settings)
        r = run("unshare", "--mount", "sh", "-ec", "\n".join(script), "sh", cl.dir / "stepdown/bin/stepdown", "cluster",
                "--bootstrap-server", f"localhost:{cl.brokers[0].settings['other']}", "--command-config", config,
                "--timeout", "30s", check=False)
        return f"{r.returncode} {r.stderr}" if r.returncode else ""

    def test_kerberos(self) -> None:
        realm = self.cluster.realm
        settings = {"sasl.mechanism": "GSSAPI", "sasl.kerberos.service.name": "kafka",
                    "sasl.jaas.config": kerberos_entry("app", realm.add("app"))}
        self.assertEqual(self.attempt(settings, {DEBIAN_CAS: self.cluster.ca.cert, "krb5.conf": realm.config}), "")
        self.assertGreater(realm.logins("app"), 0)

    def test_the_brokers_and_the_token_endpoint_are_verified_with_the_hosts_cas(self) -> None:
        settings = {"sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": self.cluster.tokens.url,
                    "sasl.jaas.config": f'{OAUTH}.OAuthBearerLoginModule required clientId="sidecar" '
                                        f'clientSecret="{self.cluster.tokens.secret}";'}
        for path in (DEBIAN_CAS, RHEL_CAS):
            self.assertEqual(self.attempt(settings, {path: self.cluster.ca.cert}), "", path)
        self.assertIn("no CA certificates", self.attempt(settings, {}))
