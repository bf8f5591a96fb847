"""The clients' own test suites, which must give the published results except for RACES. They run in a
network namespace with only loopback, and their logs stay in the build directory."""

import collections
import ctypes
import json
import os
import re
import shlex
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

import cluster as c
import published
from conformance import installed, java
from downloads import librdkafka
from fakes.token_server import TokenServer
from group_link import serving_coordinator
from harness import PATIENT, ClusterCase
from host_cluster import CLONE_NEWNET
from rigs.oauth_cluster import OAuthCluster

TIER = "monthly"
AUTHORIZER = {"authorizer.class.name": "AclAuthorizer", "allow.everyone.if.no.acl.found": True}
# Races inside librdkafka's tests, by their exact message, so that any other failure of these tests still counts.
RACES = {
    "0055": "average latency .* is outside range|expected duration",  # bounds of a few milliseconds
    "0091": "consumer-6 rebalanced 3 times, max was 2",  # its heartbeat falls between the two consumers' close()
    "0103": "Expected ERR__STATE error, not _TIMED_OUT",  # 1 ms for a reply from the client's own thread
    "0113": "nonempty_assign_call_cnt to be . not",  # one member's heartbeat falls between two topic creations
    "0115": r"produce\(\) failed: Broker: Topic authorization failed",  # Metadata arrives before produce() returns
    "0150": "Expected difference to be",  # the timing of the client's own mock broker
}
# These tests leave only a few seconds for each start of a JVM.
RUN_KAFKA_TOOLS = {"0052", "0077", "0109", "0115", "0119"}


def only_lost_races(number, output):
    """A test can continue after a failure, so every failure must be a race or a consequence of one."""
    consequence = r"[Ss]ee previous errors|thread\(s\) still active in librdkafka"
    causes = [cause for cause in re.findall(r"### Test .* ###\n(.*)", output) if not re.search(consequence, cause)]
    return bool(causes) and number in RACES and all(re.search(RACES[number], cause) for cause in causes)


def setUpModule():
    java("")  # downloads what is missing
    os.environ.pop("CI", None)  # librdkafka's suite would skip 0055, which changes the counts
    if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
        raise unittest.SkipTest("creating a network namespace needs root")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


class Suite(ClusterCase):
    brokers = 1
    sidecars = False
    config = {**PATIENT, **AUTHORIZER, "num.partitions": 4, "group.min.session.timeout.ms": 1000}

    def setUp(self):
        serving_coordinator(self.cluster, "any")

    def execute(self, name, command, directory, **env):
        """Returns the exit status and the output."""
        log = self.cluster.build / "suites" / f"{name}.log"
        log.parent.mkdir(exist_ok=True)
        with log.open("w") as out:
            status = subprocess.call(["timeout", "-s", "KILL", "900", *command], cwd=installed() / directory,
                                     env={**os.environ, **env}, stdin=subprocess.DEVNULL, stdout=out, stderr=out)
        return status, log.read_text(errors="replace")

    def judge(self, suite, outcomes):
        print(f"\n{suite}: {dict(collections.Counter(outcomes.values()))}", flush=True)
        self.assertEqual(published.differences(suite, outcomes), [], f"see {self.cluster.build}/suites")


class Librdkafka(Suite):
    protocol = "classic"
    brokers = 3
    # 0113 assumes a session timeout of 6 s, and 0077 waits only 20 s for segments to be synced and compacted.
    # 0113 also reads its consumers at whole seconds, so heartbeats, which move partitions, must fall between those.
    config = {**Suite.config, "default.replication.factor": 3, "group.consumer.session.timeout.ms": 6000,
              "group.consumer.heartbeat.interval.ms": 1900, "log.cleaner.backoff.ms": 1000,
              "log.flush.offset.checkpoint.interval.ms": 1000}

    def test_suite(self):
        config = self.dir / "test.conf"
        config.write_text(f"bootstrap.servers={self.cluster.bootstrap}\n")
        patient = self.dir / "patient.conf"
        patient.write_text(config.read_text() + "test.timeout.multiplier=4\n")
        (self.dir / "bin").mkdir(exist_ok=True)
        for tool in ("Topic", "Acl"):
            script = self.dir / f"bin/kafka-{tool.lower()}s.sh"
            script.write_text(f'#!/bin/sh\nexec {shlex.join(java(f"org.apache.kafka.tools.{tool}Command"))} "$@"\n')
            script.chmod(0o755)

        def outcome(name):
            number, _, subtests = name.partition(":")
            # -L and -E leave out the tests of the client's mock broker and of its network emulator.
            status, output = self.execute(
                f"librdkafka-{self.protocol}-{name}", ["./test-runner", "-p1", "-L", "-E"], "librdkafka/tests",
                TESTS=number, LD_LIBRARY_PATH="../src:../src-cpp",
                RDKAFKA_TEST_CONF=str(patient if number in RUN_KAFKA_TOOLS else config),
                TEST_KAFKA_VERSION="4.0.0", TEST_CONSUMER_GROUP_PROTOCOL=self.protocol, SUBTESTS=subtests,
                KAFKA_PATH=str(self.dir), BROKERS=self.cluster.bootstrap)
            if status and only_lost_races(number, output):
                return "lost a race"
            return "failed" if status else "passed" if re.search(rf" {number}\S+ +\|.*PASSED", output) else "skipped"

        numbers = sorted({path.name[:4] for path in (installed() / "librdkafka/tests").glob("0???-*.c*")}, reverse=True)
        # 0081 ends at its first failure, before these, and leaves log.cleanup.policy=compact on a broker.
        numbers += ["0081:DeleteGroups", "0081:ConsumerGroup", "0081:Acls", "0081:Scram"]
        # The first three lose their races less often alone. 0113 reads running consumers one after another, and can
        # see one partition twice during a transfer. That is not tolerated, because a broker's bug looks the same.
        last = ["0055", "0113", "0115", "0081"]
        numbers = [number for number in numbers if number not in last]
        with ThreadPoolExecutor(16) as pool:
            outcomes = dict(zip(numbers, pool.map(outcome, numbers), strict=True))
        self.judge(f"librdkafka-{self.protocol}", outcomes | {number: outcome(number) for number in last})


