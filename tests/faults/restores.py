"""ZooKeeper is restored or emptied, and stepdown recover-metadata runs while brokers start. The rules of faults.py
apply. Each step first makes changes and writes records that ZooKeeper's backup lacks."""

import contextlib
import json
import os
import shutil
import socket
import subprocess
import threading
from unittest import mock

import cluster as c
import kafka_wire as k
import network
import txn_link as t
import wrong_clock
from faults import Faults
from kafka_link import Link
from ledgers import DAY_MS, Ledger
from loaded_cluster import POLL_S, require
from workloads import REPLICAS
from zk_client import ZooKeeperClient

HOUR_S = 3600
CONFIG = {"log.retention.check.interval.ms": 100, "replica.fetch.backoff.ms": 100, "leader.forwarding.ms": 0}
ACL = {"version": 1, "acls": [{"principal": "User:a", "permissionType": "Allow", "operation": "Read", "host": "*"}]}
USER = {"version": 1, "config": {"producer_byte_rate": "1000"}}
CHOICES = {
    "absent": ("none", "stopped", "stopped", "new"),
    "end": ("stop", "kill"),
    "starts": ("before", "before", "during", "after"),
    "command": ("once", "interrupted"),
    "clocks": ("equal", "hours"),
    "replicas": ("same", "moved"),
    "dirs": ("all", "all but one"),
}
# Method of RestoreFaults: (weight, {parameter: choices})
RESTORES = {
    "restore": (12, {"backup": ("none", "running", "shutdown", "shutdown", "oldest"), **CHOICES}),
    "restore_twice": (2, {"second": ("same", "none"), "end": CHOICES["end"]}),
    "restore_and_reassign": (1, {"end": CHOICES["end"]}),
    "restore_without_a_disk": (1, {"end": CHOICES["end"]}),
}


class Orders(Ledger):
    topic = "orders"

    def expect_progress(self):
        self.put(None, self.unique(b"acknowledged"))


class Retained(Ledger):
    """Its records are older than its first retention, which is raised only after ZooKeeper's backup."""

    settings = {"retention_ms": DAY_MS}

    def __init__(self, cluster, topic):
        self.topic = topic
        super().__init__(cluster)


class RestoredBroker(network.NamespacedBroker):
    def configure(self, extra):
        super().configure({**extra, **CONFIG})

    def start(self, wait=True, config=None):
        if self.process and not self.running():
            wrong_clock.clean_up_after(self.process.pid)
        super().start(wait, config)


class RestoredCluster(network.NamespacedCluster):
    broker_class = RestoredBroker


def retention_on(broker, topic):
    """As the broker applies it."""
    with Link(broker, 60) as link:
        r = link.ask(32, 1, k.array([k.i8(2) + k.string(topic) + k.array([k.string("retention.ms")])]) + k.i8(0))
    r.i32(), r.i32()
    error, _, _, _, n = r.i16(), r.string(), r.i8(), r.string(), r.i32()
    return None if error or not n else (r.string(), r.string())[1]


def serial_in(directory):
    backup = directory / ".stepdown_metadata"
    return json.loads(backup.read_text()[9:])["serial"] if backup.exists() else 0


def interrupting_proxy(listener, target, n_requests, interrupt):
    """Relays one ZooKeeper session, and calls @interrupt @n_requests after the command has raised its fence."""
    def relay_responses():
        with contextlib.suppress(OSError):
            while data := server.recv(1 << 16):
                client.sendall(data)

    with listener.accept()[0] as client, socket.create_connection(target) as server:
        threading.Thread(target=relay_responses, daemon=True).start()
        is_fenced = False
        with contextlib.suppress(ConnectionError):  # the command may need fewer requests
            while (data := client.recv(1 << 16)) and n_requests >= 0:
                server.sendall(data)
                is_fenced |= b'"complete":false' in data
                n_requests -= is_fenced
        interrupt()


