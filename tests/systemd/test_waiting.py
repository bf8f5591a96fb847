"""Queued and blocked stops of Stepdown's broker under real systemd."""

import os
import signal
import unittest
from functools import partial

import waiting_cases as cases
from harness import Load
from host_cluster import HOSTS, HostsCluster, run
from rigs.waiting_hosts import WaitingHosts
from tiers import tier


@unittest.skipIf(run(HOSTS, "check", check=False).returncode, "no test hosts can be booted here")
class Stepdown(WaitingHosts):
    hosts_class = staticmethod(partial(HostsCluster, brokers=3, config={"controlled.shutdown.retry.backoff.ms": 1000}))
    load_class = Load
    unit, clean_verdict, start_s, hung_s = "stepdown-broker", "drained", 22, 40
    record_file = "var/lib/stepdown-broker/last-stop.json"
    broker_config, bad_line = "etc/stepdown/broker.yaml", "num.network.threads: many\n"

    @staticmethod
    def set_up_hosts(_cluster):
        """The files set only IDs, addresses and paths."""

    def overview(self):
        view = self.cluster.get("/v1/cluster")
        return {"controller_available": True, **view} if view else {}

    def lose_controller(self):
        zookeeper = int((self.cluster.dir / "zk/zookeeper.pid").read_text())
        self.addCleanup(os.kill, zookeeper, signal.SIGCONT)
        os.kill(zookeeper, signal.SIGSTOP)
        self.wait("the outage is noticed", lambda: self.cluster.exec(1, "stepdown", "check", 1, check=False).returncode)


class Queue(cases.Queue, Stepdown):
    pass


class BadConfiguration(cases.BadConfiguration, Stepdown):
    pass


class WaysOut(cases.WaysOut, Stepdown):
    pass


@tier("release")
class WaysOutOfAnOutage(cases.WaysOutOfAnOutage, Stepdown):
    pass


@tier("release")
class Operator(cases.Operator, Stepdown):
    pass


@tier("release")
class SickBroker(cases.SickBroker, Stepdown):
    pass


@tier("release")
class WholeCluster(cases.WholeCluster, Stepdown):
    pass


@tier("release")
class Reboot(cases.Reboot, Stepdown):
    pass
