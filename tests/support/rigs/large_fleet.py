"""Real sidecars, commands and a real gate before a FakeLargeKafka."""

import contextlib
import json
import ssl
import subprocess
import tempfile
import urllib.request
from pathlib import Path

import cluster as c
from certificates import Authority
from fakes.fake_large_kafka import FakeLargeKafka
from fakes.fake_nodes import TOKEN, FakeNodes
from processes import allow_many_files


class LargeFleet(contextlib.ExitStack):
    def __init__(self, *size, tls=False, distrusted=(), **options):
        """The certificates of the @distrusted brokers come from another CA."""
        super().__init__()
        allow_many_files()
        self.dir = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="stepdown-test-")))
        self.build, self.http_ports = c.find_build(), {}
        self.properties = self.dir / "client.properties"
        self.properties.touch()
        (self.dir / "admin.token").write_text(TOKEN)
        if tls:
            good, bad = self.tls_context("trusted"), self.tls_context("other")
            options["tls"] = lambda broker: bad if broker in distrusted else good
            self.properties.write_text(
                f"security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={self.dir}/trusted.pem\n")
        self.kafka = self.enter_context(contextlib.closing(FakeLargeKafka(*size, **options)))

    def tls_context(self, name):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*Authority(self.dir, name).issue(f"{name}-broker"))
        return context

    def config(self, node, settings=()):
        """Only the first call for a node sets its @settings."""
        home = self.dir / f"node{node}"
        if not home.exists():
            home.mkdir()
            self.http_ports[node] = c.free_port()
            values = {"broker.kind": "kafka", "broker.id": node, "broker.unit": "", "state.dir": home,
                      "bootstrap.servers": f"127.0.0.1:{self.kafka.ports[max(node, 1)]}",
                      "client.properties": self.properties, "control.socket": home / "control",
                      "admin.token.file": self.dir / "admin.token",
                      "result.file": home / "last-stop.json", "http.listener": f"127.0.0.1:{self.http_ports[node]}"}
            (home / "sidecar.yaml").write_text(json.dumps(values | dict(settings), default=str))
        return home / "sidecar.yaml"

    def spawn(self, *command):
        process = self.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.callback(process.kill)
        return process

    def get(self, node, path):
        request = urllib.request.Request(f"http://127.0.0.1:{self.http_ports[node]}{path}",
                                         headers={"Authorization": f"Bearer {TOKEN}"})
        try:
            with urllib.request.urlopen(request, timeout=60) as response:
                return json.load(response)
        except OSError:
            return {}

    def sidecar(self, node, settings=()):
        process = self.spawn(self.build / "sidecar/stepdown-sidecar", "--config", self.config(node, settings))
        c.wait_for("the sidecar has read the cluster", lambda: self.get(node, "/v1/cluster"))
        return process

    def gate(self):
        """Returns its process, and a function that requests the eviction of a broker's pod."""
        api = self.enter_context(contextlib.closing(FakeNodes(self.dir, len(self.kafka.ports))))
        api.honours_limit = True
        address = f"127.0.0.1:{c.free_port()}"
        process = self.sidecar(-1, api.settings | {
            "gate.listener": address, "gate.token.file": self.dir / "token", "gate.namespace": "prod",
            "gate.selector": "app=k", "gate.id.names": "k=0"})
        return process, lambda broker, **more: api.evict(f"https://{address}/v1/admissions/{TOKEN}", broker, **more)

    def command(self, node, *arguments):
        return [self.build / "sidecar/cli/stepdown", *map(str, arguments), "--config", self.config(node)]

    def run(self, node, *arguments):
        return subprocess.run(self.command(node, *arguments), capture_output=True, text=True, timeout=300, check=False)

    def begin_stop(self, node):
        return self.spawn(*self.command(node, "drain", "--wait", "--before-stop", "--restart", "--deadline", "1200s"))

    def await_place(self, node):
        """Returns its position in the queue."""
        return c.wait_for(f"broker {node} has a place in the queue",
                          lambda: (self.get(node, "/status").get("queue") or {}).get("position"), 180, 0.2)
