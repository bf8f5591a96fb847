"""The ensemble, tunnel and backup of docs/operating/zookeeper.md, from its code blocks and the shipped files."""

import os
import re
import shutil
import socket
import subprocess
import unittest

import cluster as c
import manual_page
from certificates import Authority
from harness import ClusterCase, Load
from stock_kafka import JVM
from zk_client import ZooKeeperClient, ZooKeeperError

TIER = "release"
SERVERS = (1, 2, 3)
PAGE = manual_page.read("operating/zookeeper.md")
FILES = c.ROOT / "units/ansible/roles/stepdown_cluster/files"
CLASSPATH = re.search(r"CLASSPATH=(.*)", (FILES / "zookeeper.service").read_text())[1]


def block(source, replacements):
    """@source: a shipped file, or the language of a code block."""
    text = (FILES / source).read_text() if "." in source else re.search(rf"(?s)```{source}\n(.*?)```", PAGE)[1]
    return re.sub("|".join(map(re.escape, replacements)), lambda m: str(replacements[m[0]]), text)


class TunnelledCluster(c.Cluster):
    def identity(self, ca, name):
        cert, key = ca.issue(name, names=f"IP:127.0.0.1,DNS:{name}")
        cert.write_text(key.read_text() + cert.read_text())
        return cert

    def spawn(self, name, *command):
        with open(self.dir / f"{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self, name):
        self.processes[name].kill()
        self.processes.pop(name).wait()

    def start_server(self, n):
        self.spawn(f"zk{n}", "java", *JVM, "-Dzookeeper.preAllocSize=1024", "-cp", CLASSPATH,
                   "org.apache.zookeeper.server.quorum.QuorumPeerMain", self.dir / f"zk{n}/zoo.cfg")

    def start_tunnel(self, name, ports, changes=None):
        """Returns the value of zookeeper.connect."""
        local = {f"1218{n}": ports[n] for n in SERVERS}
        remote = {f"zk{n}:2281": f"127.0.0.1:{self.secure_ports[n]}" for n in SERVERS}
        config = self.dir / f"{name}.conf"
        config.write_text(block("tunnel.conf", (changes or {}) | local | remote | {"/etc/stunnel": self.dir}))
        self.spawn(name, "stunnel4", config)
        return block("yaml", local).split()[1]

    def start_zookeeper(self):
        self.processes, ca = {}, Authority(self.dir)
        self.secure_ports, self.local_ports = ({n: c.free_port() for n in SERVERS} for _ in range(2))
        peers = {f"zk{n}:2888:3888": f"127.0.0.1:{c.free_port()}:{c.free_port()}" for n in SERVERS}
        self.identity(ca, "broker")
        self.zookeeper = self.start_tunnel("tunnel", self.local_ports)
        for n in SERVERS:
            home = self.dir / f"zk{n}"
            home.mkdir()
            (home / "myid").write_text(str(n))
            (home / "zoo.cfg").write_text(block("zoo.cfg", peers | {
                "/var/lib/zookeeper": home, "/etc/zookeeper/server.pem": self.identity(ca, f"zk{n}"),
                "/etc/zookeeper/ca.pem": ca.cert,
                "2281": f"{self.secure_ports[n]}\nsecureClientPortAddress=127.0.0.1"}))
            self.start_server(n)
        self.await_ensemble()

    def stop_zookeeper(self):
        for name in list(self.processes):
            self.kill(name)

    def await_ensemble(self):
        """Returns the leader's number."""
        def leads(n):
            try:
                with socket.create_connection(("127.0.0.1", self.local_ports[n]), 10) as s, s.makefile() as response:
                    s.sendall(b"mntr\n")
                    return "zk_synced_followers\t2" in response.read()
            except OSError:
                return False

        return c.wait_for("two followers are in sync", lambda: next(filter(leads, SERVERS), None), interval=0.5)


class Tunnel(ClusterCase):
    sidecars, cluster_class, config = False, TunnelledCluster, {}

    def registrations(self):
        with ZooKeeperClient(self.cluster.zookeeper.split(",")[0], 60) as zk:
            return [zk.get(f"/brokers/ids/{b.id}") for b in self.cluster.brokers]

    def topics(self, address, timeout="60s"):
        return self.cluster.client("topics", "list", "--zookeeper", address, "--timeout", timeout, timeout=120)

    def test_brokers_stay_registered_without_a_server_and_through_a_tunnel_restart(self):
        cluster, before = self.cluster, self.registrations()
        cluster.create_topic("t", 3, 3, min_insync_replicas=2)
        with Load(cluster, "t", rate=200) as load:
            leader = cluster.await_ensemble()
            cluster.kill(f"zk{leader}")
            cluster.kill("tunnel")
            load.wait_acked(100)
            cluster.start_tunnel("tunnel", cluster.local_ports)
            c.wait_for("the controller accepts a drain", lambda: self.drain(2)[0] < 300, interval=0.5)
            self.wait_drained(2)
            self.undo(2)
            load.wait_acked(100)
        shutil.rmtree(cluster.dir / f"zk{leader}/version-2")
        cluster.start_server(leader)
        cluster.await_ensemble()
        self.assertEqual(self.registrations(), before)
        self.assertIn("topic: t\t", self.topics(f"127.0.0.1:{cluster.local_ports[leader]}").stdout)
        for broker in cluster.brokers:
            self.assertNotIn("zookeeper-restored", broker.log)

    def test_plain_text_and_wrong_certificates_are_rejected(self):
        cluster = self.cluster
        self.assertEqual(self.topics(f"127.0.0.1:{cluster.secure_ports[1]}", "2s").returncode, 69)
        cluster.identity(Authority(cluster.dir, "other"), "stranger")
        for name, changes, cause in (("host", {"checkHost = zk": "checkHost = other"}, "Subject checks failed"),
                                     ("issuer", {"ca.pem": "other.pem"}, "certificate verify failed"),
                                     ("client", {"broker.pem": "stranger.pem"}, "alert")):
            address = cluster.start_tunnel(name, {n: c.free_port() for n in SERVERS}, changes)

            def rejected(name=name, address=address, cause=cause):
                self.assertEqual(self.topics(address, "2s").returncode, 69)
                return cause in (cluster.dir / f"{name}.log").read_text()

            c.wait_for(f"the tunnel logs: {cause}", rejected)

    def test_z_a_backup_of_a_running_server_restores_the_cluster(self):
        cluster, backup = self.cluster, self.dir / "backup"
        cluster.create_topic("kept", 2, 3)
        subprocess.run(["kcat", "-b", cluster.bootstrap, "-Pt", "kept"], input=b"v\n" * 100, check=True)
        subprocess.run(["sh", "-ec", block("sh", {"/etc/zookeeper/conf": cluster.dir / f"zk{cluster.await_ensemble()}",
                                                  "/var/backups/zookeeper": backup})], check=True)
        for broker in cluster.brokers:
            broker.kill()
            (broker.dir / "data/.stepdown_inventory").unlink(missing_ok=True)
        for n in SERVERS:
            cluster.kill(f"zk{n}")
        for n in SERVERS:
            shutil.rmtree(cluster.dir / f"zk{n}/version-2")
            shutil.copytree(backup, cluster.dir / f"zk{n}/version-2")
            cluster.start_server(n)
        cluster.await_ensemble()
        r = cluster.client("recover-metadata", "--zookeeper", cluster.zookeeper, "--execute", "--timeout", "2min",
                           *(b.dir / "data" for b in cluster.brokers), timeout=300)
        self.assertEqual(r.returncode, 0, r.stderr)
        self.start_stopped()
        self.assertEqual(self.count_records("kept"), 100)


class RecoveryWithAcls(ClusterCase):
    sidecars, cluster_class = False, TunnelledCluster

    @classmethod
    def config(cls, broker: c.Broker) -> dict[str, object]:
        digest = broker.cluster.dir / "digest"
        if not digest.exists():
            digest.write_text("stepdown:secret\n")
        return {"zookeeper.digest.file": str(digest), "zookeeper.set.acl": True,
                "zookeeper.connect": f"{broker.cluster.zookeeper}/safe"}

    def command(self, *args: object, status: int = 0, login: bool = True) -> str:
        env = {"STEPDOWN_ZOOKEEPER_DIGEST_FILE": str(self.cluster.dir / "digest")} if login else {}
        r = self.cluster.client(*args, "--zookeeper", f"{self.cluster.zookeeper}/safe", env=os.environ | env,
                                timeout=300)
        self.assertEqual(r.returncode, status, r.stderr)
        return r.stdout + r.stderr

    def test_an_ensemble_that_lost_its_data_gets_protected_znodes_again(self) -> None:
        cluster, dirs = self.cluster, [b.dir / "data" for b in self.cluster.brokers]
        cluster.create_topic("kept", 2, 3)
        subprocess.run(["kcat", "-b", cluster.bootstrap, "-Pt", "kept"], input=b"v\n" * 100, check=True)
        self.command("users", "set", "bob", "--password-file", cluster.dir / "digest")
        c.wait_for("a backup has the user",
                   lambda: any("users/bob" in path.read_text() for path in dirs[0].glob(".stepdown_metadata")))
        for broker in cluster.brokers:
            broker.kill()
        for n in SERVERS:
            cluster.kill(f"zk{n}")
        for n in SERVERS:
            shutil.rmtree(cluster.dir / f"zk{n}/version-2")
            cluster.start_server(n)
        cluster.await_ensemble()

        self.command("recover-metadata", "--execute", *dirs)

        bare = shutil.copytree(dirs[0], self.dir / "bare", ignore=shutil.ignore_patterns(".stepdown_*"))
        self.assertIn("DIGEST_FILE", self.command("recover-metadata", "--execute", bare, status=1, login=False))
        with ZooKeeperClient(cluster.zookeeper.split(",")[0], 60) as zk:
            self.assertEqual(zk.children("/safe/brokers/topics"), ["kept"])
            self.assertRaises(ZooKeeperError, zk.get, "/safe/config/users/bob")
            self.assertRaises(ZooKeeperError, zk.delete, "/safe/config/topics/kept")
        self.start_stopped()
        self.assertEqual(self.count_records("kept"), 100)
        self.assertIn("bob", self.cluster.client("users", "list", "--bootstrap", cluster.bootstrap).stdout)


if __name__ == "__main__":
    unittest.main()
