"""What a platform team does to a running release, under the judge of stops.

It has the images of the Containerfile, every Secret, a quota without room for a fourth broker, and cached DNS names.
"""

import os
import ssl
import unittest

import cluster as c
from certificates import Authority
from control_plane import why_not
from judged_pods import PASSWORD, TOPIC, USER, JudgedPods
from release_case import ReleaseCase, is_ready

TIER = "monthly"


def resources(memory):
    return {"requests": {"cpu": "10m", "memory": "16Mi"}, "limits": {"cpu": "2", "memory": memory}}


VALUES = {
    "resources": resources("512Mi"), "sidecarResources": resources("64Mi"), "roll": {"resources": resources("128Mi")},
    "zookeeper": {"image": "localhost/stepdown-zookeeper:test", "resources": resources("512Mi"),
                  "secretName": "digest"},
    "tls": {"secretName": "tls"}, "sasl": {"secretName": "users"}, "admin": {"secretName": "admin"},
    "config": {"zookeeper.set.acl": True,
               "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",  # Debian's librdkafka is too old for SCRAM
               "listener.name.sasl_ssl.plain.sasl.jaas.config": f'PlainLoginModule required user_{USER}="{PASSWORD}";'},
}
QUOTA = {"limits.cpu": "32", "limits.memory": "3968Mi", "pods": "10"}  # the six servers and four Jobs


