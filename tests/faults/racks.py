"""Demotions and concurrent stops, on six brokers in three racks."""

import cluster as c
from controller_history import History
from faults import Faults, concurrently
from loaded_cluster import require
from network import ZOOKEEPER, NamespacedCluster, dropping
from rigs.fleet import rack_of
from workloads import Idle

RACKS = {
    "restart_by_rack": (3, {"placement": ("unchanged", "random"), "controller": ("stays", "moves")}),
    "demote": (3, {"then": ("restart", "kill", "move_controller")}),
    "leave": (2, {"by": ("drain", "kill")}),
    "read_without_zookeeper": (1, {}),
}


class RackedCluster(NamespacedCluster):
    def up(self, brokers, config):
        super().up(brokers,
                   config=lambda b: config(b) | {"broker.rack": rack_of(b), "drain.slot.max.unavailable": 2,
                                                 "replica.selector.class": "RackAwareReplicaSelector"})


class RackFaults(Faults):
    brokers = 6

    def run_demote(self, broker, *flags):
        r = self.cluster.client("demote", broker.id, *flags, "--endpoints", self.cluster.endpoints(), "--timeout", "30")
        require(r.returncode == 0, f"demote {broker.id} {flags} failed: {r.stdout}{r.stderr}")

    def leads(self, broker):
        return any(state["leader"] == broker.id for state in History(self.cluster).states.values())

    def restart_by_rack(self, placement, controller):
        """After a random reassignment, brokers of one rack may share a partition."""
        def restart_one(broker):
            self.loaded.stop(broker, "--restart", sigterm_after_s=2)  # so that verdicts overlap
            if controller == "moves" and broker is brokers[0]:
                self.life.move_controller()
            broker.start()

        if placement == "random":
            self.reassign("nothing")
            self.loaded.expect_healthy()
        brokers = self.choose("all")
        concurrently(restart_one, brokers)

    def read_without_zookeeper(self):
        """A leader and its follower must not send a consumer to each other."""
        idle = next(w for w in self.loaded.workloads if isinstance(w, Idle))
        with dropping([(b, ZOOKEEPER) for b in self.cluster.brokers]):
            c.wait_for("all leases have expired",
                       lambda: not any(b.request("GET", "/v1/broker")[1]["lease_valid"] for b in self.cluster.brokers))
            for rack in {rack_of(b) for b in self.cluster.brokers}:
                records = idle.kcat("-C", "-e", "-q", "-X", f"client.rack={rack}").split()
                require(len(set(records)) == idle.acked, f"a consumer in {rack} has missed records")

    def demote(self, then):
        (broker,) = self.choose("one")
        self.run_demote(broker)
        require(not self.leads(broker), f"broker {broker.id} is reported as demoted, but leads")
        if then == "restart":
            self.restart("all")
        elif then == "kill":
            self.kill("one", "together", "intact")
        else:
            self.life.move_controller()
        self.loaded.expect_healthy()
        c.wait_for(f"broker {broker.id} leads nothing", lambda: not self.leads(broker), 30, 0.5)
        self.run_demote(broker, "--undo")

    def leave(self, by):
        """Another broker restarts meanwhile, and its verdict must hold without the leaving one."""
        def act(broker):
            if broker is leaving:
                self.loaded.expect_progress()
            if broker is leaving and by == "kill":
                broker.kill(missed=True)
            else:
                self.loaded.stop(broker, "--restart")
            broker.start()
            if broker is leaving:
                self.loaded.admitted.discard(leaving.id)
                self.run_demote(leaving, "--undo")

        leaving, other = self.choose("two")
        self.run_demote(leaving, "--leaving")
        self.loaded.admitted.add(leaving.id)
        concurrently(act, [leaving, other])
