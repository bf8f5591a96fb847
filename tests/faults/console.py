"""Does to a rig's brokers what an operator and systemd would, and enters it in the judge's history."""

import contextlib
import json
import os
import re
import shlex
import signal
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from time import monotonic as now

import accounts
import cluster as c
from judge import HANDOVER, STALL_S, Command, Span, Stop

POLL_S = 0.2


def end(spans, broker_id):
    for span in spans:
        if span.broker == broker_id:
            span.ended = min(span.ended, now())


class Console:
    def __init__(self, rig, brokers, history, directory):
        self.rig, self.brokers, self.history, self.dir = rig, {b.id: b for b in brokers}, history, directory
        self.units = {b: threading.RLock() for b in brokers}  # the jobs of one unit take turns
        self.pool, self.tasks, self.processes = ThreadPoolExecutor(16), [], []
        self.closing, self.may_terminate = threading.Event(), threading.Event()
        self.has_declared_shutdown = False
        self.drains_seen = {}  # by broker, when the current roll was seen to drain it
        os.mkfifo(directory / "jobs")
        self.jobs = os.open(directory / "jobs", os.O_RDWR)
        self.background(self.serve_jobs)

    def note(self, text):
        with open(self.dir / "steps.log", "a") as log:
            print(datetime.now(UTC).strftime("%H:%M:%S.%f")[:-3], text, file=log)

    def background(self, action, *arguments):
        task = self.pool.submit(action, *arguments)
        self.tasks.append(task)
        return task

    def watch(self, seconds, condition=lambda: False, interval_s=POLL_S):
        """Lets the cluster run for this long, or until the condition holds. Raises the errors of background tasks."""
        until = now() + seconds
        while not (result := condition()) and now() < until:
            if self.closing.wait(interval_s):
                raise c.ClusterError("the run has ended")
            for task in self.tasks:
                if task.done():
                    task.result()
        return result

    def close(self):
        self.closing.set()
        self.may_terminate.set()
        os.write(self.jobs, b"\n")
        while not all(task.done() for task in self.tasks):
            for process in self.processes:
                if process.poll() is None:
                    os.killpg(process.pid, signal.SIGKILL)
            with contextlib.suppress(c.ClusterError):
                c.wait_for("the tasks end", lambda: all(task.done() for task in self.tasks), 1)
        self.pool.shutdown()

    # --- commands ---

    def spawn(self, broker, arguments, output, **env):
        """Runs `stepdown` on the broker's host, where no systemd is."""
        if arguments[0] not in ("drain", "roll", "demote"):
            arguments = [*arguments, "--bootstrap", ",".join(b.address for b in self.brokers.values())]
        elif "--config" not in arguments:
            arguments = [*arguments, "--config", broker.dir / "sidecar.yaml"]
        return subprocess.Popen(
            [*broker.launcher, broker.build / "sidecar/cli/stepdown", *map(str, arguments)], text=True,
            stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT, start_new_session=True,
            env=os.environ | {"DBUS_SYSTEM_BUS_ADDRESS": f"unix:path={self.dir}/no-bus"} | env)

    def query(self, broker, *arguments):
        """For a command that is not judged."""
        return self.spawn(broker, arguments, subprocess.PIPE).communicate(timeout=120)[0]

    def drain_state(self, broker):
        match = re.search(r'"state": ?"([^"]+)"', self.query(broker, "drain", "--status", "--json"))
        return match and match[1]

    def repetition(self, arguments):
        resumes = arguments[0] == "roll" and (self.dir / "roll.json").exists()
        return [*arguments, "--resume"] if resumes else arguments

    def execute(self, command, arguments, **env):
        """Returns the output. A command that interrupt() kills runs again."""
        file = self.dir / f"{command.name}-{command.broker}-{command.began:.3f}.log"
        self.note(f"broker {command.broker}: stepdown {' '.join(map(str, arguments)):.60}")
        with open(file, "a") as output:
            process = self.spawn(self.brokers[command.broker], arguments, output, **env)
        self.processes.append(process)
        status = process.wait()
        if self.closing.is_set():
            raise c.ClusterError("the run has ended")
        if status == -signal.SIGKILL:
            return self.execute(command, self.repetition(arguments), **env)
        command.status, command.ended = status, now()
        self.note(f"broker {command.broker}: {command.name} exited with status {status}; see {file.name}")
        return file.read_text()

    def run(self, broker, *arguments, is_way_out=False):
        command = Command(broker.id, now(), name=arguments[0], is_way_out=is_way_out)
        self.history.commands.append(command)
        output = self.execute(command, arguments)
        if command.name == "roll":
            self.drains_seen.clear()
            latest = {stop.broker: stop for stop in self.history.stops}
            for broker_id, account in accounts.from_roll(output).items():
                if broker_id in latest:
                    latest[broker_id].other_accounts["the roll's summary"] = account
        return command.status, output

    def interrupt(self):
        """Kills the newest hook or command, and returns whether there was one."""
        running = [process for process in self.processes if process.returncode is None]
        for process in running[-1:]:
            process.kill()
        return bool(running)

    def take_way_out(self, stop):
        """Runs the command that the status of a waiting stop advises."""
        broker = self.brokers[stop.broker]

        def advice():
            return stop.status is not None or re.search(r"to stop anyway: stepdown ([^;\n]*)",
                                                        self.query(broker, "drain", "--status"))

        if not (match := self.watch(self.history.patience_s, advice, 1)):
            raise c.ClusterError(f"the stop of broker {broker.id} waits, and prints no way out")
        if stop.status is None:
            stop.forced = now()
            for other in self.brokers:  # --force undoes the drain of the slot's holder
                end(self.history.drains, other)
            self.note(f"broker {broker.id}: stepdown {match[1]}: {self.query(broker, *shlex.split(match[1]))!r}")

    # --- processes ---

    def record_exit(self, broker):
        if broker.id not in self.history.down(now()):
            self.history.absences.append(Span(broker.id, now()))
        end(self.history.drains, broker.id)
        self.drains_seen.pop(broker, None)

    def start(self, broker):
        with self.units[broker]:
            if broker.id not in self.history.down(now()):
                return
            # A new process must not register before the crash of the previous one has been noticed.
            self.watch(120, lambda: not any(f.broker == broker.id and f.covers(now()) for f in self.history.failures))
            self.note(f"broker {broker.id} starts")
            ends_shutdown = self.has_declared_shutdown
            self.rig.start(broker)
            end(self.history.absences, broker.id)
            if ends_shutdown:
                end(self.history.shutdowns, None)

    def stop(self, broker, *flags):
        """The hook, and then SIGTERM whatever its result."""
        with self.units[broker]:
            if not (pid := broker.pid()):
                return
            stop, file = Stop(broker.id, now()), broker.dir / "last-stop.json"
            stop.drain_began = self.drains_seen.get(broker, stop.began)
            file.unlink(missing_ok=True)
            self.history.stops.append(stop)
            self.execute(stop, ["drain", "--wait", *flags, "--result-file", file],
                         SERVICE_RESULT="success", MAINPID=str(pid))
            stop.record = json.loads(file.read_text()) if file.exists() else {}
            self.note(f"broker {broker.id}: " + ", ".join(f"{key}={stop.record.get(key, 'missing')}"
                                                          for key in ("verdict", "unprotected", "records_at_risk")))
            self.may_terminate.wait()
            self.terminate(broker, stop)

    def stop_without_hook(self, broker):
        with self.units[broker]:
            if broker.pid():
                self.history.stops.append(stop := Stop(broker.id, now(), has_hook=False))
                self.terminate(broker, stop)

    def terminate(self, broker, stop):
        file = broker.dir / "data" / HANDOVER
        file.unlink(missing_ok=True)
        self.note(f"broker {broker.id}: SIGTERM")
        stop.signalled, signalled_at = now(), datetime.now(UTC)
        broker.process.terminate()
        broker.process.wait(180)
        self.record_exit(broker)
        stop.exited = now()
        record = json.loads(file.read_text()) if file.exists() else {}
        if not stop.has_hook:
            verdict_at = datetime.fromisoformat(record["ended_at"]) if record else datetime.now(UTC)
            stop.ended = stop.signalled + (verdict_at - signalled_at).total_seconds()
            stop.record, stop.status = record, broker.process.returncode
        elif record:
            stop.other_accounts[HANDOVER] = record
        self.note(f"broker {broker.id} exited with status {broker.process.returncode}")
        if not any(shutdown.covers(stop.began) for shutdown in self.history.shutdowns):
            # The broker stays down for long enough that an outage would show.
            replicated = {name for name, p in self.history.views[-1].partitions.items() if len(p.replicas) > 1}
            self.watch(STALL_S + 1, lambda: replicated <= self.history.written(stop.exited))

    def read_drain_history(self):
        drains = self.rig.drain_history()
        (self.dir / "drains.json").write_text(json.dumps(drains, indent=1))
        for stop in self.history.stops:
            if account := accounts.from_history(stop, drains):
                stop.other_accounts["/v1/drains"] = account

    def restart(self, broker):
        with self.units[broker]:
            self.stop(broker, "--restart")
            self.start(broker)

    @contextlib.contextmanager
    def failing(self, brokers, how):
        self.note(f"brokers {[b.id for b in brokers]}: {how}")
        began = now()
        self.history.failures += [Span(b.id, began) for b in brokers]
        yield
        for broker in brokers:
            end(self.history.failures, broker.id)
        self.note(f"the {how} is over")

    def kill(self, broker):
        self.record_exit(broker)
        broker.process.kill()
        broker.process.wait(60)

    def crash(self, broker):
        with self.failing([broker], "crash"):
            self.kill(broker)
            self.rig.wait_missed([broker])

    def restart_sidecar(self, broker):
        self.note(f"sidecar {broker.id} restarts")
        os.kill(broker.pid("sidecar"), signal.SIGKILL)
        c.wait_for("the sidecar exits", lambda: not broker.pid("sidecar"))
        broker.start_sidecar()

    # --- systemctl, for the commands that run it ---

    def systemctl(self, job, broker_id):
        """A shell command that calls start(), stop() or restart() and waits for it."""
        return f"cd {shlex.quote(str(self.dir))} && mkfifo job$$ && exec 3<>job$$ && " \
               f"echo {job} {broker_id} job$$ >jobs && read -r done <&3"

    def serve_jobs(self):
        def perform(job, broker_id, response):
            getattr(self, job)(self.brokers[int(broker_id)])
            with open(self.dir / response, "r+b", buffering=0) as pipe:
                (self.dir / response).unlink()
                pipe.write(b"\n")

        with open(self.jobs) as requests:
            while words := requests.readline().split():
                self.background(perform, *words)
        (self.dir / "jobs").unlink()