@unittest.skipIf(why_not(), why_not())
class SecondDay(ReleaseCase):
    @classmethod
    def import_broker(cls):
        for image in ("stepdown", "stepdown-zookeeper"):
            cls.plane.import_built_image(image)
        cls.plane.ctr("images", "tag", VALUES["zookeeper"]["image"], "localhost/stepdown-zookeeper:next")

    def test_with_helm(self):
        def deploy_bad_revision():
            r = self.upgrade(check=False, extraEnv=[{"name": "STEPDOWN_LOG_DIRS", "value": "/proc/data"}])
            self.assertIn("the new pod fails to start", r.stderr)
            # Its next upgrade would keep what the failed one has added, as the manual explains.
            if self.run_helm("version", "--short").stdout.startswith("v3"):
                self.run_helm("rollback", "stepdown", "--timeout=15m")

        self.live(lambda: self.upgrade("--install"), deploy_bad_revision)

    def test_with_rendered_manifests(self):
        def deploy_bad_revision():
            """Its Job cannot start, and a pod is lost meanwhile."""
            self.apply_rendered(self.values | {"image": "localhost/stepdown:"})
            self.kubectl("delete", "pod", "stepdown-1")
            c.wait_for("the new pod is stuck", lambda: "InvalidImageName" in str(self.brokers()), 120, 2)

        self.live(lambda: self.wait_job(self.apply_rendered(self.values)), deploy_bad_revision)

    def live(self, deploy, deploy_bad_revision):
        self.ca = Authority(self.client.dir)
        self.values |= VALUES | {"evictionGate": {"secretName": "gate", "caBundle": self.ca.cert.read_text(),
                                                  "token": "t" * 24}}
        self.put("ResourceQuota", "team", spec={"hard": QUOTA})
        self.put_secrets("first", {"former": "x"})
        deploy()
        self.wait_brokers(3)
        self.judged = self.enterContext(JudgedPods(self, self.ca.cert))
        self.judged.start()
        loads = self.start_secure_loads()
        self.note("installed")

        self.upgrade_images(deploy)
        self.change_secrets()
        before = self.uids()
        deploy_bad_revision()
        deploy()
        self.wait_brokers(3)
        self.assert_up_to_date()
        self.assertEqual(len(before & self.uids()), 2)
        self.note("reverted a bad revision")
        self.evict_with_slow_followers()

        findings, history = self.judged.findings(), self.judged.history
        self.note(f"{len(history.acknowledged)} judged writes, {len(history.rejected)} rejected, "
                  f"stops {[stop.record.get('verdict') for stop in history.stops]}, findings {findings}")
        self.assert_no_loss(loads)
        self.assertEqual((findings, history.lost(), history.rejected), ([], [], []))
        self.assertGreaterEqual(len(history.stops), 5)

    def start_secure_loads(self):
        settings = self.client.dir / "client.properties"
        settings.write_text(f"security.protocol=SASL_SSL\nssl.ca.location={self.ca.cert}\nsasl.mechanism=PLAIN\n"
                            f"sasl.username={USER}\nsasl.password={PASSWORD}\n")
        return self.start_loads(rate=20, env=os.environ | {"STEPDOWN_COMMAND_CONFIG": str(settings)})

    def put_secrets(self, version, users):
        """Returns the certificate."""
        names = f"DNS:*.stepdown-brokers.{self.namespace}.svc,DNS:stepdown-gate.{self.namespace}.svc"
        certificate, key = (path.read_text() for path in self.ca.issue(version, names=names))
        for name in ("tls", "gate"):
            self.put_secret(name, {"tls.crt": certificate, "tls.key": key, "ca.crt": self.ca.cert.read_text()})
        self.put_secret("users", {"broker": version} | users)
        self.put_secret("admin", {"token": version})
        self.put_secret("digest", {"digest": f"kafka:{version}"})
        return certificate

    def upgrade_images(self, deploy):
        self.values |= {"image": "localhost/stepdown:next",
                        "zookeeper": VALUES["zookeeper"] | {"image": "localhost/stepdown-zookeeper:next"}}
        deploy()
        servers = [pod for name, pod in self.pods(self.namespace).items() if "zookeeper" in name]
        self.assertEqual([is_ready(pod) for pod in servers], [True] * 3)
        self.assertEqual([pod["spec"]["containers"][0]["image"].split(":")[1]
                          for pod in (*servers, *self.brokers().values())], ["next"] * 6)
        self.note("upgraded both images")

    def wait_events(self, *texts):
        def are_reported():
            events = self.kubectl("get", "events", "--field-selector=reason=SecretIgnored").stdout
            return all(text in events for text in texts)

        c.wait_for(f"events report {texts}", are_reported, 180, 3)

    def status_for(self, token):
        return self.in_broker(self.namespace, "curl", "-so", "/dev/null", "-w", "%{http_code}", "-X", "DELETE", "-H",
                              f"Authorization: Bearer {token}", "http://127.0.0.1:9644/v1/brokers/99/drain")

    def change_secrets(self):
        self.put_secret("admin", {"token": ""})
        self.wait_events("admin.token.file")
        stranger, key = (path.read_text() for path in Authority(self.client.dir, "other").issue("stranger"))
        self.put_secret("tls", {"tls.crt": stranger, "tls.key": key, "ca.crt": self.ca.cert.read_text()})
        self.put_secret("admin", {"token": "first"})
        self.wait_events("trust store does not accept")
        certificate = self.put_secrets("second", {"empty": "", "later": "y"})
        self.wait_events("password of user broker", "ZooKeeper digest", "entry of user empty")
        c.wait_for("the users have changed", lambda: "later" in (users := self.stepdown("users", "list"))
                   and "former" not in users, 180, 3)
        c.wait_for("the old token is rejected", lambda: self.status_for("first") == "401", 180, 3)
        self.assertNotEqual(self.status_for("second"), "401")
        c.wait_for("every listener has the new certificate", lambda: all(
            ssl.get_server_certificate((pod["status"]["podIP"], port)) == certificate
            for pod in self.brokers().values() for port in (9092, 9443)), 180, 3)
        self.note("changed every Secret")

    def evict_with_slow_followers(self):
        leader = self.judged.history.views[-1].partitions[TOPIC, 0].leader
        uid = self.brokers()[f"stepdown-{leader}"]["metadata"]["uid"]
        path, responses = f"/api/v1/namespaces/{self.namespace}/pods/stepdown-{leader}/eviction", []

        def evict():
            responses.append(self.judged.api.call("POST", path, {
                "apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": f"stepdown-{leader}"}}))
            return responses[-1].ok

        with self.judged.slow_followers(leader):
            self.judged.witnesses.burst(96)
            c.wait_for("the eviction is admitted", evict, 300, 2)
            self.wait_brokers(3, replacing={uid})
        self.assertIn("eviction-gate.stepdown.internal", responses[0].message)
        self.note(f"evicted a leader with slow followers after {len(responses)} requests")


if __name__ == "__main__":
    unittest.main()
