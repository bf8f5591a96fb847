#!/usr/bin/env python3
"""The stand-alone gate in front of a fake API server, while Kafka does not respond.

Usage: test_stand_alone.py STEPDOWN SIDECAR FAKE_CONTROLLER
"""

import contextlib
import http.client
import json
import socket
import ssl
import subprocess
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

from certificates import Authority
from cluster import free_port
from sidecar_case import SidecarCase, wait_until

SELECTOR = "app in (kafka),tier!=test"
PODS = [
    {"metadata": {"name": f"kafka-{i}", "namespace": "prod", "uid": f"uid-{i}"},
     "status": {"conditions": [{"type": "Ready", "status": ready}], "containerStatuses": [{"state": {"running": {}}}]}}
    for i, ready in enumerate(("True", "False"))
]


class FakeApi(BaseHTTPRequestHandler):
    """Lists PODS, one per page, and keeps Events. It calls no webhook."""

    def log_message(self, *_):
        pass

    def respond(self, status, body):
        self.send_response(status)
        # Without a length, the libcurl of Debian 13 takes a close without close_notify for a truncation.
        self.send_header("Content-Length", str(len(json.dumps(body))))
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def do_GET(self):
        query = {key: value for key, (value,) in parse_qs(urlsplit(self.path).query).items()}
        pods = PODS if query.get("labelSelector") == SELECTOR else []
        if "fieldSelector" in query:
            pods = [p for p in pods if query["fieldSelector"] == f"metadata.name={p['metadata']['name']}"]
        pods = pods["continue" in query:]
        self.server.budgets_read |= "poddisruptionbudgets" in self.path
        self.respond(200, {"items": pods[:1], "metadata": {"continue": "a/b=" if pods[1:] else ""}})

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path.endswith("/events"):
            self.server.events.append((body["involvedObject"]["uid"], body["reason"]))
        self.respond(201 if self.path.endswith("/events") else 404, {})


class StandAlone(SidecarCase):
    programs = tuple(sys.argv[1:4])

    def start(self, kafka_port=None, **settings):
        self.authority, self.port = Authority(self.dir), free_port()
        cert, key = self.authority.issue("gate")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(cert, key)
        self.api = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), FakeApi))
        self.api.socket = context.wrap_socket(self.api.socket, server_side=True)
        self.api.events, self.api.budgets_read = [], False
        threading.Thread(target=self.api.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(self.api.shutdown)
        Path(self.dir, "ca.crt").hardlink_to(self.authority.cert)
        Path(self.dir, "token").write_text("secret\n")
        for name, value in {
            "BROKER_KIND": "kafka", "BOOTSTRAP_SERVERS": f"127.0.0.1:{kafka_port or free_port()}",
            "KUBERNETES_API": f"https://127.0.0.1:{self.api.server_port}", "KUBERNETES_CREDENTIALS": self.dir,
            "GATE_LISTENER": f"127.0.0.1:{self.port}", "GATE_TLS_CERT_FILE": cert, "GATE_TLS_KEY_FILE": key,
            "GATE_TOKEN_FILE": f"{self.dir}/token", "GATE_SELECTOR": SELECTOR, "GATE_NAMESPACE": "prod",
            "GATE_ID_NAMES": "kafka=10", "GATE_PROBE_POD": "probe", **settings,
        }.items():
            self.set(name, str(value))
        return self.sidecar()

    def post(self, path, body, length=None):
        context = ssl.create_default_context(cafile=self.authority.cert)
        link = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=60, context=context)
        with contextlib.closing(link):
            link.request("POST", path, body, {"Content-Length": length or len(body)})
            response = link.getresponse()
            self.last_headers = response.headers
            return response.status, response.read().decode()

    def evict(self, pod, padding=0):
        request = {"uid": "r", "resource": {"resource": "pods"}, "subResource": "eviction", "operation": "CREATE",
                   "name": pod, "namespace": "prod", "object": "x" * padding}
        review = {"kind": "AdmissionReview", "apiVersion": "admission.k8s.io/v1", "request": request}
        return json.loads(self.post("/v1/admissions/secret", json.dumps(review))[1])["response"]

    def test_only_the_token_gives_access_and_the_higher_limit(self):
        self.start()
        for path, length, status in (
            ("/v1/admissions", None, 401), ("/v1/admissions/secre", None, 401), ("/v1/admissions/secrets", None, 401),
            ("/v1/admissionssecret", None, 404), ("/v1/evictions", None, 404), ("/v1/admissions/secret", None, 400),
            ("/v1/admissions/wrong", 65537, 413), ("/v1/admissions/secret", 262145, 413),
        ):
            response = self.post(path, "", length)
            self.assertEqual(response[0], status, path)
            self.assertNotIn("secret", response[1])
        self.assertEqual(self.evict("web-0", padding=200000), {"uid": "r", "allowed": True})
        self.assertEqual(self.ask({"op": "drain"})["error"], "broker_not_known")

    def test_the_api_server_cannot_keep_a_connection_to_one_replica(self):
        self.start()
        self.assertTrue(self.evict("web-0")["allowed"])
        self.assertEqual(self.last_headers["Connection"], "close")

    def test_by_default_it_allows_only_the_unready_pod(self):
        self.start(NO_CONTROLLER_BUDGET="1ms")
        for _ in range(3):
            self.assertEqual(self.evict("kafka-0")["status"]["code"], 429)
        self.assertTrue(self.evict("kafka-1")["allowed"])
        wait_until("the Event", lambda: self.api.events)
        self.assertEqual(set(self.api.events), {("uid-0", "StopRejected")})

    def test_policy_ignore_gives_up_after_its_budget(self):
        self.start(GATE_FAILURE_POLICY="ignore", NO_CONTROLLER_BUDGET="1ms")
        wait_until("the eviction is allowed", lambda: self.evict("kafka-0")["allowed"])
        self.assertIn("gate.failure.policy is ignore", self.evict("kafka-0")["warnings"][0])
        wait_until("the Event", lambda: ("uid-0", "StopUnchecked") in self.api.events)

    def test_sigterm_rejects_a_waiting_request_instead_of_failing_it(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        gate = self.start(silent.getsockname()[1], ADMIN_REQUEST_TIMEOUT="60s", EXIT_DELAY="10min")
        with ThreadPoolExecutor() as pool:
            response = pool.submit(self.evict, "kafka-0")
            wait_until("the request waits", lambda: self.api.budgets_read)
            gate.terminate()
            self.assertIn("is stopping", response.result()["status"]["message"])
        self.assertTrue(self.evict("web-0")["allowed"])
        gate.terminate()
        self.assertEqual(self.finish(gate)[0], 0)

    def test_the_doctor_lists_every_page_of_pods_and_each_fault(self):
        self.start(GATE_MODE="warn")
        status, out, _ = self.finish(self.spawn(self.programs[0], "doctor", "--json", stdout=subprocess.PIPE))
        report = json.loads(out)
        self.assertEqual([(p["pod"], p["by_name"]) for p in report["pods"]], [("kafka-0", 10), ("kafka-1", 11)])
        self.assertEqual((status, {f["name"] for f in report["findings"] if f["result"] == "failed"}),
                         (80, {"mode", "credentials", "webhook"}))
        self.assertIn("Stepdown would reject this", self.evict("kafka-0")["warnings"][0])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
