"""What a cluster lives through: one thing after another, by a seed. And who leads what meanwhile, by the brokers' own logs."""

import contextlib
import json
import os
import re
import signal
import time

import cluster as c
from traffic import Round
from zk_client import ZooKeeperClient, ZooKeeperError, close_session, password_of


class Life(Round):
    """One broker is restarted and killed; the others live as long as the soak, so that their growth can be told."""

    def __init__(self, cluster, seed):
        super().__init__(cluster, seed)
        self.mortal = self.rng.choice(cluster.brokers)
        self.outages, self.away = 0, False  # of the mortal one, on purpose
        self.counts, self.now, self.plan = {}, "", []
        self.often = {
            self.elect_preferred: 4,
            self.drain_and_return: 4,
            self.move_controller: 2,
            self.lose_session: 2,
            self.reassign: 2,
            self.pause: 1,
            self.restart: 1,
            self.kill: 1,
        }

    def round(self):
        if not self.plan:
            self.plan = self.rng.sample(list(self.often), counts=list(self.often.values()), k=sum(self.often.values()))
        event = self.plan.pop()
        self.now = event.__name__
        event()
        self.counts[self.now] = self.counts.get(self.now, 0) + 1
        self.cluster.wait_in_sync(120)
        self.ended.wait(self.rng.uniform(0, 0.5))

    # --- events ---
    def elect_preferred(self):
        self.cluster.client("preferred-election", "--bootstrap", self.cluster.bootstrap)  # again soon, whatever came of it

    def drain_and_return(self):
        b = self.rng.choice(self.cluster.brokers)
        self.ask_drain("PUT", b, lambda s: s["state"] == "drained")
        self.ask_drain("DELETE", b, lambda s: True)

    def ask_drain(self, method, b, good):
        """While another broker still has the slot, or there is no controller, it waits."""
        def done():
            try:
                status, body = self.cluster.get_any().request(method, f"/v1/brokers/{b.id}/drain", {} if method == "PUT" else None)
            except (OSError, ValueError, c.ClusterError):
                return False
            done.said = status, body
            return status == 200 and good(body)

        done.said = "nothing"
        try:
            c.wait_for(f"{method} drain of broker {b.id}", done, 120, 0.05)
        except c.ClusterError as e:
            raise c.ClusterError(f"{e}: {done.said}") from e

    def move_controller(self):
        with ZooKeeperClient(self.cluster.zookeeper) as z, contextlib.suppress(ZooKeeperError):  # there may be none
            z.delete("/controller")

    def lose_session(self):
        """ZooKeeper ends it; the broker hears of it when it asks next."""
        b = self.rng.choice(self.cluster.brokers)
        with ZooKeeperClient(self.cluster.zookeeper) as z:
            session = z.session_of(f"/brokers/ids/{b.id}")
        if session:
            close_session(self.cluster.zookeeper, session, password_of(session))
        c.wait_for(f"broker {b.id} is registered anew", lambda: self.registered_since(b, session), 60)

    def registered_since(self, b, session):
        with ZooKeeperClient(self.cluster.zookeeper) as z:
            return z.session_of(f"/brokers/ids/{b.id}") not in (0, session)

    def reassign(self, topic="moved", replicas=2, meanwhile=lambda: None, among=None):
        parts = c.wait_for("partitions are listed", lambda: self.cluster.partitions(topic))
        ids = among or [b.id for b in self.cluster.brokers]
        wanted = {p["partition"]: self.rng.sample(ids, replicas) for p in parts}
        file = self.cluster.dir / "reassign.json"
        rows = [{"topic": topic, "partition": p, "replicas": r} for p, r in wanted.items()]
        file.write_text(json.dumps({"version": 1, "partitions": rows}))
        self.tool("reassign", "--manual-assignment-json-file", file, "--execute", "--additional")
        meanwhile()
        c.wait_for("replicas have moved",
                   lambda: {p["partition"]: p["replicas"] for p in self.cluster.partitions(topic) or []} == wanted, 120)

    def pause(self):
        """A machine that stands still, for less or more than a session lasts."""
        b = self.rng.choice(self.cluster.brokers)
        b.signal(signal.SIGSTOP)
        try:
            time.sleep(self.rng.choice((0.3, 1, 4)))
        finally:
            b.signal(signal.SIGCONT)

    def restart(self):
        self.take_away()
        status = self.mortal.stop(120)
        if status != 0:
            raise c.ClusterError(f"broker {self.mortal.id} ended with status {status}")
        self.bring_back()

    def kill(self):
        self.take_away()
        self.mortal.kill()
        time.sleep(self.rng.uniform(0, 1))
        self.bring_back()

    def bring_back(self):
        self.mortal.start(wait=False)
        self.mortal.wait_running(120)
        self.away = False

    def take_away(self):
        self.outages, self.away = self.outages + 1, True

    def ended_by_itself(self, b):
        """Not running, though nobody has taken it away before, meanwhile or since."""
        outages, away = self.outages, self.away
        return not b.running() and not (b is self.mortal and (away or outages != self.outages))


class Elections:
    """Reads along in the brokers' state-change logs: who led what in which epoch."""

    line = re.compile(rb"LeaderAndIsr request \(Leader:(-?\d+),.*?LeaderEpoch:(\d+),.*for partition \[(.*)\]")

    def __init__(self, cluster, file="data/state-change.log"):
        self.files = {b.dir / file: None for b in cluster.brokers}
        self.leaders = {}  # partition: {epoch: leader}
        self.doubles = []

    def note(self, partition, epoch, leader):
        known = self.leaders.setdefault(partition, {}).setdefault(epoch, leader)
        if known != leader:
            self.doubles.append(f"epoch {epoch} of [{partition.decode()}] was led by {known} and by {leader}")

    def read_on(self, file):
        for text in file:
            if not text.endswith(b"\n"):  # the rest has not been written yet
                file.seek(-len(text), os.SEEK_CUR)
                return
            m = self.line.search(text)
            if m:
                self.note(m[3], int(m[2]), int(m[1]))

    def read(self):
        for path, file in self.files.items():
            if not file:
                file = self.files[path] = open(path, "rb")
            try:
                rotated = os.fstat(file.fileno()).st_ino != os.stat(path).st_ino
            except FileNotFoundError:  # between its two names: the next look tells
                rotated = False
            self.read_on(file)
            if rotated:
                file.close()
                self.files[path] = None

    def changes(self):
        """How often a partition got another leader than it had."""
        n = 0
        for known in self.leaders.values():
            led = [leader for _, leader in sorted(known.items()) if leader >= 0]
            n += sum(a != b for a, b in zip(led, led[1:]))
        return n
