"""A fake: as much of a Kubernetes API server, StatefulSet controller and kubelet as a rolling restart sees, with the
brokers of a cluster of plain processes as pods.

It does what was measured of the real ones: an eviction answers 201 and sets deletionTimestamp, or 429 while another pod is
not ready (a PodDisruptionBudget with maxUnavailable 1); the pod's name stays taken until its processes have ended (preStop
drains, then SIGTERM); then a pod of the same name, another uid and the set's current revision takes its place.
"""

import http.server
import itertools
import json
import subprocess
import sys
import threading
import time

import cluster as c

JOBS = "/apis/batch/v1/namespaces/ns/jobs"


class FakeKube(http.server.ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self, cluster, token="secret", strategy="OnDelete", tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.scheme = "https" if tls else "http"
        if tls:  # an ssl.SSLContext; a client certificate that it verifies replaces the token
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.revoke_before_eviction = None  # the token that is valid from the next eviction request on
        self.cluster, self.token, self.strategy = cluster, token, strategy
        self.revision = "broker-1"
        self.job = None  # the name of the chart's Job for this revision
        self.stale_reads = 0  # this many reads of the StatefulSet still return its first status
        self.lock = threading.Lock()
        self.uids = itertools.count(1)
        self.evictions = []  # (pod, status)
        self.refuse_next = 0  # that many evictions get a 429, whatever the budget says
        self.broken = None  # a waiting reason that new pods have instead of running
        self.threads = []
        self.pods = {f"broker-{b.id}": self.new_pod() for b in cluster.brokers}
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def handle_error(self, request, client_address):
        """A client that was killed in the middle of a request is what some tests are about."""
        if not isinstance(sys.exc_info()[1], ConnectionError):
            super().handle_error(request, client_address)

    @property
    def url(self):
        return f"{self.scheme}://127.0.0.1:{self.server_port}"

    def close(self):
        for t in self.threads:
            t.join()
        self.shutdown()
        self.server_close()

    def new_pod(self):
        return {"uid": f"uid-{next(self.uids)}", "revision": self.revision, "leaving": False, "broken": None}

    def broker(self, name):
        return self.cluster[int(name.rsplit("-", 1)[1])]

    def service(self, verb, name):
        subprocess.run(
            [str(c.SUPPORT / "service"), "--dir", str(self.cluster.dir), verb, str(self.broker(name).id)],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, check=True,
        )  # fmt: skip

    # --- objects ---
    def pod_json(self, name):
        pod = self.pods[name]
        status = {"phase": "Pending" if pod["broken"] or not self.broker(name).running() else "Running", "podIP": "10.0.0.1"}
        if pod["broken"]:
            status["containerStatuses"] = [{"state": {"waiting": {"reason": pod["broken"], "message": "as the test wants it"}}}]
        metadata = {
            "name": name,
            "namespace": "ns",
            "uid": pod["uid"],
            "labels": {"app": "broker", "controller-revision-hash": pod["revision"]},
            "ownerReferences": [{"kind": "StatefulSet", "name": "broker", "uid": "set-1", "controller": True}],
        }
        if pod["leaving"]:
            metadata["deletionTimestamp"] = "2026-01-01T00:00:00Z"
        return {"kind": "Pod", "metadata": metadata, "status": status}

    def set_json(self):
        generation, revision = (1, "broker-1") if self.stale_reads else (2, self.revision)
        self.stale_reads -= self.stale_reads > 0
        notes = {"stepdown/roll-job": self.job} if self.job else {}
        return {
            "kind": "StatefulSet",
            "metadata": {"name": "broker", "uid": "set-1", "generation": 2, "annotations": notes},
            "spec": {"updateStrategy": {"type": self.strategy}, "selector": {"matchLabels": {"app": "broker"}},
                     "template": {"metadata": {"annotations": notes}, "spec": {}},
                     "replicas": len(self.cluster.brokers), "ordinals": {"start": self.cluster.brokers[0].id}},
            "status": {"updateRevision": revision, "observedGeneration": generation},
        }

    # --- what happens to a pod ---
    def ready(self, name):
        body = self.broker(name).try_get("/v1/broker") if self.broker(name).running() else None
        return bool(body and body["in_sync"] and body["state"] == "running")

    def remove(self, name, body, evict):
        """(status, message) of an eviction or a deletion."""
        options = body.get("deleteOptions", {}) if evict else body
        with self.lock:
            if name not in self.pods:
                return 404, "not found"
            pod = self.pods[name]
            if options.get("preconditions", {}).get("uid", pod["uid"]) != pod["uid"]:
                return 409, "the UID in the precondition does not match"
            refused = evict and (self.refuse_next > 0 or not all(self.ready(n) for n in self.pods if n != name))
            if evict:
                self.refuse_next -= self.refuse_next > 0
                self.evictions.append((name, 429 if refused else 201))
            if refused:
                return 429, "Cannot evict pod as it would violate the pod's disruption budget."
            if not pod["leaving"]:
                pod["leaving"] = True
                self.threads.append(threading.Thread(target=self.replace, args=(name,)))
                self.threads[-1].start()
        return 201 if evict else 200, "Success"

    def replace(self, name):
        self.service("stop", name)
        with self.lock:
            del self.pods[name]
        time.sleep(0.2)  # the controller takes a moment; meanwhile there is no pod
        with self.lock:
            self.pods[name] = self.new_pod()
            self.pods[name]["broken"] = self.broken
        if not self.broken:
            self.service("start", name)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self, status, body):
        data = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def refuse(self, status, message):
        body = {"kind": "Status", "status": "Failure", "code": status, "message": message}
        if status == 429:
            body["details"] = {"retryAfterSeconds": 1}
        self.answer(status, body)

    def admitted(self):
        if self.server.scheme == "https" and self.connection.getpeercert():
            return True
        if self.headers.get("Authorization") == f"Bearer {self.server.token}":
            return True
        self.refuse(401, "Unauthorized")
        return False

    def do_GET(self):
        if not self.admitted():
            return
        path, _, query = self.path.partition("?")
        if path == "/apis/apps/v1/namespaces/ns/statefulsets/broker":
            return self.answer(200, self.server.set_json())
        if path == f"{JOBS}/{self.server.job}":
            return self.answer(200, {"kind": "Job", "metadata": {}})
        pods = "/api/v1/namespaces/ns/pods"
        with self.server.lock:
            if path == pods and query == "labelSelector=app%3Dbroker":
                return self.answer(200, {"kind": "PodList", "items": [self.server.pod_json(n) for n in self.server.pods]})
            name = path.removeprefix(pods + "/")
            if name in self.server.pods:
                return self.answer(200, self.server.pod_json(name))
        return self.refuse(404, f'"{path}" not found')

    def remove(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        if self.path.startswith(JOBS):  # no other Job exists
            return self.admitted() and self.answer(200, {"items": []})
        if self.path.endswith("/pods?dryRun=All"):
            return self.admitted() and self.refuse(409, "already exists")
        self.server.token = self.server.revoke_before_eviction or self.server.token
        if not self.admitted():
            return
        name = self.path.removeprefix("/api/v1/namespaces/ns/pods/")
        evict = name.endswith("/eviction")
        if evict and (body["apiVersion"], body["kind"]) != ("policy/v1", "Eviction"):
            return self.refuse(400, f'no kind "{body["kind"]}" is registered for version "{body["apiVersion"]}"')
        status, message = self.server.remove(name.removesuffix("/eviction"), body, evict)
        if status < 300:
            return self.answer(status, {"kind": "Status", "status": "Success"})
        return self.refuse(status, message)

    do_POST = do_DELETE = do_PATCH = remove

    def log_message(self, *_):
        pass
