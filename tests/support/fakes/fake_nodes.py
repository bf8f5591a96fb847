"""A fake Kubernetes API server with only pods and their nodes. Pod k-N runs on node-N, and a page holds one pod."""

import http.server
import json
import ssl
import threading
import time
import urllib.parse
import urllib.request
import uuid

from certificates import Authority

TOKEN = "a-token-for-the-tests-only"


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        url = urllib.parse.urlsplit(self.path)
        *_, kind, name = url.path.split("/")
        status = 200
        if kind == "nodes":
            self.server.node_reads.append((name, time.monotonic()))
        if kind == "nodes" and self.server.forbidden:
            status, body = 403, {"message": "nodes are forbidden"}
        elif kind == "nodes":
            body = {"spec": {"taints": [{"key": key} for key in self.server.taints.get(name, ())]}}
        elif kind == "pods":
            body = pod(int(name.removeprefix("k-")))
        elif name != "pods":
            body = {"items": []}
        elif "fieldSelector" in url.query:
            body = {"items": [pod(int(url.query.rpartition("k-")[2]))]}
        else:
            query = dict(urllib.parse.parse_qsl(url.query))
            at = int(query.get("continue", 1))
            end = min(at + (int(query["limit"]) if self.server.honours_limit else 1), self.server.pods + 1)
            body = {"items": [pod(n) for n in range(at, end)],
                    "metadata": {"continue": str(end) if end <= self.server.pods else ""}}
        for item in body.get("items", ()):
            item["spec"]["nodeName"] = self.server.moved.get(item["metadata"]["name"], item["spec"]["nodeName"])
            if item["metadata"]["name"] in self.server.unready:
                item["status"]["conditions"] = []
        data = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def log_message(self, *_):
        pass


def pod(number):
    return {"metadata": {"name": f"k-{number}", "namespace": "prod", "uid": f"u{number}"},
            "spec": {"nodeName": f"node-{number}"},
            "status": {"containerStatuses": [{"state": {"running": {}}}],
                       "conditions": [{"type": "Ready", "status": "True"}]}}


class FakeNodes(http.server.ThreadingHTTPServer):
    honours_limit = False  # pages have the requested size instead

    def __init__(self, directory, pods):
        super().__init__(("127.0.0.1", 0), Handler)
        self.pods, self.taints, self.forbidden = pods, {}, False
        self.moved = {}  # {pod: another node}
        self.unready = set()  # names of pods
        self.node_reads = []  # (node, time)
        authority = Authority(directory)
        cert, key = authority.issue("server")
        (directory / "ca.crt").write_text(authority.cert.read_text())
        (directory / "token").write_text(TOKEN)
        self.trust = ssl.create_default_context(cafile=authority.cert)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(cert, key)
        self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.settings = {"kubernetes.api": f"https://127.0.0.1:{self.server_port}", "kubernetes.credentials": directory,
                         "gate.tls.cert.file": cert, "gate.tls.key.file": key}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def evict(self, url, number, dry_run=False):
        """Calls the webhook at @url, and returns its response."""
        review = {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
            "uid": str(uuid.uuid4()), "name": f"k-{number}", "namespace": "prod", "operation": "CREATE",
            "resource": {"group": "", "version": "v1", "resource": "pods"}, "subResource": "eviction",
            "dryRun": dry_run}}
        with urllib.request.urlopen(url, json.dumps(review).encode(), 60, context=self.trust) as response:
            return json.load(response)["response"]

    def close(self):
        self.shutdown()
        self.server_close()
