"""What three systemd hosts live through in a long run. Host 1 is left alone, so that its growth can be measured."""

import http.client
import json
import re
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import closing

import cluster as c
from host_cluster import HostsCluster
from kafka_hosts import Host, KafkaHosts
from stock_kafka import metadata
from zk_client import ZooKeeperClient

STEADY, MORTAL = 1, (2, 3)
PATIENCE_S = 300
MEMORY_MIB = 256


class StepdownSite(HostsCluster):
    unit = "stepdown-broker"
    measured = {"broker": "stepdown-broker", "sidecar": "stepdown-sidecar"}
    host_options = ("--memory-mib", MEMORY_MIB)

    def __init__(self, directory, build):
        # Every kcat is a new producer. Its state must expire within the run, as it does after a day by default.
        super().__init__(directory, build, 3, {"producer.id.expiration.ms": 300000})

    def protect(self, i):
        self.exec(i, "systemctl", "enable", *self.measured.values())

    def own_figures(self):
        def count(path):
            return 1 + sum(count(f"{path}/{name}") for name in zk.children(path or "/"))

        with ZooKeeperClient(self.zookeeper) as zk:
            return {"znodes": count(""), "broker heap_kb": self.heap_kb()}

    def heap_kb(self):
        with closing(http.client.HTTPConnection(self.address(STEADY), 9644, timeout=PATIENCE_S)) as connection:
            connection.request("GET", "/metrics")
            metrics = connection.getresponse().read().decode()
        return int(re.search(r'^stepdown_heap_bytes{state="used"} (\d+)$', metrics, re.MULTILINE)[1]) // 1024


class KafkaSite(KafkaHosts):
    unit = "kafka"
    measured = {"sidecar": "stepdown-sidecar"}

    def protect(self, i):
        self.exec(i, "systemctl", "add-wants", "multi-user.target", self.unit)
        self.add_sidecar(i)

    def own_figures(self):
        sizes = self.hosts("net", "kcat", "-b", self.bootstrap, "-C", "-t", "__stepdown", "-e", "-q", "-f", "%S\n",
                           timeout=PATIENCE_S).stdout.split()
        return {"slot_records": len(sizes), "slot_kb": sum(map(int, sizes)) / 1024}


class HostLife:
    """Each event begins with a healthy cluster. `overruns` has, for each stop, the seconds that it waited without a
    cause."""

    def __init__(self, site, rng):
        self.site, self.rng = site, rng
        self.plan, self.counts, self.overruns = [], {}, []
        self.events = (self.restart, self.restart_two, self.restart_during_absence, self.reboot, self.kill, self.pause,
                       self.kill_sidecar)

    def next_event(self):
        self.plan = self.plan or self.rng.sample(self.events, len(self.events))
        event = self.plan.pop()
        event(*self.rng.sample(MORTAL, 2))
        self.wait_in_sync(*self.site.ids)
        self.counts[event.__name__] = self.counts.get(event.__name__, 0) + 1
        return event.__name__

    def wait_in_sync(self, *ids):
        def in_sync():
            partitions = metadata(Host(STEADY, self.site.address(STEADY))).values()
            return all(i in p["isr"] for p in partitions for i in ids if i in p["replicas"])

        c.wait_for(f"brokers {ids} are in sync", in_sync, PATIENCE_S, 0.5)

    def wait_slot_free(self):
        """A broker that fails while it still holds the slot keeps it for longer, because its leaders return later."""
        def is_free():
            report = self.site.exec(STEADY, "stepdown", "cluster", "--json", check=False).stdout
            return json.loads(report or "{}").get("slot_holders") == []

        c.wait_for("the drain slot is free", is_free, PATIENCE_S, 0.5)

    def systemctl(self, i, *args):
        self.site.hosts("exec", f"h{i}", "systemctl", *args, timeout=2 * PATIENCE_S)

    def signal(self, i, name, unit=None):
        self.systemctl(i, "kill", f"--signal={name}", "--kill-who=main", unit or self.site.unit)

    def protected_stop(self, i, before):
        """Waits until the hook has replaced the record @before, and returns the new one."""
        record = c.wait_for(f"the stop of broker {i} ends its wait",
                            lambda: (r := self.site.result(i)) != before and r, PATIENCE_S, 0.2)
        if record["unprotected"] or record["verdict"] not in ("drained", "cleared"):
            raise c.ClusterError(f"the stop of broker {i} was not protected: {record}")
        return record

    def await_release(self, returning, i, before):
        """The stop of broker @i waits for broker @returning."""
        self.wait_in_sync(returning)
        cause_ended = time.monotonic()
        self.protected_stop(i, before)
        self.overruns.append(time.monotonic() - cause_ended)

    def restart(self, i, _other):
        before = self.site.result(i)
        self.systemctl(i, "restart", self.site.unit)
        self.overruns.append(self.protected_stop(i, before)["seconds"])

    def restart_two(self, *ids):
        before = {i: self.site.result(i) for i in ids}
        with ThreadPoolExecutor() as pool:
            restarts = {pool.submit(self.systemctl, i, "restart", self.site.unit): i for i in ids}
            first = restarts[next(as_completed(restarts))]
            self.overruns.append(self.protected_stop(first, before.pop(first))["seconds"])
            self.await_release(first, *before.popitem())
            for restart in restarts:
                restart.result()

    def restart_during_absence(self, i, absent):
        before = self.site.result(i)
        self.systemctl(absent, "stop", self.site.unit)
        with ThreadPoolExecutor() as pool:
            restarting = pool.submit(self.systemctl, i, "restart", self.site.unit)
            time.sleep(self.rng.uniform(10, 40))
            has_waited = self.site.result(i) == before
            self.systemctl(absent, "start", self.site.unit)
            if not has_waited:
                raise c.ClusterError(f"broker {i} stopped while broker {absent} was down: {self.site.result(i)}")
            self.await_release(absent, i, before)
            restarting.result()

    def reboot(self, i, _other):
        before = self.site.result(i)
        self.site.exec(i, "systemctl", "reboot", check=False)  # the host may end the command
        c.wait_for(f"host {i} is off", lambda: self.site.hosts("is-off", f"h{i}", check=False).returncode == 0,
                   PATIENCE_S, 0.5)
        self.overruns.append(self.protected_stop(i, before)["seconds"])
        self.site.hosts("boot", f"h{i}")

    def kill(self, i, _other):
        self.signal(i, "KILL")
        time.sleep(self.rng.uniform(1, 20))
        self.systemctl(i, "start", self.site.unit)
        self.wait_slot_free()

    def pause(self, i, _other):
        self.signal(i, "STOP")
        time.sleep(self.rng.choice((1, 4, 15)))
        self.signal(i, "CONT")
        self.wait_slot_free()

    def kill_sidecar(self, i, other):
        self.signal(i, "KILL", self.site.measured["sidecar"])
        self.restart(i, other)