class LibrdkafkaConsumerProtocol(Librdkafka):
    protocol = "consumer"


class LibrdkafkaOAuth(Suite):
    """The subtests that need no share groups, other grant or cloud service. They run on confluent-kafka's build of the
    library, which has OIDC."""

    brokers, cluster_class = 3, OAuthCluster
    config = {**PATIENT, "connections.max.reauth.ms": 10000}
    SUBTESTS = (("0126", "producer and consumer with oidc configuration: client_credentials"),
                ("0126", "OIDC failing with"), ("0142", "do_test_oauthbearer"), ("0142", "do_test_txn_producer"))

    def setUp(self):
        cl = self.cluster
        self.expired, self.foreign = (TokenServer(b.dir, cl.ca.issue("other")) for b in cl.brokers[:2])
        self.expired.keys, self.expired.lifetime_s = cl.tokens.keys, -60
        self.addCleanup(self.expired.stop)
        self.addCleanup(self.foreign.stop)

    def test_suite(self):
        cl = self.cluster
        (self.dir / "librdkafka.so.1").symlink_to(librdkafka())
        config = cl.properties(cl.tls_only() | {
            "bootstrap.servers": cl.bootstrap, "security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER",
            "sasl.oauthbearer.method": "oidc", "sasl.oauthbearer.token.endpoint.url": cl.tokens.url,
            "sasl.oauthbearer.client.id": "sidecar", "sasl.oauthbearer.client.secret": cl.tokens.secret,
            "https.ca.location": cl.ca.cert})
        for i, (number, subtests) in enumerate(self.SUBTESTS):
            status, output = self.execute(
                f"librdkafka-oauth-{i}", ["./test-runner", "-p1", "-L", "-E"], "librdkafka/tests", TESTS=number,
                SUBTESTS=subtests, LD_LIBRARY_PATH=f"{self.dir}:../src-cpp", RDKAFKA_TEST_CONF=str(config),
                TEST_KAFKA_VERSION="4.0.0", VALID_OIDC_URL=cl.tokens.url, INVALID_OIDC_URL=self.foreign.url,
                EXPIRED_TOKEN_OIDC_URL=self.expired.url)
            with self.subTest(subtests):
                self.assertTrue(status == 0 and re.search(f"{subtests}.*PASS", output), output[-2000:])


class ClusterFromZero(c.Cluster):
    """kafka-python's tests assume the broker ID 0."""

    def broker_class(self, cluster, number):
        return c.Broker(cluster, number - 1)


class KafkaPython(Suite):
    cluster_class = ClusterFromZero

    def test_suite(self):
        files = [f"test/integration/test_{name}_integration.py" for name in ("admin", "consumer", "producer")]
        _, output = self.execute(
            "kafka-python", [sys.executable, "-m", "pytest", "-v", "-o", "addopts=", "--timeout=120", *files],
            "kafka-python", PYTHONPATH=str(installed() / "python"), KAFKA_ROOT=str(self.dir), KAFKA_VERSION="4.3.0",
            KAFKA_URI=f"kafka://{self.cluster.bootstrap}")
        self.assertIn("[100%]", output)
        results = re.findall(r"(?m)^test/\S+::(\S+) (PASSED|FAILED|ERROR|SKIPPED)", output)
        self.judge("kafka-python", {name: result.lower().replace("error", "failed") for name, result in results})


class BrokerOnDefaultPort(c.Broker):
    def configure(self, extra):
        super().configure({**extra, "listeners": "PLAINTEXT://127.0.0.1:9092,SASL_PLAINTEXT://127.0.0.1:9093",
                           "advertised.listeners": "PLAINTEXT://localhost:9092,SASL_PLAINTEXT://localhost:9093"})
        (self.dir / "ports.json").write_text(json.dumps({**self.settings, "kafka": 9092}))


class ClusterOnDefaultPort(c.Cluster):
    broker_class = BrokerOnDefaultPort


class KafkaGo(Suite):
    cluster_class = ClusterOnDefaultPort
    config = {**PATIENT, **AUTHORIZER, "message.max.bytes": 100000000, "sasl.enabled.mechanisms": "PLAIN",
              "sasl.jaas.config": 'PlainLoginModule required user_adminplain="admin-secret";'}

    def test_suite(self):
        def outcome(name):
            command = ["./suite", "-test.v", "-test.timeout=300s", "-test.parallel=16", f"-test.run=^{name}$"]
            status, output = self.execute(f"kafka-go-{name}", command, "kafka-go", KAFKA_SKIP_NETTEST="1",
                                          KAFKA_VERSION="3.7.0")
            return "failed" if status else "skipped" if f"--- SKIP: {name} " in output else "passed"

        names = self.execute("kafka-go", ["./suite", "-test.list=^Test"], "kafka-go")[1].split()
        with ThreadPoolExecutor(4) as pool:
            self.judge("kafka-go", dict(zip(names, pool.map(outcome, names), strict=True)))


if __name__ == "__main__":
    unittest.main()
