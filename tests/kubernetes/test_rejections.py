"""Hooks and rolls whose credentials are rejected: real brokers, and a fake API server."""

import json
import subprocess
import unittest
from unittest import mock

import cluster as c
import fake_kube
from harness import ClusterCase


class TokenCluster(c.Cluster):
    """The brokers and the sidecars have separate copies of the token."""

    def up(self, brokers, sidecars, config, sidecar_config):
        self.dir.mkdir(parents=True, exist_ok=True)
        for name in ("brokers", "sidecars"):
            (self.dir / name).write_text("first")
        super().up(brokers, sidecars, config | {"admin.token.file": str(self.dir / "brokers")},
                   sidecar_config | {"admin.token.file": str(self.dir / "sidecars")})


class Token(ClusterCase):
    cluster_class = TokenCluster

    def test_a_hook_waits_until_the_new_token_has_reached_it(self):
        self.cluster.create_topic("orders", 3, 3)
        config, log = ("--config", self.cluster[1].dir / "sidecar.yaml"), self.dir / "hook.log"
        for token, meanwhile, options in (("second", "first", ()), ("third", "", ("--socket", ""))):
            (self.cluster.dir / "brokers").write_text(token)
            self.assertEqual(self.cluster.client("drain", "--wait", *config).returncode, 1)
            (self.cluster.dir / "sidecars").write_text(meanwhile)
            with log.open("w") as output:
                hook = subprocess.Popen([self.cluster.build / "sidecar/cli/stepdown", "drain", "--wait",
                                         "--before-stop", "--result-file", self.dir / "stop.json", *config, *options],
                                        stderr=output)
            self.addCleanup(hook.kill)
            c.wait_for("the hook says why it waits", lambda: "returned 401" in log.read_text(), 60)
            (self.cluster.dir / "sidecars").write_text(token)
            self.assertEqual(hook.wait(60), 0)
            self.assertIsNone(json.loads((self.dir / "stop.json").read_text())["unprotected"])
            self.assertEqual(self.cluster.client("drain", "--undo", *config).returncode, 0)


class Roll(ClusterCase):
    def roll(self, admitted):
        """@admitted precedes each request to the API server."""
        self.kube = fake_kube.FakeKube(self.cluster)
        self.addCleanup(self.kube.close)
        self.kube.revision = "broker-2"
        (self.dir / "hosts").write_text("".join(f"{b.id} broker-{b.id}\n" for b in self.cluster.brokers))
        with mock.patch.object(fake_kube.Handler, "admitted", admitted):
            return self.cluster.client(
                "roll", "--statefulset", "broker", "--namespace", "ns", "--kube-server", self.kube.url, "--hosts",
                self.dir / "hosts", "--state", self.dir / self.id(), "--endpoints", self.cluster.endpoints(),
                timeout=240)

    def test_the_first_request_of_each_kind_may_be_rejected(self):
        seen = set()

        def admitted(request):
            is_repeated = request.path in seen
            seen.add(request.path)
            return is_repeated or request.refuse(403 if len(seen) % 2 else 401, "no roles yet")

        r = self.roll(admitted)
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        self.assertEqual({pod["revision"] for pod in self.kube.pods.values()}, {"broker-2"})

    def test_a_revision_that_arrives_during_a_drain_stops_no_broker(self):
        def admitted(request):
            if "dryRun" in request.path:
                self.kube.revision = "broker-3"
            return True

        r = self.roll(admitted)
        self.assertEqual((r.returncode, self.kube.evictions), (80, []), r.stdout + r.stderr)
        self.assertRegex(r.stdout, "(?s)has changed during the roll.*returning it to service")


if __name__ == "__main__":
    unittest.main()
