"""Stops, crashes, volumes, users and external clients of the broker's chart (release_case.py)."""

import re
import time
import unittest

import cluster as c
from control_plane import NODE_ADDRESS
from existing_unit import commands
from helm_case import host
from host_cluster import run
from release_case import OWN_ZOOKEEPER, ReleaseCase

TIER = "monthly"
PROMPT_S = 200  # a stop that waits for a turn takes 780 s


class Shutdowns(ReleaseCase):
    def wait_until_gone(self, what):
        began = time.monotonic()
        c.wait_for("the brokers are gone", lambda: not self.brokers(), PROMPT_S, 1)
        self.note(f"{what}: {time.monotonic() - began:.0f} s, {[stop['verdict'] for stop in self.stops()]}")

    def test_scaling_to_0_is_a_shutdown_even_with_a_broker_missing(self):
        self.install()
        loads = self.start_loads()
        self.upgrade(replicas=0)
        self.wait_until_gone("scale to 0")
        self.assertEqual([(s["verdict"], s["unprotected"]) for s in self.stops()], [("cluster-stop", None)] * 3)
        self.upgrade(replicas=3)
        self.wait_brokers(3)
        self.assert_no_loss(loads, writes_may_fail=True)

        self.kubectl("cordon", "node-1")
        self.addCleanup(self.kubectl, "uncordon", "node-1")
        self.kubectl("delete", "pod", "stepdown-2")
        self.assertIn("stepdown decommission 2",
                      self.kubectl("scale", "statefulset/stepdown", "--replicas=2", check=False).stderr)
        self.kubectl("scale", "statefulset/stepdown", "--replicas=0")
        self.wait_until_gone("scale to 0 without broker 2")
        self.assertEqual([stop["verdict"] for stop in self.stops(2)], ["cluster-stop"] * 2)

    def test_an_uninstallation_beside_another_zookeeper_loses_nothing(self):
        self.install()
        loads = self.start_loads()
        self.run_helm("uninstall", "stepdown")
        self.wait_until_gone("uninstallation")
        self.install()
        self.assert_no_loss(loads, writes_may_fail=True)

    def test_uninstalling_is_a_shutdown_even_with_a_broker_down(self):
        self.install()
        self.stepdown("topics", "create", "orders", "--partitions", 3, "--replication-factor", 3)
        for change, broker in (("scale", "--replicas=2"), 2), (("patch", '-p={"spec":{"ordinals":{"start":1}}}'), 0):
            self.assertIn(f"decommission {broker}", self.kubectl(*change, "statefulset/stepdown", check=False).stderr)
        self.put("ResourceQuota", "no-brokers", spec={"hard": {"limits.memory": "1500Mi"}})
        self.kubectl("delete", "pod", "stepdown-2")
        self.run_helm("uninstall", "stepdown")
        self.wait_until_gone("uninstallation without broker 2")
        self.assertEqual([stop["verdict"] for stop in self.stops(2)], ["cluster-stop"] * 2)

    def test_deleting_the_namespace_with_its_zookeeper_loses_nothing(self):
        self.import_zookeeper()
        self.install(**OWN_ZOOKEEPER)
        loads = self.start_loads()
        self.plane.kubectl("delete", "namespace", self.namespace, "--wait=false")
        self.wait_until_gone("deletion of the namespace")
        self.plane.kubectl("wait", "--for=delete", "namespace", self.namespace, "--timeout=200s")

        # The volumes are retained, and an administrator makes them available again.
        self.plane.kubectl("delete", "validatingwebhookconfiguration", f"stepdown-eviction-gate-{self.namespace}")
        for volume in self.plane.get("pv")["items"]:
            if volume["spec"]["claimRef"]["namespace"] == self.namespace:
                self.plane.kubectl("patch", "pv", volume["metadata"]["name"], "-p",
                                   '{"spec": {"claimRef": {"uid": null, "resourceVersion": null}}}')
        self.plane.kubectl("create", "namespace", self.namespace)
        self.install()
        self.assert_no_loss(loads, writes_may_fail=True)


