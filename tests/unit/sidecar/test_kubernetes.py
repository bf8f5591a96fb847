#!/usr/bin/env python3
"""What the sidecar has to do with a Kubernetes API server: the eviction gate, and events, before a fake of it.

Usage: test_kubernetes.py STEPDOWN SIDECAR FAKE_CONTROLLER
"""

import http.client
import json
import os
import re
import ssl
import subprocess
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, HTTPServer

from certificates import Authority
from cluster import free_port
from sidecar_case import SidecarCase, wait_until


def review(pod="stepdown-1", namespace="prod", **more):
    request = {
        "uid": "u-1", "resource": {"group": "", "version": "v1", "resource": "pods"}, "subResource": "eviction", "operation": "CREATE",
        "name": pod, "namespace": namespace, "userInfo": {"username": "admin"}, **more,
    }
    return {"kind": "AdmissionReview", "apiVersion": "admission.k8s.io/v1", "request": request}


class Gate(SidecarCase):
    programs = tuple(sys.argv[1:4])

    def open_gate(self, **settings):
        self.authority = Authority(self.dir)
        cert, key = self.authority.issue("gate")
        self.port = free_port()
        for name, value in {"LISTENER": f"127.0.0.1:{self.port}", "STATEFULSET": "prod/stepdown", "TLS_CERT_FILE": str(cert),
                            "TLS_KEY_FILE": str(key), **settings}.items():
            self.set("GATE_" + name, value)
        return self.sidecar()

    def post(self, body, method="POST"):
        c = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=60, context=ssl.create_default_context(cafile=self.authority.cert))
        c.request(method, "/v1/evictions", body if isinstance(body, (bytes, str)) else json.dumps(body))
        r = c.getresponse()
        text = r.read()
        c.close()
        return r.status, json.loads(text)

    def evict(self, *args, **more):
        status, body = self.post(review(*args, **more))
        self.assertEqual((status, body["kind"], body["response"]["uid"]), (200, "AdmissionReview", "u-1"))
        return body["response"]

    def evict_answered(self):
        """The gate waits two seconds for a controller, and may have missed one on a busy machine."""
        while not (answer := self.evict())["allowed"]:
            if "no controller is responding" not in answer["status"]["message"]:
                break
        return answer

    def drains(self, method):
        return [r for r in self.state()["requests"] if r["method"] == method and r["path"].endswith("/drain")]

    def test_L8_an_eviction_waits_until_nothing_is_led_and_begins_the_drain(self):
        self.fake(leaders=7, step=2)  # each request of the drain API moves two
        self.open_gate()
        said = []
        while not (answer := self.evict_answered())["allowed"]:
            self.assertEqual((answer["status"]["code"], answer["status"]["reason"]), (429, "TooManyRequests"))
            said.append(re.match(r"\d+ leader partitions? remains?", answer["status"]["message"])[0])
        all_said = ["5 leader partitions remain", "3 leader partitions remain", "1 leader partition remains"]
        self.assertTrue(said)
        self.assertEqual(said, [s for s in all_said if s in said])  # an answer that was missed has moved some as well
        (put,) = self.drains("PUT")  # what follows joins it
        self.assertEqual((put["body"]["lease_ms"], put["body"]["requested_by"]), (120000, "admin"))
        self.assertEqual(put["body"]["reason"], "eviction of pod stepdown-1")
        self.assertEqual(put["query"], "intent=restart&may_decline=1")
        self.assertIn("drain_id=made-up", {r["query"] for r in self.drains("GET")})  # which renews its lease

    def test_L8_evictions_of_one_pod_at_once_share_a_drain(self):
        self.fake(leaders=60, step=1)
        self.open_gate()

        def until_allowed(_):
            while not (answer := self.evict())["allowed"]:
                self.assertEqual(answer["status"]["code"], 429, answer)
            return self.state()["leaders"]

        with ThreadPoolExecutor(8) as pool:
            self.assertEqual(list(pool.map(until_allowed, range(8))), [0] * 8)
        self.assertLessEqual({r["query"] for r in self.drains("GET")}, {"", "drain_id=made-up"})

    def test_L8_a_dry_run_starts_nothing(self):
        self.fake()
        self.open_gate()
        by_kubectl = {"kind": "Eviction", "metadata": {"name": "stepdown-1"}, "deleteOptions": {"dryRun": ["All"]}}
        for how in ({"dryRun": True}, {"dryRun": False, "object": by_kubectl}):
            answer = self.evict(**how)
            self.assertTrue(answer["allowed"])
            self.assertIn("would wait", answer["warnings"][0])
        self.assertEqual(self.drains("PUT"), [])

    def test_the_single_replica_policy_holds_an_eviction_without_the_slot(self):
        self.fake(risks={"single_replica": {"partitions": 2, "already": 0, "goes_away": {"never": 2}}})
        self.set("SINGLE_REPLICA_POLICY", "wait")
        self.open_gate()
        self.assertIn("single.replica.policy", self.evict()["status"]["message"])
        self.assertEqual(self.drains("PUT"), [])
        self.state("PUT", risks={})
        wait_until("the eviction is allowed", lambda: self.evict()["allowed"])

    def test_pods_of_others_go_and_nobody_is_asked(self):
        self.fake()
        self.open_gate()
        for pod, namespace in (("web-1", "prod"), ("stepdown-1", "other"), ("stepdown", "prod")):
            self.assertEqual(self.evict(pod, namespace), {"uid": "u-1", "allowed": True})
        self.assertEqual(self.drains("GET"), [])

    def test_the_failure_policy_ignore_ends_the_wait_for_a_controller(self):
        self.set("GATE_FAILURE_POLICY", "ignore")
        self.fake(servers=[{"role": "closed"}])
        self.set("NO_CONTROLLER_BUDGET", "300ms")
        self.open_gate()
        answer = self.evict()
        self.assertIn("no controller is responding", answer["status"]["message"])
        answer = wait_until("the pod may go", lambda: (a := self.evict())["allowed"] and a)
        self.assertIn("without a drain", answer["warnings"][0])

    def test_L8_a_controller_behind_any_number_of_hanging_brokers_is_found(self):
        """Not finding it would be worse than slow: after a while the pod would go without a hand-over."""
        self.fake(servers=[{"role": "hang"}] * 4 + [{"role": "controller"}], leaders=60)
        self.set("NO_CONTROLLER_BUDGET", "1min")
        self.set("ADMIN_CONNECT_TIMEOUT", "10s")
        self.set("ADMIN_REQUEST_TIMEOUT", "10s")  # the gate waits for less: three of them fit into one question
        self.open_gate()
        self.assertIn("no controller is responding", self.evict()["status"]["message"])
        self.assertIn("leader partitions remain", self.evict_answered()["status"]["message"])
        self.assertIn("leader partitions remain", self.evict_answered()["status"]["message"])

    def test_a_renewed_certificate_is_taken_without_a_signal(self):
        """The kubelet exchanges a Secret's files and tells nobody; with the old ones the API server would soon pass the gate by."""
        self.fake(leaders=60)
        self.set("ENDPOINTS_REFRESH", "100ms")
        sidecar = self.open_gate()
        self.assertFalse(self.evict()["allowed"])
        other = Authority(self.dir, "other")
        for new, old in zip(other.issue("renewed"), ("gate.pem", "gate.key")):  # the first alone does not fit the other
            os.replace(new, os.path.join(self.dir, old))
        wait_until("the new one", lambda: "certificate-renewed" in sidecar.stderr.readline())
        self.authority = other
        self.assertFalse(self.evict()["allowed"])

    def test_hostile_bodies_are_refused(self):
        self.fake()
        self.open_gate()
        for body in ("", "{", "[]", "{}", "\0" * 1000, json.dumps(review(uid=None)), json.dumps(review("x" * 300)), '{"request":' * 5000):
            status, answer = self.post(body)
            self.assertEqual((status, answer["error"]), (400, "bad_review"), body[:40])
        try:
            self.assertEqual(self.post("x" * 270000)[0], 413)
        except OSError:  # it hangs up on who goes on sending
            pass
        self.assertEqual(self.post("", method="GET")[0], 405)
        self.assertEqual(self.drains("PUT"), [])

    def test_a_gate_without_a_certificate_is_a_wrong_configuration(self):
        self.set("GATE_LISTENER", "127.0.0.1:1")
        self.set("GATE_STATEFULSET", "prod/stepdown")
        p = self.spawn(self.programs[1], "--check-config", stderr=-1, stdout=-1)
        _, error = p.communicate(timeout=60)
        self.assertEqual(p.returncode, 78)
        self.assertIn("gate.tls.cert.file and gate.tls.key.file are missing", error)


