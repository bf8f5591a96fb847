"""A peer that is frozen but still in the ISR does not make a stop safe."""

import json
import signal
import subprocess

import cluster as c
from harness import PATIENT, ClusterCase


class Follower(ClusterCase):
    config = PATIENT  # the frozen broker stays registered and in sync
    leads = False

    def test_the_stop_waits_in_the_isr_until_the_peer_responds(self):
        other = self.cluster.controller()
        stopped, frozen = (b for b in map(self.cluster.__getitem__, (1, 2, 3)) if b is not other)
        replicas = (stopped, other, frozen) if self.leads else (other, stopped, frozen)
        r = self.cluster.client("topics", "create", "--topic", "t", "--config", "min.insync.replicas=2",
                                "--replica-assignment-list", ":".join(str(b.id) for b in replicas),
                                "--bootstrap", self.cluster.bootstrap)
        self.assertEqual(r.returncode, 0, r.stderr)
        self.cluster.wait_in_sync()
        hook = [self.cluster.build / "sidecar/cli/stepdown", "drain", "--wait", "--before-stop", "--json",
                "--config", stopped.dir / "sidecar.yaml"]
        self.addCleanup(frozen.signal, signal.SIGCONT)
        frozen.freeze()
        stop = self.enterContext(subprocess.Popen(hook, stdout=subprocess.PIPE))
        self.addCleanup(stop.kill)

        c.wait_for("the stop has its first response",
                   lambda: (other.try_get(f"/v1/brokers/{stopped.id}/drain") or {}).get("state", "none") != "none")
        check = c.wait_for("the controller responds", lambda: other.try_get(f"/v1/brokers/{stopped.id}/check"))
        self.assertEqual((check["ruling"], check["gap"], check["waiting_for"], check["drain_state"]),
                         ("wait", "unsafe", 1, "waiting_for_slot"), check)
        self.assertIsNone(stop.poll())
        frozen.signal(signal.SIGCONT)
        record = json.loads(stop.communicate(timeout=120)[0])
        self.assertEqual((record["verdict"], record["unprotected"]), ("drained", None), record)


class Leader(Follower):
    leads = True
