#!/usr/bin/env python3
"""The sidecar's configuration in life: TLS and token towards the controller, SIGHUP, the platform's limits.

Usage: test_settings.py STEPDOWN SIDECAR FAKE_CONTROLLER
"""

import json
import os
import signal
import subprocess
import sys
import unittest

from certificates import Authority
from sidecar_case import SidecarCase, wait_until


class SettingsTest(SidecarCase):
    programs = tuple(sys.argv[1:4])

    def write(self, name, text):
        path = os.path.join(self.dir, name)
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)
        return path

    # --- towards the controller ---

    def test_a_drain_over_tls_shows_a_certificate_and_believes_only_the_named_ca(self):
        ca = Authority(self.dir)
        cert, key = map(str, ca.issue("server"))
        client_cert, client_key = map(str, ca.issue("client"))
        server = {"role": "controller", "cert": cert, "key": key, "client_ca": str(ca.cert)}
        self.fake(servers=[server, {"role": "closed"}])
        self.set("ADMIN_TLS_CA_FILE", str(ca.cert))
        self.set("ADMIN_TLS_CERT_FILE", client_cert)
        self.set("ADMIN_TLS_KEY_FILE", client_key)
        sidecar = self.sidecar()
        status, out, err = self.finish(self.drain("--wait", "--json"))
        self.assertEqual((status, json.loads(out)["verdict"]), (0, "drained"), err)
        sidecar.terminate()
        sidecar.wait()

        other = Authority(self.dir, "other")
        self.set_impatient()
        self.set("ADMIN_TLS_CA_FILE", str(other.cert))  # by itself, without a sidecar
        status, out, err = self.finish(self.drain("--wait", "--json"))
        self.assertEqual((status, json.loads(out)["verdict"]), (69, "no-controller"), err)

    # --- SIGHUP ---

    def test_sighup_reads_token_and_settings_anew(self):
        self.fake(leaders=2)
        token = self.write("token", "first\n")
        config = self.write("sidecar.yaml", f"admin.token.file: {token}\nbroker.id: 1\n")
        sidecar = self.spawn(self.programs[1], "--config", config, stderr=subprocess.PIPE)
        wait_until("the control socket", lambda: self.ask({"op": "status"}))
        self.write("token", "second\n")
        self.write("sidecar.yaml", f"admin.token.file: {token}\nbroker.id: 2\ndeadline.policy: proceed\n")
        sidecar.send_signal(signal.SIGHUP)
        said = []
        wait_until("the reload", lambda: said.append(sidecar.stderr.readline()) or "reloaded" in said[-1])
        self.assertTrue([s for s in said if "reload-needs-restart" in s and '"broker.id"' in s], said)
        self.assertEqual(self.finish(self.drain("--wait"))[0], 0)
        puts = [r for r in self.state()["requests"] if r["method"] == "PUT" and r["path"].endswith("/drain")]
        self.assertEqual({r["token"] for r in puts}, {"Bearer second"})

    def test_sighup_with_a_wrong_file_changes_nothing(self):
        self.fake(leaders=2)
        config = self.write("sidecar.yaml", "broker.id: 1\n")
        sidecar = self.spawn(self.programs[1], "--config", config, stderr=subprocess.PIPE)
        wait_until("the control socket", lambda: self.ask({"op": "status"}))
        self.write("sidecar.yaml", "broker.id: 1\ndeadline.policy: perhaps\n")
        sidecar.send_signal(signal.SIGHUP)
        line = wait_until("the refusal", lambda: (s := sidecar.stderr.readline()) and "reload-failed" in s and s)
        self.assertIn("deadline.policy", line)
        self.assertIn("sidecar.yaml:2", line)
        self.assertEqual(self.finish(self.drain("--wait"))[0], 0)

    # --- the platform's limit ---

    def check(self, *settings, **env):
        p = self.spawn(self.programs[1], "--check-config", *(f"--set={s}" for s in settings), env=env,
                       stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        return self.finish(p)

    def test_L2_a_pods_grace_period_bounds_the_drain(self):
        grace = {"TERMINATION_GRACE_PERIOD_SECONDS": "120"}
        self.assertEqual(self.check("drain.deadline=0", **grace)[0], 0)  # 90 s are left
        status, _, err = self.check("drain.deadline=100s", **grace)
        self.assertEqual(status, 78)
        self.assertIn("100 s", err)
        self.assertIn("120 s", err)
        status, _, err = self.check(TERMINATION_GRACE_PERIOD_SECONDS="20")
        self.assertEqual(status, 78)
        self.assertIn("drain.reserve", err)
        status, _, err = self.check(TERMINATION_GRACE_PERIOD_SECONDS="2m")
        self.assertEqual(status, 78)
        self.assertIn("TERMINATION_GRACE_PERIOD_SECONDS", err)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
