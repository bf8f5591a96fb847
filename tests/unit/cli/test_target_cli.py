#!/usr/bin/env python3
"""Which cluster a subcommand works on, with two fake admin APIs: the host's own and another.

Usage: test_target_cli.py STEPDOWN SIDECAR FAKE_CONTROLLER
"""

import json
import os
import socketserver
import subprocess
import sys
import threading
import unittest
from pathlib import Path

from sidecar_case import SidecarCase

CLOSED = "127.0.0.1:1"
# The command gets the caller's ID back. As a mapped root it would distrust /, whose real owner has no ID there.
WITH_HOST_FILE = f'mount --bind "$0" /etc && exec unshare --map-user={os.geteuid()} --map-group={os.getegid()} "$@"'
UNSHARE = ("unshare", "--mount", "--map-root-user")
PROBE = subprocess.run([*UNSHARE, "sh", "-c", WITH_HOST_FILE, "/etc", "true"], capture_output=True, text=True,
                       check=False)


@unittest.skipIf(PROBE.returncode, f"mount namespaces are not permitted: {PROBE.stderr.strip()}")
class TargetTest(SidecarCase):
    programs = tuple(sys.argv[1:4])

    def setUp(self):
        super().setUp()
        self.other = self.cluster("other")
        self.local = self.cluster("local")
        self.alias = f"http://127.0.0.1:{self.ports[1]}"
        del self.env["STEPDOWN_SIDECAR_ADMIN_ENDPOINTS"], self.env["STEPDOWN_SIDECAR_DRAIN_DEADLINE"]
        self.etc = Path(self.dir, "etc")
        (self.etc / "stepdown").mkdir(parents=True)
        self.configure(f"broker.id: 1\nadmin.endpoints: {self.local}\ndrain.deadline: 7min\n")
        self.other_file = Path(self.dir, "other.yaml")
        self.other_file.write_text(f"broker.id: 1\nadmin.endpoints: {self.other}\nbroker.unit: ''\n")

    def cluster(self, name):
        self.fake(servers=[{"role": "controller", "cluster_id": name}] * 2, leaders=2)
        return f"http://127.0.0.1:{self.ports[0]}"

    def configure(self, text):
        (self.etc / "stepdown/sidecar.yaml").write_text(text)

    def start_sidecar(self):
        self.sidecar({"STEPDOWN_SIDECAR_ADMIN_ENDPOINTS": self.local, "STEPDOWN_SIDECAR_BROKER_ID": "1"})

    def tool(self, *args, **env):
        """Runs in a mount namespace, in which the default configuration file is the test's."""
        command = (*UNSHARE, "sh", "-c", WITH_HOST_FILE, self.etc, self.programs[0], *args)
        return self.finish(self.spawn(*command, env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE))

    def succeed(self, *args, **env):
        status, out, err = self.tool(*args, **env)
        self.assertEqual(status, 0, out + err)
        return out

    def state_of(self, cluster, *args, **change):
        self.ports = [int(cluster.rpartition(":")[2])]
        return self.state(*args, **change)

    def requests(self, cluster, part):
        return [r for r in self.state_of(cluster)["requests"] if part in r["path"]]

    def sidecar_state(self):
        return self.ask({"op": "status"})["status"]["state"]

    def test_an_invalid_file_of_a_kafka_host_is_reported_instead_of_the_default_address(self):
        self.set("ADMIN_ENDPOINTS", f"http://{CLOSED}")
        for text, message in (
                (f"broker.kind: kafka\nbootstrap.servers: {CLOSED}\nbroker.unit: a: b\n",
                 r"/etc/stepdown/sidecar.yaml:3: not valid YAML: .*write lines of the form 'key: value'"),
                (f"broker.kind: kafak\nbootstrap.servers: {CLOSED}\n", r"/etc/stepdown/sidecar.yaml:1: .*kafak")):
            self.configure(text)
            for command in ("cluster",), ("check", "1"), ("drains",), ("drain", "--status"), ("topics", "list"):
                with self.subTest(text=text, command=command):
                    status, _, err = self.tool(*command)
                    self.assertRegex(err, message)
                    self.assertEqual(status, 64)

    def test_a_ca_file_beside_kafka_is_reported_as_unused(self):
        query = "cluster", "--timeout", "1s", "--ca-file", "/dev/null"
        self.assertIn("--ca-file has no effect", self.tool(*query, "--bootstrap-server", CLOSED)[2])
        self.assertNotIn("--ca-file", self.tool(*query, "--endpoints", self.other)[2])

    def test_no_mode_of_drain_reaches_the_sidecar_of_another_cluster(self):
        self.start_sidecar()
        for flags, env in (
            (["--endpoints", self.other], {}),
            (["--config", self.other_file], {}),
            (["--config", "/etc/stepdown/sidecar.yaml"], {"STEPDOWN_ENDPOINTS": self.other}),
            ([], {"STEPDOWN_ENDPOINTS": self.other}),
        ):
            for mode in ("--wait", "--status", "--clear-stale", "--undo"):
                with self.subTest(flags=flags, mode=mode):
                    before = len(self.requests(self.other, "/drain"))
                    self.succeed("drain", "1", mode, *flags, **env)
                    self.assertGreater(len(self.requests(self.other, "/drain")), before)
                    self.assertEqual(self.sidecar_state(), "idle")

    def test_an_unreachable_cluster_is_not_taken_for_the_local_one(self):
        self.start_sidecar()
        for flag in ("--endpoints", "--bootstrap-server"):
            self.assertIn(self.tool("drain", "1", "--wait", "--deadline", "1s", flag, CLOSED)[0], (69, 75))
            self.assertEqual(self.sidecar_state(), "idle")

    def test_the_sidecar_serves_another_address_of_its_own_cluster(self):
        self.start_sidecar()
        self.succeed("drain", "--wait", "--endpoints", self.alias)
        self.assertEqual(self.sidecar_state(), "drained")

    def test_a_sidecar_that_names_no_cluster_is_bypassed(self):
        operations = []

        class FakeSidecar(socketserver.StreamRequestHandler):
            def handle(self):
                operations.append(json.loads(self.rfile.readline())["op"])
                self.wfile.write(b'{"ok":false,"error":"unknown_op"}\n')

        with socketserver.UnixStreamServer(self.dir + "/ctl.sock", FakeSidecar) as server:
            threading.Thread(target=server.serve_forever, daemon=True).start()
            self.succeed("drain", "1", "--wait", "--endpoints", self.other)
            server.shutdown()
        self.assertEqual(operations, ["cluster"])

    def test_a_hook_protects_its_own_broker_whatever_the_environment_names(self):
        elsewhere = {"STEPDOWN_ENDPOINTS": self.other, "STEPDOWN_BOOTSTRAP": CLOSED}
        for flags, env in ((["--before-stop"], {}), ([], self.exec_stop(self.main_process()))):
            self.succeed("drain", "--wait", *flags, **elsewhere, **env)
            self.assertEqual(self.state_of(self.local)["leaders"], 0)
        self.succeed("drain", "--clear-stale", **elsewhere)
        self.assertEqual(self.requests(self.other, "/v1/"), [])

    def test_the_hosts_broker_id_and_deadline_apply_only_to_its_cluster(self):
        status, _, err = self.tool("drain", "--wait", "--endpoints", self.other)
        self.assertEqual(status, 64, err)
        self.assertEqual(self.requests(self.other, "/drain"), [])
        for cluster, query in ((self.other, ""), (self.alias, "budget_ms=420000")):
            self.tool("check", "1", "--endpoints", cluster)
            self.assertEqual(self.requests(cluster, "/check")[0]["query"], query)

    def test_the_hosts_token_goes_only_to_its_cluster(self):
        (self.etc / "token").write_text("secret\n")
        self.configure(f"admin.endpoints: {self.local}\nadmin.token.file: /etc/token\n")
        roll = ("roll", "--dry-run", "--host-command", "true", "--state", self.dir + "/roll")
        for command in (("drain", "1", "--wait"), ("demote", "1"), roll):
            for cluster, tokens in ((self.other, set()), (self.alias, {"Bearer secret"})):
                before = len(self.requests(cluster, "/v1/"))
                result = self.tool(*command, "--endpoints", cluster)
                sent = {r["token"] for r in self.requests(cluster, "/v1/")[before:]}
                self.assertEqual(sent, {None} | tokens, (command, result))

    def test_a_change_needs_proof_or_a_named_token_while_the_hosts_broker_is_down(self):
        (self.etc / "token").write_text("secret\n")
        self.configure(f"admin.endpoints: http://{CLOSED}\nadmin.token.file: /etc/token\n")
        roll = ("roll", "--dry-run", "--host-command", "true", "--state", self.dir + "/roll")
        for command in (("drain", "1", "--wait"), ("demote", "1"), roll):
            for env in ({}, {"STEPDOWN_SIDECAR_ADMIN_TOKEN_FILE": "/etc/token"}):
                before = len(self.requests(self.other, "/v1/"))
                result = self.tool(*command, "--endpoints", self.other, **env)
                sent = {r["token"] for r in self.requests(self.other, "/v1/")[before:]}
                self.assertEqual(sent - {None}, {"Bearer secret"} if env else set(), (command, result))

    def test_a_query_sends_the_hosts_token_only_with_proof_of_the_cluster(self):
        (self.etc / "token").write_text("secret\n")
        self.fake(servers=[{"role": "controller", "cluster_id": "local", "closed": True}])
        closed = f"http://127.0.0.1:{self.ports[0]}"
        del self.env["STEPDOWN_SIDECAR_ADMIN_ENDPOINTS"]
        for own, tokens in ((f"http://{CLOSED}", {None}), (self.local, {None, "Bearer secret"})):
            self.configure(f"admin.endpoints: {own}\nadmin.token.file: /etc/token\n")
            result = self.tool("cluster", "--endpoints", closed)
            self.assertEqual({r["token"] for r in self.requests(closed, "/v1/")}, tokens, result)

    def test_flags_come_before_the_environment_and_that_before_the_file(self):
        def found(*flags, **env):
            return json.loads(self.succeed("cluster", "--json", *flags, **env))["cluster_id"]

        self.assertEqual(found(), "local")
        self.assertEqual(found(STEPDOWN_ENDPOINTS=self.other), "other")
        self.assertEqual(found("--endpoints", self.local, STEPDOWN_ENDPOINTS=self.other), "local")
        self.assertEqual(found("--config", self.other_file, STEPDOWN_ENDPOINTS=self.local), "local")
        self.assertEqual(found("--config", self.other_file, STEPDOWN_BOOTSTRAP=CLOSED), "other")
        for command in (("cluster",), ("check", "1"), ("topics", "list")):
            for name in ("STEPDOWN_BOOTSTRAP", "STEPDOWN_ENDPOINTS"):
                self.assertIn(CLOSED, self.tool(*command, **{name: CLOSED})[2], (command, name))
        self.configure(f"broker.kind: kafka\nbootstrap.servers: {CLOSED}\n")
        self.assertIn(CLOSED, self.tool("topics", "list")[2])
        self.assertEqual(found(STEPDOWN_ENDPOINTS=self.other), "other")

    def test_the_doctor_rejects_the_sidecar_of_another_cluster(self):
        self.start_sidecar()
        status, out, err = self.tool("doctor", "--json", "--config", self.other_file)
        self.assertEqual(status, 80, err)
        self.assertIn("serves another cluster", out)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
