"""A ZooKeeper ensemble as in production: three servers, the default timing, and fsync.

A single server hides stale reads, and cannot pause for only one broker. Use `cluster_class = EnsembleCluster`:

    broker = cluster.broker_on_follower()
    with cluster.server_of(broker).paused():
        ...
"""

import contextlib
import os
import re
import signal
import socket
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path

import cluster as c

JAVA = ("java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData",
        "-XX:CompileThresholdScaling=10",  # saves a quarter of the CPU time of a start
        "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Dorg.slf4j.simpleLogger.showDateTime=true",
        "-Dzookeeper.jmx.log4j.disable=true", "-Dzookeeper.preAllocSize=1024",
        "-cp", "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar")
USUAL_TIMERS = ("tickTime=2000", "initLimit=10", "syncLimit=5", "maxSessionTimeout=60000")


def recommended_timers() -> list[str]:
    manual = (c.ROOT / "docs/operating/zookeeper.md").read_text(encoding="utf-8")
    return re.findall(r"^(?:tickTime|\w+Limit|\w+SessionTimeout)=\d+$", manual, re.M)


@contextlib.contextmanager
def paused(pid: int) -> Iterator[None]:
    """The process stalls, as in a garbage collection."""
    try:
        c.freeze(pid)
        yield
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)


class Server:
    timers: Sequence[str] = USUAL_TIMERS
    launcher: Sequence[str] = ()

    def __init__(self, directory: Path, number: int, host: str) -> None:
        self.dir, self.id, self.host, self.port = directory, number, host, c.free_port()
        self.address = f"{host}:{self.port}"
        self.membership = f"server.{number}={host}:{c.free_port()}:{c.free_port()}"
        self.process: subprocess.Popen[bytes] | None = None

    def configure(self, members: list[Server]) -> None:
        (self.dir / "data").mkdir(parents=True, exist_ok=True)
        (self.dir / "data/myid").write_text(str(self.id))
        (self.dir / "zoo.cfg").write_text("\n".join([
            *self.timers, "maxClientCnxns=0",
            f"dataDir={self.dir}/data", f"dataLogDir={self.dir}/log", f"clientPortAddress={self.host}",
            f"clientPort={self.port}", "admin.enableServer=false", "4lw.commands.whitelist=srvr,mntr,cons",
            *(member.membership for member in members), ""]))

    def start(self) -> None:
        with open(self.dir / "zookeeper.log", "ab") as log:
            self.process = subprocess.Popen(
                [*self.launcher, *JAVA, "org.apache.zookeeper.server.quorum.QuorumPeerMain", self.dir / "zoo.cfg"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def paused(self) -> contextlib.AbstractContextManager[None]:
        """After ten seconds (syncLimit), the other servers continue without this one."""
        assert self.process
        return paused(self.process.pid)

    def mode(self) -> str | None:
        """Returns "leader" or "follower", or None while the server does not serve."""
        with (contextlib.suppress(OSError), socket.create_connection((self.host, self.port), 10) as s,
              s.makefile() as response):
            s.sendall(b"srvr")
            if match := re.search(r"^Mode: (\w+)$", response.read(), re.M):
                return match[1]
        return None


def three_servers(directory: Path, host: str) -> list[Server]:
    return [Server(directory / f"zk{i}", i, host) for i in (1, 2, 3)]


class EnsembleCluster(c.Cluster):
    """Each broker uses one server only: broker 1 the first, broker 2 the second, and so on in turn."""

    def __init__(self, directory: Path, build: Path | None = None) -> None:
        super().__init__(directory, build)
        self.servers = self.make_servers()
        self.pins: dict[int, Server] = {}

    def make_servers(self) -> list[Server]:
        return three_servers(self.dir, self.zookeeper_host)

    def start_zookeeper(self) -> None:
        self.zookeeper = self.servers[0].address  # so that down() also cleans up after a failed start
        for server in self.servers:
            if not server.dir.exists():
                server.configure(self.servers)
            if not server.process:
                server.start()
        self.zookeeper_leader()

    def stop_zookeeper(self) -> None:
        for server in self.servers:
            server.kill()

    def zookeeper_leader(self) -> Server:
        """Waits until all servers serve. `zookeeper` and the directory zk then name the leader, which is current."""
        modes = c.wait_for("the ensemble serves", lambda: all(m := [s.mode() for s in self.servers])
                           and m.count("leader") == 1 and m, interval=0.2)
        leader: Server = self.servers[modes.index("leader")]
        self.zookeeper = leader.address
        (self.dir / "zk").unlink(missing_ok=True)
        (self.dir / "zk").symlink_to(leader.dir)
        return leader

    def server_of(self, broker: c.Broker) -> Server:
        return self.pins.get(broker.id) or self.servers[(broker.id - 1) % len(self.servers)]

    def zookeeper_for(self, broker: c.Broker) -> str:
        return self.server_of(broker).address

    def pin(self, broker: c.Broker, server: Server) -> None:
        """Takes effect when the broker next starts."""
        file = broker.dir / "broker.yaml"
        file.write_text(file.read_text().replace(self.zookeeper_for(broker), server.address))
        self.pins[broker.id] = server

    def broker_on_follower(self) -> c.Broker:
        """A broker whose server can pause without stalling the ensemble or the controller."""
        needed = (self.zookeeper_leader(), self.server_of(self.controller()))
        return next(b for b in self.brokers if self.server_of(b) not in needed)


class UnpinnedCluster(EnsembleCluster):
    """Every broker knows all servers, as in production."""

    def zookeeper_for(self, _broker: c.Broker) -> str:
        return ",".join(server.address for server in self.servers)