class Crashes(ReleaseCase):
    """Each test prints the longest write stall."""

    def crash(self, kill, reason):
        self.install()
        load = self.start_loads()[0]
        load.reset_gaps()
        kill()
        status = c.wait_for("the container has restarted", lambda: (
            s := self.brokers()["stepdown-1"]["status"]["containerStatuses"][0])["restartCount"] and s, 120, 1)
        self.assertEqual(status["lastState"]["terminated"]["reason"], reason)
        self.wait_brokers(3)
        self.assertIn("dead-session-", self.kubectl("logs", "stepdown-1", "-c", "sidecar").stdout)
        self.assertIn("stepdown-1", self.kubectl("get", "events", "--field-selector=reason=BrokerCrashed").stdout)
        self.assert_no_loss([load])

    def test_sigkill_ends_the_session(self):
        self.crash(lambda: self.signal("stepdown-1", "SIGKILL"), "Error")

    def test_an_oom_kill_ends_the_session(self):
        """`tail` fills the container's memory, and the kernel chooses the broker first."""
        def exhaust_memory():
            pid = re.search(self.container("stepdown-1") + r"\s+(\d+)", self.plane.ctr("tasks", "list").stdout)[1]
            groups = dict(line.split(":")[1:] for line in self.plane.run("cat", f"/proc/{pid}/cgroup").stdout.split())
            group = f"memory{groups['memory']}" if "memory" in groups else groups[""]
            self.plane.run("sh", "-ec", f"echo 1000 >/proc/{pid}/oom_score_adj; "
                           f"echo $$ >/sys/fs/cgroup/{group}/cgroup.procs; exec tail /dev/zero", check=False)

        self.crash(exhaust_memory, "OOMKilled")


class Platform(ReleaseCase):
    def test_larger_volumes_by_the_manual(self):
        """No driver resizes these volumes, so this covers the claims, the StatefulSet and the brokers."""
        self.install()
        loads, before = self.start_loads(), self.uids()
        self.assertIn("--cascade=orphan", self.upgrade(check=False, storage={"size": "200Gi"}).stderr)
        self.kubectl("delete", "statefulset", "stepdown", "--cascade=orphan")
        fewer = self.upgrade(check=False, replicas=2, config={"default.replication.factor": 2})
        self.assertIn("would remove stepdown-2", fewer.stderr)
        self.assertIn("running brokers use PLAINTEXT", self.upgrade(check=False, tls={"secretName": "tls"}).stderr)
        self.upgrade()
        self.values_file(self.values | {"storage": {"size": "200Gi"}, "roll": {"deadlineSeconds": 999}})
        for script in commands("Larger volumes"):  # the second one goes back to the first revision
            self.plane.run("sh", "-ec", f"cd {self.client.dir}; revision=1\n" + script.replace(
                "streams", self.namespace).replace("manifests/helm/stepdown", str(self.chart)).replace(
                "values.yaml", "values.json"), env=self.env)
        self.assertNotIn("999", self.run_helm("get", "values", "stepdown").stdout)

        claims = self.plane.get("pvc", "-n", self.namespace)["items"]
        claims += self.plane.get("statefulset", "stepdown", "-n", self.namespace)["spec"]["volumeClaimTemplates"]
        self.assertEqual([claim["spec"]["resources"]["requests"]["storage"] for claim in claims], ["200Gi"] * 4)
        self.assertEqual(self.uids(), before)
        self.assert_no_loss(loads)

    def test_an_external_client_works_through_a_roll(self):
        """The client has a network of its own, from which only the node's address can be reached."""
        self.plane.spawn("proxy", self.plane.bin / "kube-proxy", f"--kubeconfig={self.plane.dir}/admin.conf",
                         "--hostname-override=node-1", "--conntrack-max-per-core=0", "--masquerade-all",
                         "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0")
        self.plane.run("sh", "-ec", f"""
            echo 1 >/proc/sys/net/ipv4/ip_forward
            ip netns add outside
            ip link add outside0 type veth peer name eth0 netns outside
            ip address add 10.80.0.1/24 dev outside0
            ip link set outside0 up
            ip -n outside address add 10.80.0.2/24 dev eth0
            ip -n outside link set eth0 up
            ip -n outside route add {NODE_ADDRESS} via 10.80.0.1""")
        tool = self.client.build / "tests/support/loadgen"
        tool.write_text(tool.read_text().replace(" -m -n ", " -m nsenter --net=/run/netns/outside "))
        self.client.bootstrap = f"{NODE_ADDRESS}:30093"

        self.install(external={"serviceType": "NodePort", "bootstrap": True, "insecure": True})
        loads, before = self.start_loads(), self.uids()
        self.upgrade(config={"num.partitions": 2})
        self.assertFalse(before & self.uids())
        self.assert_no_loss(loads)


