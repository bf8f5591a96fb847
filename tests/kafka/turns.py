"""Restarts brokers concurrently, each with the stop hook of its own build, and requires that they take turns."""

import json
import os
import subprocess

import cluster as c


def begin_hook(case, broker):
    env = {"SERVICE_RESULT": "success", "MAINPID": str(broker.pid()), "STEPDOWN": broker.build / "sidecar/cli/stepdown"}
    command = ["sh", broker.build / "hooks/execstop", "--restart", "--config", broker.dir / "sidecar.yaml",
               "--result-file", broker.dir / "last-stop.json"]
    with open(broker.dir / "execstop.log", "ab") as log:
        hook = subprocess.Popen(command, env=os.environ | env, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    case.addCleanup(hook.wait)
    case.addCleanup(hook.kill)
    return hook


def awaited_by(broker):
    command = [broker.build / "sidecar/cli/stepdown", "drain", "--status", "--json", "--config",
               broker.dir / "sidecar.yaml"]
    status = json.loads(subprocess.run(command, capture_output=True, timeout=60, check=False).stdout)
    return status.get("state") == "waiting_for_slot" and (status["slot"] or {}).get("broker")


def assert_take_turns(case, brokers, verdict, start, out_of_sync):
    """@start(broker) starts it again. @out_of_sync() returns the IDs that any ISR lacks."""
    hooks = {broker: begin_hook(case, broker) for broker in brokers}

    def released():
        return [broker for broker, hook in hooks.items() if hook.poll() is not None]

    while hooks:
        holder = c.wait_for("a hook exits", released, 240)[0]
        record = json.loads((holder.dir / "last-stop.json").read_text())
        case.assertEqual((hooks.pop(holder).returncode, record["verdict"], record.get("unprotected")),
                         (0, verdict, None), record)
        case.assertEqual(out_of_sync() - {holder.id}, set(), "the previous broker is not back")
        c.wait_for(f"the others wait for broker {holder.id}",
                   lambda h=holder: released() or all(awaited_by(b) == h.id for b in hooks), interval=0.2)
        holder.stop()
        case.assertEqual([b.id for b in released()], [], f"they may stop together with broker {holder.id}")
        start(holder)