class RestoreFaults(Faults):
    brokers, has_one_history = REPLICAS, False

    def __init__(self, loaded, seed, note):
        super().__init__(loaded, seed, note)
        self.orders, self.revoked, self.env = loaded.workloads[0], [], {}
        self.left_out = None
        # With a change that no broker has recorded yet, the command could not order the histories.
        self.await_backups(lambda znodes: f"/brokers/topics/{t.STATE_TOPIC}" in znodes)
        self.back_up("oldest")

    # --- ZooKeeper ---

    def zk(self):
        return ZooKeeperClient(self.cluster.zookeeper, 60)

    def back_up(self, name):
        shutil.rmtree(self.cluster.dir / name, ignore_errors=True)
        for part in ("data", "log"):
            shutil.copytree(self.cluster.dir / "zk" / part, self.cluster.dir / name / part)

    def lose_zookeeper(self, backup):
        self.cluster.stop_zookeeper()
        for part in ("data", "log"):
            shutil.rmtree(self.cluster.dir / "zk" / part)
            if backup != "none":
                shutil.copytree(self.cluster.dir / backup / part, self.cluster.dir / "zk" / part)
        # Only the JVM gets libfaketime, whose shared memory would go with the script that starts it.
        java = self.cluster.dir / "bin" / "java"
        java.parent.mkdir(exist_ok=True)
        settings = " ".join(f"{key}={value}" for key, value in self.env["zookeeper"].items())
        java.write_text(f'#!/bin/sh\nexec env {settings} {shutil.which("java")} "$@"\n')
        java.chmod(0o755)
        with mock.patch.dict(os.environ, PATH=f"{java.parent}:{os.environ['PATH']}"):
            self.cluster.start_zookeeper()
        for broker in self.cluster.brokers:
            broker.end_session()

    def znodes(self):
        """Those that only the command or an operator changes."""
        def tree(zk, path):
            children = zk.children(path)
            return {name: tree(zk, f"{path}/{name}") for name in children} if children else zk.get(path)

        with self.zk() as zk:
            roots = {"config", "kafka-acl", "cluster"} & set(zk.children("/"))
            return {root: tree(zk, f"/{root}") for root in roots}

    def set_clocks(self, hours):
        for name in ("zookeeper", "command", *(b.id for b in self.cluster.brokers)):
            file = self.cluster.dir / f"clock-{name}"
            wrong_clock.set_offset(file, self.rng.choice((-hours, hours)) * HOUR_S)
            self.env[name] = wrong_clock.environment(file) if hours else {}
        for broker in self.cluster.brokers:
            broker.env = self.env[broker.id]

    # --- the history that is lost ---

    def running(self):
        return [b for b in self.cluster.brokers if b.running()]

    def await_backups(self, condition):
        def holds(broker):
            backup = broker.dir / "data/.stepdown_metadata"  # a new broker has none for a moment
            return backup.exists() and condition(json.loads(backup.read_text()[9:])["znodes"])

        with self.zk() as zk:  # as Kafka's tools do, after a change of their own
            zk.create("/config/changes/wake")
            zk.delete("/config/changes/wake")
        c.wait_for("the backups have the change", lambda: all(map(holds, self.running())), 60, POLL_S)

    def prepare(self):
        name = f"step{len(self.loaded.workloads)}"
        retained = Retained(self.cluster, name)
        self.loaded.workloads.append(retained)
        retained.start()
        retained.put(None, retained.unique(b"new"))  # a blank log may always be deleted
        self.revoked = [f"/kafka-acl/Topic/{name}", f"/config/users/{name}"]
        with self.zk() as zk:
            for path, data in zip(self.revoked, (ACL, USER), strict=True):
                zk.make(path, json.dumps(data).encode())
        self.await_backups(lambda znodes: znodes.keys() >= set(self.revoked))

    def change(self):
        retained = self.loaded.workloads[-1]
        c.wait_for("the controller serves", lambda: self.cluster.client(
            "configs", "alter", "--topic", retained.topic, "--add-config", "retention.ms=-1", "--bootstrap",
            self.running()[0].address).returncode == 0, 60, POLL_S)
        with self.zk() as zk:
            for path in self.revoked:
                zk.delete(path)
        self.await_backups(lambda znodes: not znodes.keys() & set(self.revoked))
        for broker in self.running():
            c.wait_for("it has the new retention", lambda b=broker: retention_on(b, retained.topic) == "-1", 60, POLL_S)
        for _ in range(3):
            retained.put(None, retained.unique(b"old"), age_ms=2 * DAY_MS)
            self.orders.expect_progress()

    def move(self, brokers, topic=None):
        """Reassigns @topic, or else this step's."""
        topic, ids = topic or self.loaded.workloads[-1].topic, [b.id for b in brokers]
        file = self.cluster.dir / "plan.json"
        file.write_text(json.dumps({"partitions": [{"topic": topic, "partition": 0, "replicas": ids}]}))
        c.wait_for("the controller accepts the plan", lambda: self.cluster.client(
            "reassign", "--reassignment-json-file", file, "--execute", "--bootstrap", brokers[0].address
        ).returncode == 0, 60, POLL_S)
        self.await_backups(lambda znodes: json.loads(znodes[f"/brokers/topics/{topic}"])["partitions"] == {"0": ids})

    def leader_epoch(self):
        with Link(t.leader(self.cluster, self.orders.topic), 60) as link:
            return link.metadata([self.orders.topic])["topics"][0]["partitions"][0]["epoch"]

    def shut_down(self, last=None):
        self.loaded.drain(self.running()[0], "--cluster-shutdown", verdicts=("cluster-stop", "drained"))
        for broker in sorted(self.running(), key=lambda b: b is last):
            self.loaded.terminate(broker)

    def end_all(self, by):
        if by == "stop":
            self.shut_down()
        for broker in self.running():
            broker.kill()

    # --- starts ---

    def try_start(self, brokers):
        """Returns those that run. The others must name the command."""
        for broker in brokers:
            broker.start(wait=False)
        for broker in brokers:
            try:
                broker.wait_running()
            except c.ClusterError:
                require(not broker.running() and "recover-metadata" in broker.log[-3000:], broker.log[-500:])
        return [b for b in brokers if b.running()]

    def write_on_the_branch(self, broker):
        """More records than the lost history has, with acks=1, which promises nothing below min.insync.replicas."""
        def leads():
            rows = self.cluster.partitions(self.orders.topic)
            return rows and rows[0]["leader"] == broker.id

        def accepts():
            with Link(broker, 60) as link:
                return link.produce(self.orders.topic, k.batch([b"unacknowledged"] * 10), acks=1)["error"] == 0

        c.wait_for(f"broker {broker.id} leads", leads, 60, POLL_S)
        c.wait_for(f"broker {broker.id} accepts records", accepts, 60, POLL_S)

    @contextlib.contextmanager
    def service_manager(self):
        def restart():
            while not done.wait(0.2):
                for broker in self.cluster.brokers:
                    if not broker.running():
                        broker.start(wait=False)

        done, thread = threading.Event(), threading.Thread(target=restart)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    # --- the command ---

    def command(self, address, *flags):
        dirs = [d for b in self.cluster.brokers
                if b is not self.left_out and ((d := b.dir / "data") / "meta.properties").exists()]
        return subprocess.Popen(
            [self.cluster.build / "sidecar/cli/stepdown", "recover-metadata", "--zookeeper", address, "--execute",
             *flags, *dirs], env=os.environ | {"STEPDOWN_ZOOKEEPER_DIGEST_FILE": ""} | self.env["command"], text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def interrupt_command(self):
        host, port = self.cluster.zookeeper.split(":")
        with socket.create_server((host, 0)) as listener:
            listener.settimeout(60)
            process = self.command(f"{host}:{listener.getsockname()[1]}")
            interrupting_proxy(listener, (host, int(port)), self.rng.randrange(90), process.kill)
        process.communicate()

    def recover(self, *flags, refusal=None):
        before = self.znodes() if refusal else None
        process = self.command(self.cluster.zookeeper, *flags)
        output = process.communicate(timeout=120)[0]
        self.note(output.splitlines()[-1])
        require(process.returncode == (1 if refusal else 0) and (refusal or "") in output, output)
        require(not refusal or self.znodes() == before, "the command has refused, but changed ZooKeeper")

    def remove_new_cluster(self, broker):
        """As the manual says, if a broker with an empty disk has started in an empty ZooKeeper."""
        self.recover(refusal="cluster")
        self.loaded.terminate(broker)
        shutil.rmtree(broker.dir / "data")
        self.lose_zookeeper("none")

    def expect_recovered(self, epoch):
        def runs(broker):
            status = broker.try_get("/v1/broker")
            return status and status["state"] == "running"

        with self.service_manager():
            c.wait_for("all brokers run", lambda: all(map(runs, self.cluster.brokers)), 60, POLL_S)
            self.set_clocks(0)
            self.cluster.wait_in_sync(interval=POLL_S)
        require(self.leader_epoch() > epoch, f"the leader epoch has gone back from {epoch}")
        znodes = json.dumps(self.znodes(), default=bytes.decode)
        require("User:a" not in znodes and "byte_rate" not in znodes, f"a deleted user or ACL is back: {znodes}")
        require(str(DAY_MS) not in znodes, f"an outdated retention is back: {znodes}")

    # --- steps ---

    def lose_history(self, backup, away, end, move_to=None):
        """@away, a broker or None, misses everything after the backup. Returns the last leader epoch."""
        self.prepare()
        if backup == "shutdown":
            self.shut_down(last=away)
        elif away:
            self.loaded.terminate(away)
        self.back_up(backup if backup != "oldest" else "unused")
        self.try_start([b for b in self.cluster.brokers if b is not away and not b.running()])
        if move_to:
            self.move(move_to)
        self.change()
        epoch = self.leader_epoch()
        self.end_all(end)
        return epoch

    def restore(self, backup, absent, end, starts, command, clocks, replicas, dirs):
        first, *others = self.choose("all")
        epoch = self.lose_history(backup, first if absent == "stopped" else None, end,
                                  others if replicas == "moved" else None)
        self.left_out = None if dirs == "all" else first
        if absent == "new":
            shutil.rmtree(first.dir / "data")
        self.set_clocks(5 if clocks == "hours" else 0)
        self.lose_zookeeper(backup)
        if starts == "before":
            if self.try_start([first]) and (backup, absent) == ("shutdown", "stopped"):
                self.write_on_the_branch(first)
            require(not self.try_start(others), "a broker runs on a ZooKeeper that lacks its changes")
            if (backup, absent) == ("none", "new"):
                self.remove_new_cluster(first)
        is_restarted = starts != "after" and (backup, absent) != ("none", "new")
        with self.service_manager() if is_restarted else contextlib.nullcontext():
            if command == "interrupted":
                self.interrupt_command()
            self.recover()
        self.left_out = None
        self.expect_recovered(epoch)
        if replicas == "moved":
            self.move([*others, first])
            self.cluster.wait_in_sync(interval=POLL_S)
            require('"stray-replica"' not in first.log, "the recovery has cost the log of a moved replica")

    def restore_twice(self, second, end):
        """A broker runs on the first restore, so the second leaves two histories that ZooKeeper does not know."""
        first, *others = self.choose("all")
        epoch = self.lose_history("shutdown", first, end)
        self.set_clocks(0)
        self.lose_zookeeper("shutdown")
        first.start()
        self.write_on_the_branch(first)
        self.await_backups(bool)
        if end == "stop":
            _, record = self.loaded.run_drain(first, "--cluster-shutdown")
            require((record.get("verdict"), record.get("gap")) == ("cluster-stop", "records_at_risk"),
                    f"the shutdown does not report the records that no follower has: {record}")
            self.loaded.terminate(first)
        else:
            first.kill()
        self.lose_zookeeper("shutdown" if second == "same" else "none")
        require(not self.try_start(self.cluster.brokers), "a broker runs on a ZooKeeper that has gone back in time")
        self.recover(refusal="--from-broker")
        self.recover("--from-broker", str(others[0].id))
        self.expect_recovered(epoch)

    def restore_and_reassign(self, end):
        """The lost history has only records. The branch moves them to the one broker that lacks them."""
        first, *others = self.choose("all")
        self.shut_down(last=first)
        self.back_up("shutdown")
        self.try_start(others)
        self.orders.expect_progress()
        epoch = self.leader_epoch()
        self.end_all(end)
        self.set_clocks(0)
        self.lose_zookeeper("shutdown")
        first.start()
        self.move([first], self.orders.topic)
        self.recover(refusal="--from-broker")
        self.recover("--from-broker", str(others[0].id))
        self.expect_recovered(epoch)

    def restore_without_a_disk(self, end):
        """A broker starts without its disk until its serial number hides the restore. Then the disk returns."""
        first = self.choose("all")[0]
        epoch = self.lose_history("shutdown", None, end)
        self.set_clocks(0)
        self.lose_zookeeper("shutdown")
        data = first.dir / "data"
        disk = data.rename(first.dir / "unmounted")
        while serial_in(data) <= serial_in(disk):
            first.start()
            c.wait_for("it has a backup", lambda: serial_in(data), 60, POLL_S)
            first.kill(missed=True)
        shutil.rmtree(data)
        disk.rename(data)
        require(not self.try_start([first]), "a broker runs on a ZooKeeper that lacks its changes")
        self.recover()
        self.expect_recovered(epoch)
