"""Stops and rolls of brokers that run as plain processes. Each stop must be protected."""

import json
import subprocess
import sys
import time
from contextlib import ExitStack

import cluster as c
from stop_outcome import assert_protected


def stop(broker, limit_s=300):
    """As systemd does before a restart. Returns the seconds that the hook took."""
    began, record = time.monotonic(), broker.dir / "last-stop.json"
    subprocess.run([*broker.launcher, broker.build / "sidecar/cli/stepdown", "drain", "--wait", "--before-stop",
                    "--restart", "--config", broker.dir / "sidecar.yaml", "--result-file", record],
                   capture_output=True, timeout=limit_s, check=True)
    seconds = time.monotonic() - began
    broker.stop()
    for account in (record, broker.dir / "data/last-handover.json"):
        assert_protected(json.loads(account.read_text()))
    return seconds


def roll(cluster):
    """Runs `stepdown roll`, whose restart command is a request to this process. Returns the seconds of the hooks."""
    request, hooks = cluster.dir / "restart", []
    command = f"touch {request}-{{broker}}; while [ -e {request}-{{broker}} ]; do sleep 0.1; done"
    with subprocess.Popen(
            [cluster.build / "sidecar/cli/stepdown", "roll", "--endpoints", cluster.endpoints(), "--state",
             cluster.dir / f"roll-{time.monotonic_ns()}.json", "--host-command", "sh -c", "--restart", command,
             "--verdict", f"cat {cluster.dir}/b{{broker}}/last-stop.json"],
            stdin=subprocess.DEVNULL, stdout=sys.stderr) as process, ExitStack() as stack:
        stack.callback(process.kill)
        while process.poll() is None:
            c.wait_for("the roll continues", lambda: process.poll() is not None or any(cluster.dir.glob("restart-*")),
                       600, 0.1)
            for file in cluster.dir.glob("restart-*"):
                broker = cluster[int(file.name.partition("-")[2])]
                hooks.append(stop(broker))
                broker.start()
                file.unlink()
    if process.returncode != 0 or len(hooks) != len(cluster.brokers):
        sys.exit(f"the roll restarted {len(hooks)} brokers, and exited with {process.returncode}")
    return hooks
