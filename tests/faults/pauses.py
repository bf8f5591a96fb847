"""Planned operations while one part pauses, with three ZooKeeper servers and the default timeouts.

Sleeps here set the length or the moment of a pause. They never wait for a result.
"""

import atexit
import contextlib
import functools
import json
import shutil
import signal
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import cluster as c
import network
import zk_txnlog
from faults import Faults
from judge import Span, Stop
from loaded_cluster import LoadedCluster, require
from pause_judges import AttributedAcks, Settings
from rigs.ensemble import EnsembleCluster, Server, paused, three_servers
from shared_zookeeper import delete_tree
from workloads import REPLICAS
from zk_client import ZooKeeperClient

PAUSE = {
    "part": ("zookeeper-follower", "zookeeper-leader", "zookeeper-link", "broker-link", "disk", "controller",
             "sidecar"),
    "of": ("leader", "leader", "successor"),
    "seconds": (0.3, 2, 6, 8, 10),
    "begins": ("before", "before", "during"),
}
OPERATIONS = ("stop_by_hook", "stop_by_sigterm", "restart_and_return", "drain_then_undo", "elect_preferred", "demote",
              "reassign", "shut_down")
PAUSES = dict.fromkeys(OPERATIONS, (1, PAUSE))
FENCES_S = 6  # with a stall of the machine, such a pause can reach broker.health.timeout.ms
JUDGES = (AttributedAcks, Settings)


class PausableBroker(network.NamespacedBroker):
    def configure(self, extra: dict[str, Any]) -> None:
        shim = self.build / "tests/support/libio_fault.so"
        require(shim.exists(), f"{shim} is missing: build it, without sanitizers")
        self.env = {"LD_PRELOAD": str(shim), "IO_FAULT": str(self.dir / "io-fault")}
        # The other modes shorten the timeouts, which would turn most pauses into failures.
        super().configure({key: value for key, value in extra.items() if not key.endswith(".ms")})

    @contextlib.contextmanager
    def disk_paused(self) -> Iterator[None]:
        (self.dir / "io-fault").write_text(f"hang:/b{self.id}/data/")
        try:
            yield
        finally:
            (self.dir / "io-fault").unlink()


@functools.cache
def shared_servers(parent: Path) -> list[Server]:
    """They last as long as this process, because new JVMs cost more CPU time than the rest of a schedule."""
    directory = Path(tempfile.mkdtemp(prefix="stepdown-ensemble-", dir=parent))
    atexit.register(shutil.rmtree, directory)
    servers = three_servers(directory, network.ZOOKEEPER)
    for server in servers:
        atexit.register(server.kill)
    return servers


class PausableCluster(EnsembleCluster, network.NamespacedCluster):
    broker_class = PausableBroker

    def make_servers(self) -> list[Server]:
        return shared_servers(self.dir.parent)

    def stop_zookeeper(self) -> None:
        """Only saves their files with the schedule's."""
        for server in self.servers:
            shutil.copytree(server.dir, self.dir / server.dir.name)

    def prepare_for_next(self) -> bool:
        leader = self.zookeeper_leader()
        for broker in self.brokers:
            broker.end_session()
            broker.unplug()
        with ZooKeeperClient(leader.address, 60) as zk:
            for name in set(zk.children("/")) - {"zookeeper"}:
                delete_tree(zk, f"/{name}")
        last = max(txn.zxid for server in self.servers for txn in zk_txnlog.read(server.dir / "log"))
        for server in self.servers:
            zk_txnlog.begin_after(server.dir / "log", last)
        return True


@dataclass
class Pause:
    part: contextlib.AbstractContextManager[None]
    seconds: float
    begins: str
    leader: c.Broker  # the operation takes leadership from this broker
    successor: c.Broker
    victims: list[c.Broker]  # whose disk or session the pause affects
    is_of_controller: bool