class Secured(ReleaseCase):
    def secret(self, name, *sources):
        (self.dir / "secret.yaml").write_text(
            self.kubectl("create", "secret", "generic", name, *sources, "--dry-run=client", "-o", "yaml").stdout)
        self.kubectl("apply", "-f", self.dir / "secret.yaml")

    def can_log_in(self, user, password):
        (self.dir / "client.properties").write_text(
            f"security.protocol=SASL_SSL\nssl.ca.location={self.dir}/tls.crt\nsasl.mechanism=SCRAM-SHA-256\n"
            f"sasl.username={user}\nsasl.password={password}\n")
        r = self.plane.run(self.plane.build / "sidecar/cli/stepdown", "topics", "list", "--bootstrap",
                           f"{host(self.namespace, 0)}:9092", "--command-config", self.dir / "client.properties",
                           check=False)
        if r.returncode != 0:
            self.assertRegex(r.stderr, "(?i)authentication")
        return r.returncode == 0

    def test_shared_credentials_change_only_while_the_cluster_is_stopped(self):
        self.put_secret("users", {"broker": "one"})
        self.put_secret("digest", {"digest": 'kafka:t"w\\o'})
        self.put_secret("admin", {"token": "five"})
        self.install(replicas=2, sasl={"secretName": "users"}, admin={"secretName": "admin"},
                     zookeeper=self.values["zookeeper"] | {"secretName": "digest"},
                     config={"zookeeper.set.acl": True, "default.replication.factor": 2})
        self.stepdown("topics", "create", "orders", "--partitions", 2, "--replication-factor", 2)
        self.put_secret("users", {"broker": "three $(four)"})
        self.put_secret("digest", {"digest": "kafka:in-no-acl"})
        for replicas in (0, 2):
            self.kubectl("scale", "statefulset/stepdown", f"--replicas={replicas}")
            self.wait_brokers(replicas)
        in_use = self.in_broker(self.namespace, "sh", "-c", 'echo "$BROKER_PASSWORD"; cat /run/stepdown-sidecar/digest')
        self.assertEqual(in_use.splitlines(), ["three $(four)", 'kafka:t"w\\o'])

    def test_every_secret_together(self):
        certificate, key = self.dir / "tls.crt", self.dir / "tls.key"
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=stepdown", "-keyout", key,
            "-addext", f"subjectAltName=DNS:*.stepdown-brokers.{self.namespace}.svc", "-out", certificate)
        self.secret("tls", f"--from-file={certificate}", f"--from-file={key}", f"--from-file=ca.crt={certificate}")
        self.secret("users", "--from-literal=broker=one $(two) ${x}", "--from-literal=billing=three")
        self.secret("admin", "--from-literal=token=four-four-four-four")
        self.secret("digest", "--from-literal=digest=kafka:five")
        self.install(replicas=4, tls={"secretName": "tls"}, sasl={"secretName": "users"}, admin={"secretName": "admin"},
                     zookeeper=self.values["zookeeper"] | {"secretName": "digest"}, config={"zookeeper.set.acl": True})
        self.assertEqual(self.in_broker(self.namespace, "curl", "-so", "/dev/null", "-w", "%{http_code}", "-X", "PUT",
                                        "http://127.0.0.1:9644/v1/brokers/0/drain"), "401")

        self.stepdown("topics", "create", "orders", "--partitions", 4, "--replication-factor", 3)
        self.assertIn("3", self.stepdown("cluster"))
        self.stepdown("check", 1)
        self.stepdown("doctor")
        self.run_advice(self.kubectl("scale", "statefulset/stepdown", "--replicas=3", check=False))
        self.upgrade(replicas=3, config={"zookeeper.set.acl": True, "num.partitions": 2})
        self.assert_drained()

        self.secret("other", "--from-literal=broker=other", "--from-literal=token=other")
        for change in ({"sasl": {"secretName": "other"}}, {"admin": {"secretName": "other"}}):
            self.assertIn("upgrade with replicas=0 first", self.upgrade(check=False, **change).stderr)

        self.in_broker(self.namespace, "sh", "-c", "echo six | stepdown users set audit")
        self.assertTrue(self.can_log_in("billing", "three"))
        self.secret("users", "--from-literal=broker=one $(two) ${x}", "--from-literal=shipping=seven")
        c.wait_for("the removed user cannot log in", lambda: not self.can_log_in("billing", "three"), 180, 2)
        self.assertTrue(self.can_log_in("shipping", "seven"))

        self.upgrade(roll={"automatic": False}, config={"zookeeper.set.acl": True})
        self.roll(self.namespace)
        self.assert_up_to_date()
        self.assertTrue(self.can_log_in("audit", "six"))


if __name__ == "__main__":
    unittest.main()
