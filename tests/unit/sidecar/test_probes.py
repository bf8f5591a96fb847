#!/usr/bin/env python3
"""The sidecar's HTTP listener: probes, status, metrics, TLS.

Usage: test_probes.py STEPDOWN SIDECAR FAKE_CONTROLLER
"""

import http.client
import json
import re
import signal
import socket
import ssl
import subprocess
import sys
import unittest

import monitoring
from certificates import Authority
from sidecar_case import SidecarCase, wait_until


def free_port():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


class ProbesTest(SidecarCase):
    programs = tuple(sys.argv[1:4])

    def listen(self):
        self.port = free_port()
        self.set("HTTP_LISTENER", f"127.0.0.1:{self.port}")

    def get(self, path, tls=None, method="GET"):
        """(status, body, headers)"""
        c = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=60, context=tls) if tls else \
            http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        c.request(method, path)
        r = c.getresponse()
        body = r.read().decode()
        c.close()
        return r.status, body, dict(r.getheaders())

    def test_L7_ready_is_the_brokers_own_word_of_this_moment(self):
        self.fake()
        self.listen()
        self.sidecar()
        ready = lambda: self.get("/readyz")[0] == 200  # the sidecar does not wait long for the broker
        wait_until("ready", ready)
        status, body, _ = self.get("/readyz?verified=true")
        self.assertEqual((status, "--verify-gate" in body), (400, True), body)
        for change, why in (({"in_sync": False}, "catching up"), ({"lease_valid": False}, "fenced"),
                            ({"epoch": -1}, "not registered"), ({"broker_state": "stopping"}, "stopping")):
            self.state("PUT", **change)
            answers = []
            wait_until(why, lambda: answers.append(self.get("/readyz")) or why in json.loads(answers[-1][1]).get("message", ""))
            self.assertEqual({status for status, _, _ in answers}, {503}, change)
            self.state("PUT", in_sync=True, lease_valid=True, epoch=41, broker_state="running")
            wait_until("ready again", ready)

    def test_L1_a_broker_that_does_not_answer_is_not_ready_and_the_sidecar_is_alive(self):
        self.fake(servers=[{"role": "hang"}])
        self.listen()
        self.sidecar()
        self.assertEqual(self.get("/readyz")[0], 503)
        self.assertEqual(self.get("/livez")[0], 200)

    def test_L11_status_is_the_control_sockets_and_for_people_on_request(self):
        self.fake(leaders=4, step=0)
        self.listen()
        self.sidecar()
        self.assertEqual(json.loads(self.get("/status")[1])["state"], "idle")
        self.assertEqual(self.finish(self.drain())[0], 0)
        over_http, over_socket = json.loads(self.get("/status")[1]), self.ask({"op": "status"})["status"]
        self.assertEqual(set(over_http), set(over_socket))
        self.assertEqual((over_http["drain_id"], over_http["remaining"]), (over_socket["drain_id"], 4))
        status, text, headers = self.get("/status?format=text")
        self.assertEqual((status, headers["Content-Type"]), (200, "text/plain; charset=utf-8"))
        self.assertIn("4 leader partitions remain", text)
        self.assertIn("[t,3] no_other_in_sync_replica", text)
        self.assertEqual(self.get("/status?format=xml")[0], 400)

    def test_L11_metrics_follow_the_drain_and_unknown_is_not_zero(self):
        self.fake(leaders=4, step=0)
        self.listen()
        self.sidecar()
        text = self.get("/metrics")[1]
        self.assertIn('stepdown_drain_state{state="idle"} 1', text)
        self.assertNotIn("stepdown_drain_leaders_remaining", text)
        self.assertEqual(self.finish(self.drain())[0], 0)
        text = self.get("/metrics")[1]
        self.assertIn('stepdown_drain_state{state="idle"} 0', text)
        self.assertIn('stepdown_drain_state{state="draining"} 1', text)
        self.assertRegex(text, r"(?m)^stepdown_drain_leaders_remaining 4$")
        # Only a sidecar beside Apache Kafka reports the cluster.
        missing = [name for name in monitoring.missing("sidecar", text) if not name.startswith("stepdown_cluster_")]
        self.assertEqual(missing, [], "docs/monitoring asks for it")
        self.state("PUT", leaders=0)
        wait_until("drained", lambda: 'stepdown_drains_total{verdict="drained"} 1' in self.get("/metrics")[1])
        for line in self.get("/metrics")[1].splitlines():
            self.assertRegex(line, r'^(# (HELP|TYPE) .+|[a-z_]+(\{[a-z]+="[^"]*"\})? -?[0-9.]+)$')

    def test_other_paths_and_methods_are_refused_with_what_there_is(self):
        self.fake()
        self.listen()
        self.sidecar()
        status, body, _ = self.get("/nothing")
        self.assertEqual(status, 404)
        self.assertIn("/readyz", body)
        status, _, headers = self.get("/livez", method="DELETE")
        self.assertEqual((status, headers["Allow"]), (405, "GET, HEAD"))
        self.assertEqual(self.get("/livez", method="HEAD")[:2], (200, ""))

    def test_many_probes_at_once_ask_the_broker_once_and_end_with_the_sidecar(self):
        self.fake(servers=[{"role": "controller", "mute": True}])
        self.listen()
        sidecar = self.sidecar()
        probes = []
        for _ in range(50):
            s = socket.create_connection(("127.0.0.1", self.port), timeout=60)
            s.sendall(b"GET /readyz HTTP/1.1\r\nHost: x\r\n\r\n")
            probes.append(s)
        for s in probes:
            self.assertTrue(s.recv(100).startswith(b"HTTP/1.1 503 "))
        self.assertLess(sum(r["path"] == "/v1/broker" for r in self.state()["requests"]), 10)
        for s in probes:
            s.sendall(b"GET /readyz HTTP/1.1\r\nHost: x\r\n\r\n")
        self.assertEqual(self.get("/livez")[0], 200)
        sidecar.terminate()
        self.assertEqual(sidecar.wait(timeout=60), 0)
        for s in probes:
            s.close()

    # --- TLS ---

    def test_tls_and_a_renewed_certificate_without_a_restart(self):
        ca = Authority(self.dir)
        cert, key = ca.issue("first")
        self.fake()
        self.listen()
        self.set("HTTP_TLS_CERT_FILE", str(cert))
        self.set("HTTP_TLS_KEY_FILE", str(key))
        sidecar = self.sidecar()
        trusting = ssl.create_default_context(cafile=str(ca.cert))
        wait_until("ready", lambda: self.get("/readyz", trusting)[0] == 200)
        with self.assertRaises(ssl.SSLCertVerificationError):
            self.get("/livez", ssl.create_default_context())
        with self.assertRaises((http.client.HTTPException, OSError)):
            self.get("/livez")  # not in clear text

        kept = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=60, context=trusting)
        kept.request("GET", "/livez")
        self.assertEqual(kept.getresponse().read()[:1], b"{")
        other = Authority(self.dir, "other")
        new_cert, new_key = other.issue("second")
        cert.write_bytes(new_cert.read_bytes())
        sidecar.send_signal(signal.SIGHUP)  # the key does not fit yet
        error = wait_until("the refusal", lambda: re.search("reload-failed.*", sidecar.stderr.readline()))
        self.assertIn("http.tls.key.file", error.group())
        self.assertEqual(self.get("/livez", trusting)[0], 200)
        key.write_bytes(new_key.read_bytes())
        sidecar.send_signal(signal.SIGHUP)
        wait_until("the reload", lambda: "reloaded" in sidecar.stderr.readline())
        self.assertEqual(self.get("/livez", ssl.create_default_context(cafile=str(other.cert)))[0], 200)
        kept.request("GET", "/livez")  # a connection from before goes on
        self.assertEqual(kept.getresponse().read()[:1], b"{")
        kept.close()

    def test_wrong_files_are_named_before_anything_starts(self):
        ca = Authority(self.dir)
        cert, key = ca.issue("server")
        for settings, words in (
                ({"cert": cert}, ["http.tls.cert.file", "set both"]),
                ({"cert": cert, "key": "/nonexistent"}, ["http.tls.key.file", "/nonexistent", "No such file"]),
                ({"cert": cert, "key": ca.key}, ["http.tls.key.file", "does not match the certificate"]),
                ({"cert": key, "key": key}, ["http.tls.cert.file", "PEM certificates"])):
            arguments = [f"--set=http.tls.{name}.file={path}" for name, path in settings.items()]
            p = self.spawn(self.programs[1], "--check-config", "--set=http.listener=127.0.0.1:1", *arguments,
                           stderr=subprocess.PIPE)
            status, _, err = self.finish(p)
            self.assertEqual(status, 78, settings)
            for word in words:
                self.assertIn(word, err)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