class Pauses(Faults):
    def __init__(self, loaded: LoadedCluster, seed: int, note: Callable[[str], None]) -> None:
        super().__init__(loaded, seed, note)
        self.acks, self.settings = loaded.workloads
        self.controller = self.cluster.controller()
        self.may_fail: set[int] = set()  # the brokers that this step has paused for long enough

    def run_step(self, name: str, parameters: dict[str, Any]) -> None:
        self.acks.history.checkpoints.append(time.monotonic())
        self.loaded.expect_identical_replicas()  # so that this step cannot lose a record of the previous one
        offsets = {broker: len(broker.log) for broker in self.cluster.brokers}
        self.may_fail.clear()
        try:
            getattr(self, f"paused_{name}")(self.choose_pause(name, **parameters))
            self.loaded.expect_healthy()
        finally:
            logged = {i for broker, offset in offsets.items() for i in self.fenced(broker, broker.log[offset:])}
            for fenced in self.may_fail & logged:
                self.note(f"broker {fenced} was fenced")
                self.acks.history.failures.append(Span(fenced, self.acks.history.checkpoints[-1], time.monotonic()))

    def fenced(self, broker: c.Broker, log: str) -> Iterator[int]:
        """A log can only withdraw an excuse: a broker that has outlasted its pause has not failed."""
        for line in log.split("\n")[:-1]:
            if '"event":"zk-session-over"' in line:
                yield broker.id
            elif '"event":"broker-stepped-down"' in line:
                yield json.loads(line)["broker"]

    def choose_pause(self, operation: str, part: str, of: str, seconds: float, begins: str) -> Pause:
        cluster, controller = self.cluster, self.cluster.controller()
        slow = {"zookeeper-follower": cluster.broker_on_follower(),
                "controller": controller}.get(part, self.rng.choice(cluster.brokers))
        other = self.rng.choice([b for b in cluster.brokers if b is not slow])
        leader, successor = (slow, other) if of == "leader" else (other, slow)
        stopping = successor if operation == "restart_and_return" else leader
        self.note(f"leader {leader.id}, successor {successor.id}, controller {controller.id}")
        parts = {
            "zookeeper-follower": cluster.server_of(slow).paused(),
            "zookeeper-leader": cluster.zookeeper_leader().paused(),
            "zookeeper-link": network.dropping([(slow, network.ZOOKEEPER)]),
            "broker-link": network.dropping([(slow, other.host), (other, slow.host)]),
            "disk": slow.disk_paused(),
            "controller": self.controller_paused(),
            "sidecar": paused(stopping.pid("sidecar")),
        }
        same_server = [b for b in cluster.brokers if cluster.server_of(b) is cluster.server_of(slow)]
        victims = {"zookeeper-follower": same_server, "zookeeper-leader": cluster.brokers,
                   "zookeeper-link": [slow], "disk": [slow]}
        return Pause(parts[part], seconds, begins, leader, successor, victims.get(part, []), part == "controller")

    @contextlib.contextmanager
    def controller_paused(self) -> Iterator[None]:
        """The operation may have replaced the controller, or be about to end its process."""
        process = self.controller.process
        process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            process.send_signal(signal.SIGCONT)

    def cross(self, pause: Pause, operation: Callable[[], object]) -> None:
        """Runs the operation, the pause and changes of topics concurrently, until all have ended."""
        def after(delay_s: float, action: Callable[..., object], *arguments: object) -> None:
            time.sleep(delay_s)
            action(*arguments)

        self.controller = self.cluster.controller()
        if pause.seconds >= FENCES_S:
            self.may_fail = {self.controller.id} if pause.is_of_controller else {b.id for b in pause.victims}
        with ThreadPoolExecutor(4) as pool:
            # A transfer takes milliseconds. If the pause is first, the first new topic precedes the transfer too.
            tasks = [pool.submit(after, 0.2 if pause.begins == "before" else 0, operation)]
            time.sleep(0 if pause.begins == "before" else self.rng.uniform(0, 0.05))
            with pause.part:
                self.note("the pause begins")
                tasks.append(pool.submit(self.settings.create, self.controller))
                tasks += [pool.submit(after, self.rng.uniform(0, pause.seconds), action,
                                      self.rng.choice(self.cluster.brokers))
                          for action in (self.settings.create, self.settings.change)]
                time.sleep(pause.seconds)
            self.note("the pause ends")
        self.cluster.zookeeper_leader()
        for task in tasks:
            task.result()

    def hook(self, broker: c.Broker, *flags: str, verdict: str = "drained") -> dict[str, Any]:
        result, record = self.loaded.run_drain(broker, *flags)
        if record.get("unprotected") is not None:
            self.note(text := f"the stop of broker {broker.id} is unprotected: {record['unprotected']}")
            # A shutdown waits only for seconds. Any other stop can outlast a pause that does not fence its broker.
            require(verdict == "cluster-stop" or broker.id in self.may_fail, text)
        else:
            require(record.get("verdict") == verdict and result.returncode == 0,
                    f"the drain of broker {broker.id} returned {record.get('verdict')} with status "
                    f"{result.returncode}, expected {verdict}: {(result.stdout + result.stderr)[-500:]}")
        self.loaded.verdicts.append(record["verdict"])
        return record

    def stop_unit(self, broker: c.Broker, *flags: str, verdict: str = "drained") -> None:
        self.acks.history.stops.append(stop := Stop(broker.id, time.monotonic()))
        stop.record = self.hook(broker, "--before-stop", *flags, verdict=verdict)
        self.loaded.terminate(broker)
        stop.exited = time.monotonic()

    def command(self, *arguments: object) -> None:
        """An operator repeats a command that a pause has made fail."""
        def succeeds() -> bool:
            r = self.cluster.client(*arguments, timeout=150)
            if r.returncode:
                self.note(f"{arguments[0]} exited with status {r.returncode}: {r.stderr.strip()[-200:]}")
            return not r.returncode

        c.wait_for(f"stepdown {arguments[0]} succeeds", succeeds, interval=1)

    # --- the operations ---

    def paused_stop_by_hook(self, pause: Pause) -> None:
        self.cross(pause, lambda: self.stop_unit(pause.leader))
        pause.leader.start()

    def paused_stop_by_sigterm(self, pause: Pause) -> None:
        self.cross(pause, lambda: self.loaded.terminate(pause.leader))
        pause.leader.start()

    def paused_restart_and_return(self, pause: Pause) -> None:
        self.command("preferred-election", "--bootstrap", self.cluster.bootstrap)
        self.stop_unit(pause.successor, "--restart")
        pause.successor.start()
        if pause.begins == "before":  # otherwise it may still be catching up
            self.cluster.wait_in_sync()
        self.cross(pause, lambda: c.wait_for("the drain slot is free", self.loaded.slot_is_free))

    def paused_drain_then_undo(self, pause: Pause) -> None:
        def operation() -> None:
            self.hook(pause.leader)
            self.command("drain", "--undo", "--config", pause.leader.dir / "sidecar.yaml")

        self.cross(pause, operation)

    def paused_elect_preferred(self, pause: Pause) -> None:
        self.life.reassign(self.acks.topic, REPLICAS)  # a leader that remains a replica keeps its partition
        self.cross(pause, lambda: self.command("preferred-election", "--bootstrap", self.cluster.bootstrap))

    def paused_demote(self, pause: Pause) -> None:
        demote = ("demote", pause.leader.id, "--endpoints", self.cluster.endpoints())
        self.cross(pause, lambda: self.command(*demote))
        self.command(*demote, "--undo")

    def paused_reassign(self, pause: Pause) -> None:
        others = [b.id for b in self.cluster.brokers if b is not pause.leader]
        self.cross(pause, lambda: self.life.reassign(self.acks.topic, REPLICAS, among=others))
        self.life.reassign(self.acks.topic, REPLICAS)

    def paused_shut_down(self, pause: Pause) -> None:
        def operation() -> None:
            self.hook(pause.leader, "--cluster-shutdown", verdict="cluster-stop")
            for broker in sorted(self.cluster.brokers, key=lambda b: b is not pause.leader):
                self.stop_unit(broker, verdict="cluster-stop")

        self.cross(pause, operation)
        self.start(self.cluster.brokers)
