"""A log directory that has failed so completely that its replicas cannot be deleted."""

import json
import unittest

import cluster as c
import kafka_wire as k
from harness import PATIENT, ClusterCase
from kafka_link import Link


class UndeletedReplica(ClusterCase):
    sidecars = False

    @staticmethod
    def config(broker):
        directories = {"log.dirs": f"{broker.dir}/data,{broker.dir}/second"} if broker.id == 2 else {}
        return PATIENT | directories | {"replica.high.watermark.checkpoint.interval.ms": 500}

    def reassign(self, partition, replicas):
        plan = self.dir / "plan.json"
        plan.write_text(json.dumps({"partitions": [{"topic": "idle", "partition": partition, "replicas": replicas}]}))
        r = self.cluster.client("reassign", "--reassignment-json-file", plan, "--execute", "--additional",
                                "--bootstrap", self.cluster[1].address)
        self.assertEqual(r.returncode, 0, r.stderr)

    def test_it_does_not_replace_the_sound_replicas_when_it_is_assigned_again(self):
        def state():
            return next(p for p in self.cluster.partitions("idle") if p["partition"] == partition)

        victim, second = self.cluster[2], self.cluster[2].dir / "second"
        self.place("idle", [[1, 2]] * 2, min_isr=1)
        partition = int(c.wait_for("a replica is there", lambda: list(second.glob("idle-*")))[0].name[-1])
        with Link(self.cluster[1], 60) as link:
            self.assertEqual(link.produce("idle", k.batch([b"kept"]), partition=partition)["error"], 0)
        second.rename(second.with_suffix(".aside"))
        second.write_text("")
        self.place("trigger", [[1, 2]] * 4, min_isr=1)
        c.wait_for("the replica has left the ISR", lambda: state()["isr"] == [1])
        self.reassign(partition, [1, 3])
        c.wait_for("it has moved", lambda: state()["replicas"] == [1, 3] and "replica-not-deleted" in victim.log)

        failures = victim.log.count("replica-offline")
        self.reassign(partition, [2])
        c.wait_for("the replica is offline again", lambda: victim.log.count("replica-offline") > failures)
        self.assertEqual((state()["leader"], sorted(state()["isr"])), (1, [1, 3]))
        with Link(self.cluster[1], 60) as link:
            self.assertEqual(link.offset("idle", -1, partition=partition)[2], 1)


if __name__ == "__main__":
    unittest.main()
