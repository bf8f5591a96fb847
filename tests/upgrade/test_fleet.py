"""A controller of each release inherits several holders of the drain slot, and a demotion."""

import unittest

import cluster as c
import release
from harness import PATIENT, DrainCase
from zk_client import ZooKeeperClient

TIER = "release"
ONE_RACK = {"broker.rack": "a", "drain.slot.max.unavailable": 2}


class FirstRelease(DrainCase):
    commit = release.FIRST
    brokers = 4
    sidecars = False
    config = staticmethod(lambda b: PATIENT | (ONE_RACK if b.id in (1, 4) else {}))

    def elect_one_of(self, *brokers):
        while self.cluster.controller().id not in brokers:
            epoch = c.wait_for("a controller responds", lambda: self.cluster.get("/v1/cluster"))["controller_epoch"]
            with ZooKeeperClient(self.cluster.zookeeper) as z:
                z.delete("/controller")
            c.wait_for("another term", lambda e=epoch: all(
                (b.try_get("/v1/cluster") or {}).get("controller_epoch", 0) > e for b in self.cluster.brokers))

    def request_restart(self, broker):
        return self.ask_controller("PUT", f"/v1/brokers/{broker}/drain?intent=restart", {})[0]

    def test_it_admits_no_stop_until_every_holder_is_back_and_keeps_the_demotion(self):
        try:
            old = release.build(self.commit)
        except release.NoHistoryError as e:
            self.skipTest(str(e))
        for broker in (self.cluster[2], self.cluster[3]):
            broker.kill(missed=True)
            broker.build = old
            broker.start()
        self.place("t", [[1, 2, 3], [4, 3, 2]])
        self.elect_one_of(1, 4)
        self.assertEqual(self.ask_controller("PUT", "/v1/brokers/4/demotion", {})[0], 200)
        self.assertEqual([self.request_restart(b) for b in (1, 4)], [200, 200])

        self.elect_one_of(2, 3)
        for holders in ([1, 4], [4]):
            c.wait_for(f"{holders} hold it", lambda h=holders: [x["broker"] for x in self.slot()["holders"]] == h)
            self.assertEqual(self.request_restart(2), 429)
            self.undo(holders[0])
        c.wait_for("the next stop is admitted", lambda: self.request_restart(2) == 200)

        self.elect_one_of(1, 4)
        self.assertEqual([d["broker"] for d in self.cluster.get("/v1/cluster")["demotions"]], [4])


class SecondRelease(FirstRelease):
    commit = release.SECOND


class ThirdRelease(FirstRelease):
    commit = release.THIRD


if __name__ == "__main__":
    unittest.main()