class FakeApi:
    """Takes events as an API server does, and keeps them. It is none."""

    def __init__(self, cert, key, token):
        self.events, api = [], self

        class Handler(BaseHTTPRequestHandler):
            def log_message(self, *args):
                pass

            def do_POST(self):
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                ok = self.headers["Authorization"] == f"Bearer {token}" and self.path == "/api/v1/namespaces/prod/events"
                if ok:
                    api.events.append(body)
                self.send_response(201 if ok else 403)
                self.send_header("Content-Length", "2")
                self.end_headers()
                self.wfile.write(b"{}")

        self.server = HTTPServer(("127.0.0.1", 0), Handler)
        self.server.handle_error = lambda *_: None  # a sidecar that ends hangs up
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(cert, key)
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()


class Events(SidecarCase):
    programs = tuple(sys.argv[1:4])

    def api(self, token="secret"):
        authority = Authority(self.dir)
        api = FakeApi(*authority.issue("api"), "secret")
        self.addCleanup(api.server.server_close)
        self.addCleanup(api.server.shutdown)
        os.link(authority.cert, self.dir + "/ca.crt")
        with open(self.dir + "/token", "w", encoding="ascii") as f:
            f.write(token + "\n")
        self.set("KUBERNETES_API", f"https://127.0.0.1:{api.server.server_port}")
        self.set("KUBERNETES_CREDENTIALS", self.dir)
        self.set("KUBERNETES_POD", "prod/stepdown-1/uid-1")
        return api

    def test_L7_a_drain_is_told_as_events_of_the_pod(self):
        self.fake()
        api = self.api()
        self.sidecar()
        self.assertEqual(self.finish(self.drain("--wait"))[0], 0)
        wait_until("its end is told", lambda: len(api.events) >= 2)
        self.assertEqual([(e["reason"], e["type"]) for e in api.events], [("DrainStarted", "Normal"), ("Drained", "Normal")])
        self.assertEqual(api.events[0]["involvedObject"],
                         {"apiVersion": "v1", "kind": "Pod", "namespace": "prod", "name": "stepdown-1", "uid": "uid-1"})
        self.assertRegex(api.events[1]["firstTimestamp"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$")

    def test_an_incomplete_drain_is_a_warning(self):
        self.fake(step=0)
        api = self.api()
        self.sidecar()
        self.assertEqual(self.finish(self.drain("--wait", "--deadline", "5s"))[0], 75)
        wait_until("its end is told", lambda: len(api.events) >= 2)
        self.assertEqual((api.events[-1]["reason"], api.events[-1]["type"]), ("DrainIncomplete", "Warning"))
        self.assertIn("6 leader partitions", api.events[-1]["message"])

    def test_an_unprotected_stop_is_a_warning_and_the_hook_reports_it(self):
        self.fake(ruled={"ruling": "go", "ruling_cause": "too_few_replicas", "gap": "too_few_replicas"})
        api = self.api()
        self.sidecar()
        hook = os.path.join(os.path.dirname(self.programs[1]), "stepdown-hook")
        status, out, _ = self.finish(self.spawn(hook, "prestop", stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.assertEqual(status, 0, out)
        self.assertIn("drained, UNPROTECTED", out)
        wait_until("its end is reported", lambda: len(api.events) >= 2)
        self.assertEqual([e["type"] for e in api.events if e["reason"] == "Drained"], ["Warning"])

    def test_without_a_sidecar_the_hook_waits_until_the_reserve_of_the_grace_period(self):
        hook = os.path.join(os.path.dirname(self.programs[1]), "stepdown-hook")
        env = {"STEPDOWN_SIDECAR_CONTROL_SOCKET": f"{self.dir}/none", "TERMINATION_GRACE_PERIOD_SECONDS": "33"}
        began = time.monotonic()
        r = subprocess.run([hook, "prestop"], env=env, capture_output=True, text=True, timeout=30, check=False)
        self.assertGreater(time.monotonic() - began, 2)
        self.assertEqual(r.returncode, os.EX_UNAVAILABLE)
        self.assertIn("no sidecar responds", r.stderr)

    def test_every_drain_that_was_told_of_has_an_end(self):
        self.fake(broker=9)
        self.set("BROKER_ID", "1")
        api = self.api()
        self.sidecar()
        self.assertEqual(self.finish(self.drain("--wait"))[0], 0)
        wait_until("its end is told", lambda: len(api.events) >= 2)
        self.assertEqual(api.events[-1]["reason"], "Drained")
        self.assertIn("no broker 1 is registered", api.events[-1]["message"])

    def test_an_api_server_that_refuses_changes_nothing(self):
        self.fake()
        api = self.api(token="wrong")
        sidecar = self.sidecar()
        self.assertEqual(self.finish(self.drain("--wait"))[0], 0)
        sidecar.terminate()
        _, log = sidecar.communicate(timeout=60)
        self.assertEqual(api.events, [])
        self.assertEqual(log.count("events-not-told"), 1, log)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
