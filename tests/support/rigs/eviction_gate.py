"""Evictions through a sidecar's gate, as the API server requests them."""

import contextlib
import http.client
import json
import ssl
import tempfile

import cluster as c
from certificates import Authority


def evict(authority, port, broker):
    review = {"kind": "AdmissionReview", "apiVersion": "admission.k8s.io/v1", "request": {
        "uid": "u", "operation": "CREATE", "resource": {"resource": "pods"}, "subResource": "eviction",
        "namespace": "streams", "name": f"broker-{broker}"}}
    context = ssl.create_default_context(cafile=authority.cert)
    with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", port, timeout=60, context=context)) as connection:
        connection.request("POST", "/v1/evictions", json.dumps(review))
        return json.load(connection.getresponse())["response"]


class Gate:
    """Runs the sidecar of @host with a gate until the test @case ends."""

    def __init__(self, case, host, settings):
        self.authority, self.port = Authority(case.enterContext(tempfile.TemporaryDirectory())), c.free_port()
        certificate, key = self.authority.issue("gate")[:2]
        host.configure_sidecar({"gate.listener": f"127.0.0.1:{self.port}", "gate.statefulset": "streams/broker",
                                "gate.tls.cert.file": str(certificate), "gate.tls.key.file": str(key)} | settings)
        sidecar = host.start_sidecar()
        case.addCleanup(sidecar.wait)
        case.addCleanup(sidecar.kill)
        c.wait_for("the gate listens", lambda: "sidecar-ready" in (host.dir / "sidecar.log").read_text())

    def allows(self, broker):
        return evict(self.authority, self.port, broker)["allowed"]
