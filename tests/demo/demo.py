"""Run a rolling restart of three brokers under load, and verify that no message is lost.

Clients produce (acks=all, idempotent) numbered messages and consume them in a group. A second
producer writes with acks=1. Each broker is restarted with `systemctl restart`, which waits until
the broker has transferred its leadership. The demo fails unless every acknowledged message is
consumed, and those of the idempotent producer in order.

The brokers run in systemd containers, which requires root. Otherwise they run as plain processes.
"""

import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import bad_config
import cluster as c
import stop_outcome
from host_cluster import HOSTS, HostsCluster, run
from secure_cluster import SecureCluster

TOPIC, ACKS_1_TOPIC = "orders", "clicks"
NO_RECORD = {"verdict": "no record", "remaining": -1}


# --- what is shown ---


class Display:
    """A block that is redrawn on a terminal; plain lines, a few a second at most, elsewhere."""

    def __init__(self):
        self.tty = sys.stdout.isatty()
        self.drawn = 0
        self.last_plain = 0.0
        self.lock = threading.Lock()

    def line(self, text):
        with self.lock:
            self._erase()
            print(text, flush=True)

    def block(self, lines, plain):
        with self.lock:
            if self.tty:
                self._erase()
                width = shutil.get_terminal_size().columns
                for text in lines:
                    print(text[: width - 1])
                self.drawn = len(lines)
                sys.stdout.flush()
            elif time.monotonic() - self.last_plain >= 2:
                self.last_plain = time.monotonic()
                print(plain, flush=True)

    def _erase(self):
        if self.drawn:
            sys.stdout.write(f"\x1b[{self.drawn}A\x1b[J")
            self.drawn = 0


# --- a cluster where no systemd can be booted ---


class ProcessCluster:
    """Plain processes on loopback, for machines where no systemd can be booted."""

    kind = "three brokers as local processes"
    cluster_class = c.Cluster

    def __init__(self, directory, build, brokers):
        self.dir = directory
        self.build = build
        self.ids = list(range(1, brokers + 1))
        self.cluster = self.cluster_class(directory / "cluster", build)
        self.busy = {}
        self.sidecar_config = {}

    @property
    def bootstrap(self):
        return self.cluster.bootstrap

    def up(self):
        self.cluster.up(len(self.ids), sidecar_config=self.sidecar_config)

    def get(self, path, prefer=None):
        return self.cluster[prefer].try_get(path) if prefer else self.cluster.get(path)

    def state(self, i):
        return self.busy.get(i, "active (running)" if self.cluster[i].running() else "inactive (dead)"), ""

    def restart(self, i):
        b = self.cluster[i]
        self.busy[i] = "deactivating (stop)"
        self.cluster.client(
            *("drain", "--wait", "--before-stop", "--socket", b.dir / "sidecar.sock", "--config", b.dir / "sidecar.yaml"),
            *("--restart", "--result-file", b.dir / "last-stop.json"),
            timeout=180,
        )
        b.stop()
        del self.busy[i]
        b.start()

    def start(self, i):
        self.cluster[i].start()

    def broker_log(self, i):
        return self.cluster[i].log

    def broker_config(self, i):
        return self.cluster[i].dir / "broker.yaml"

    def drain_status(self, i, *options):
        return self.cluster.client("drain", "--status", "--config", self.cluster[i].dir / "sidecar.yaml", *options).stdout

    def kill(self, i):
        self.cluster[i].kill()
        self.cluster[i].start()

    def result(self, i):
        path = self.cluster[i].dir / "last-stop.json"
        return json.loads(path.read_text()) if path.exists() else None

    last_drain = result

    def down(self):
        self.cluster.down()

    def how_to(self):
        return [
            f"list topics:  {self.build}/sidecar/cli/stepdown topics list --bootstrap {self.bootstrap}",
            f"kcat:         kcat -b {self.bootstrap} -L",
            f"addresses:    {c.SUPPORT}/cluster status --dir {self.cluster.dir}",
            f"shut down:    {c.ROOT}/demo --down {self.dir}",
        ]


class SecureProcessCluster(ProcessCluster):
    kind = "three brokers as local processes, with TLS, SASL and ACLs"
    cluster_class = SecureCluster

    def up(self):
        super().up()
        self.cluster.allow("alice", "Read", "--group", "demo")
        for topic in (TOPIC, ACKS_1_TOPIC):
            self.cluster.allow("alice", "Create,Read,Write", "--topic", topic)
        os.environ["STEPDOWN_COMMAND_CONFIG"] = str(self.cluster.properties(self.cluster.login("alice"), "alice"))

    def how_to(self):
        admin = self.cluster.admin_config
        return [f"log in:       export STEPDOWN_COMMAND_CONFIG={admin} KCAT_CONFIG={admin}", *super().how_to()]


# --- the load ---


class Load:
    def __init__(self, build, bootstrap, directory, topic, options):
        self.stats_file = directory / f"{topic}.json"
        self.log = open(directory / f"{topic}.log", "w+", encoding="utf-8")
        self.process = subprocess.Popen(
            [
                *(str(build / "tests" / "support" / "loadgen"), "--bootstrap", bootstrap, "--topic", topic),
                *(*options, "--stats-file", str(self.stats_file)),
            ],
            stdin=subprocess.DEVNULL,
            stdout=self.log,
            stderr=subprocess.STDOUT,
        )

    def stats(self):
        try:
            return json.loads(self.stats_file.read_text())
        except (OSError, ValueError):
            return {}

    def wait_flowing(self):
        def flowing():
            if self.process.poll() is not None:
                raise c.ClusterError("the load generator exited:\n" + self.output()[-2000:])
            return self.stats().get("acked", 0) > 1000 and self.stats().get("consumed", 0) > 0

        c.wait_for("messages flow", flowing, 30)

    def output(self):
        self.log.flush()
        return Path(self.log.name).read_text(encoding="utf-8", errors="replace")

    def finish(self):
        self.process.send_signal(signal.SIGTERM)
        self.process.wait(timeout=120)
        for text in reversed(self.output().splitlines()):
            if text.startswith("loadgen: "):
                return dict(pair.split("=", 1) for pair in text[len("loadgen: ") :].split())
        raise c.ClusterError("the load generator printed no result:\n" + self.output()[-2000:])

    def kill(self):
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()


# --- the job ---


class Demo:
    def __init__(self, options):
        self.o = options
        self.display = Display()
        self.rows = []
        self.loads = []
        self.started = time.monotonic()

    def prepare(self):
        build = c.find_build(self.o.build)
        self.dir = Path(tempfile.mkdtemp(prefix="stepdown-demo-"))
        os.chmod(self.dir, 0o755)
        why = "--plain" if self.o.plain else run(HOSTS, "check", check=False).stdout.strip()
        kind = ProcessCluster if why else HostsCluster
        if self.o.secure:
            kind = SecureProcessCluster
        elif why:
            self.display.line(f"demo: running plain processes instead of systemd containers ({why})")
        self.cluster = kind(self.dir, build, 3)
        if self.o.bad_config:
            self.cluster.sidecar_config = bad_config.SIDECAR_SETTINGS
        self.build = build

    def note(self, text):
        self.display.line(f"[{time.monotonic() - self.started:6.1f} s] {text}")

    def view(self, phase):
        """One look at everything, shown as a block or a line."""
        v = self.cluster.get("/v1/cluster") or {"brokers": [], "controller": "?", "under_replicated": "?"}
        stats = [load.stats() for load in self.loads]
        s = {key: sum(x.get(key, 0) for x in stats) for key in ("acked", "consumed", "failed")}
        by_id = {b["id"]: b for b in v["brokers"]}
        lines = [f"  {phase}", f"  acknowledged {s.get('acked', 0):>9,}   consumed {s.get('consumed', 0):>9,}   failed {s.get('failed', 0)}"]
        led = []
        for i in self.cluster.ids:
            b = by_id.get(i)
            state, text = self.cluster.state(i)
            leads = f"leads {b['leaders']:>3}" if b else "leads   -"
            mark = "*" if v["controller"] == i else " "
            lines.append(f"  broker {i}{mark} {state:<26} {leads}   {text}")
            led.append(str(b["leaders"]) if b else "offline")
        self.display.block(
            lines,
            f"[{time.monotonic() - self.started:6.1f} s] {phase}; {s['acked']:,} messages acknowledged; "
            f"partitions led by brokers 1-{len(led)}: {', '.join(led) if by_id else 'unknown'}",
        )
        return v

    def watch(self, phase, work):
        """Run @work in the background and show what happens until it is done."""
        failure = []

        def body():
            try:
                work()
            except BaseException as e:  # handed to the main thread
                failure.append(e)

        t = threading.Thread(target=body, daemon=True)
        t.start()
        while t.is_alive():
            self.view(phase)
            t.join(0.25)
        if failure:
            raise failure[0]

    def wait_in_sync(self, i, phase):
        def settled():
            v = self.view(phase)
            own = self.cluster.get("/v1/broker", prefer=i)
            return (
                len(v["brokers"]) == len(self.cluster.ids)
                and v["under_replicated"] == 0
                and v["offline"] == 0
                and own is not None
                and own["in_sync"]
            )

        c.wait_for(f"broker {i} is back in sync", settled, 60, 0.1)

    def roll(self, i):
        before = self.cluster.get("/v1/cluster")
        leaders = next((b["leaders"] for b in before["brokers"] if b["id"] == i), 0) if before else 0
        start = time.monotonic()
        if self.o.unclean:
            self.note(f"broker {i}: sending SIGKILL (leader of {leaders} partitions)")
            self.watch(f"broker {i}: killed", lambda: self.cluster.kill(i))
            drained = None
        else:
            self.note(f"broker {i}: restarting (leader of {leaders} partitions)")
            self.watch(f"broker {i}: restarting", lambda: self.cluster.restart(i))
            drained = self.cluster.result(i) or NO_RECORD
        restarted = time.monotonic()
        if self.o.unclean:
            self.wait_gone_and_back(i)
        self.wait_in_sync(i, f"broker {i}: catching up")
        self.report(i, leaders, restarted - start, time.monotonic() - restarted, drained)

    def restart_all(self):
        """Issue every restart concurrently, as a playbook does. The drain slot serializes them."""
        leaders = {b["id"]: b["leaders"] for b in self.cluster.get("/v1/cluster")["brokers"]}
        start = time.monotonic()

        def restart(i):
            self.cluster.restart(i)
            self.report_return(i, leaders[i], start, self.cluster.result(i))

        self.note("all brokers: restarting concurrently")
        pool = ThreadPoolExecutor(len(leaders))
        self.watch("all brokers: restarting", lambda: list(pool.map(restart, leaders)))

    def report_return(self, i, leaders, start, record):
        restarted = time.monotonic()
        c.wait_for(f"broker {i} is back in sync", lambda: (self.cluster.get(f"/v1/brokers/{i}") or {}).get("caught_up"), 60, 0.1)
        self.report(i, leaders, restarted - start, time.monotonic() - restarted, record or NO_RECORD)

    def report(self, i, leaders, restart_s, sync_s, drained):
        row = {
            "broker": i,
            "leaders": leaders,
            "restart_s": restart_s,
            "sync_s": sync_s,
            "verdict": stop_outcome.describe(drained) if drained else "killed",
            "is_protected": bool(drained) and stop_outcome.is_protected(drained),
            "remaining": drained["remaining"] if drained else 0,
        }
        self.rows.append(row)
        self.note(
            f"broker {i}: {row['verdict']}, {row['remaining']} leaders remaining, restarted in {row['restart_s']:.1f} s, "
            f"in sync {row['sync_s']:.1f} s later"
        )

    def wait_gone_and_back(self, i):
        """After a SIGKILL: the old registration stands until its session has ended, so look for a newer one."""
        old = self.epochs.get(i)

        def back():
            self.view(f"broker {i}: waiting for it to re-register")
            v = self.cluster.get("/v1/cluster")
            return v and any(b["id"] == i and b["epoch"] != old for b in v["brokers"])

        c.wait_for(f"broker {i} has registered again", back, 60, 0.1)

    def start_load(self, topic, *options):
        self.note(f"creating topic {topic}: 12 partitions, 3 replicas, min.insync.replicas 2")
        run(
            *(self.build / "sidecar" / "cli" / "stepdown", "topics", "create", "--topic", topic, "--partitions", 12),
            *("--replication-factor", 3, "--config", "min.insync.replicas=2", "--bootstrap", self.cluster.bootstrap),
        )
        options = ("--partitions", "12", "--rate", str(self.o.rate), *options)
        self.loads.append(Load(self.build, self.cluster.bootstrap, self.dir, topic, options))
        return self.loads[-1]

    def run(self):
        self.prepare()
        self.note(f"starting ZooKeeper and {self.cluster.kind}")
        self.cluster.up()
        self.load = self.start_load(TOPIC, "--group", "demo")
        if not self.o.unclean:  # a killed leader takes such records with it
            self.start_load(ACKS_1_TOPIC, "--acks", "1")
        for load in self.loads:
            load.wait_flowing()
        if self.o.all_at_once:
            self.restart_all()
        elif self.o.bad_config:
            bad_config.BadConfig(self).run()
        else:
            for i in self.cluster.ids:
                self.epochs = {b["id"]: b["epoch"] for b in self.cluster.get("/v1/cluster")["brokers"]}
                self.roll(i)
        self.note("all brokers restarted; consuming the remaining messages")
        totals, *others = (load.finish() for load in self.loads)
        for load, result in zip(self.loads, (totals, *others), strict=True):
            if result["lost"] != "0":
                self.note(f"topic {load.stats_file.stem} has lost messages:\n{load.output()[-2000:]}")
                self.report_truncations(load.stats_file.stem)
        for key in ("acked", "lost", "failed"):
            totals[key] = str(sum(int(t[key]) for t in (totals, *others)))
        return self.conclude(totals)

    def report_truncations(self, topic):
        """A broker that has dropped records has logged it. Without such a line, suspect the clients."""
        for i in self.cluster.ids:
            lines = [line for line in self.cluster.broker_log(i).splitlines()
                     if topic in line and ("truncating" in line or "may be lost" in line)]
            for line in lines[-20:]:
                print(f"broker {i}: {line}")

    def conclude(self, t):
        drains = sum(r["is_protected"] for r in self.rows)
        remaining = sum(max(r["remaining"] or 0, 0) for r in self.rows)
        print()
        print("broker     leaders  restart   back in sync  verdict        remaining")
        for r in self.rows:
            print(
                f"{r['broker']:>6}  {r['leaders']:>10}  {r['restart_s']:>5.1f} s  {r['sync_s']:>10.1f} s  "
                f"{r['verdict']:<11}  {r['remaining']!s:>11}"
            )
        print()
        print(
            f"demo: acked={t['acked']} lost={t['lost']} out_of_order={t['out_of_order']} duplicated={t['duplicated']} "
            f"drains={drains} remaining={remaining} max_gap_ms={t['max_gap_ms']} rebalances={t['rebalances']}"
        )
        bad = t["lost"] != "0" or t["out_of_order"] != "0" or int(t["acked"]) == 0 or t.get("failed", "0") != "0"
        if not self.o.unclean:
            bad = bad or drains != len(self.rows) or remaining != 0
        return 1 if bad else 0

    def clean_up(self, keep):
        if not hasattr(self, "cluster"):
            return
        for load in self.loads:
            load.kill()
        if keep:
            save = {"kind": type(self.cluster).__name__, "build": str(self.build)}
            (self.dir / "demo.json").write_text(json.dumps(save))
            print("\nThe cluster is still running:")
            for text in self.cluster.how_to():
                print("  " + text)
            return
        self.cluster.down()
        shutil.rmtree(self.dir, ignore_errors=True)


def take_down(directory):
    directory = Path(directory).resolve()
    try:
        saved = json.loads((directory / "demo.json").read_text())
    except OSError:
        print(f"demo: no demo cluster in {directory}: pass the directory that --keep printed", file=sys.stderr)
        return 1
    if saved["kind"] == "HostsCluster":
        HostsCluster(directory, Path(saved["build"]), 3).down()
    else:
        c.Cluster.load(directory / "cluster", saved["build"]).down()
    shutil.rmtree(directory, ignore_errors=True)
    return 0


def main():
    p = argparse.ArgumentParser(prog="./demo", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    how = p.add_mutually_exclusive_group()
    how.add_argument("--all-at-once", action="store_true", help="issue all three restarts concurrently")
    how.add_argument("--bad-config", action="store_true", help="restart all brokers with a broken configuration, then repair it")
    how.add_argument("--crash", "--unclean", dest="unclean", action="store_true", help="kill each broker with SIGKILL instead of shutting it down gracefully")
    p.add_argument("--keep", action="store_true", help="leave the cluster running and print the commands to use and stop it")
    p.add_argument("--down", metavar="DIR", help="stop a cluster that was started with --keep")
    p.add_argument("--plain", action="store_true", help="run the brokers as plain processes, without systemd")
    p.add_argument("--secure", action="store_true", help="use TLS, SASL and ACLs; implies --plain")
    p.add_argument("--kafka", action="store_true", help="protect Apache Kafka with the sidecar instead; see ./demo --kafka --help")
    p.add_argument("--rate", type=int, default=3000, help="messages per second (default %(default)s)")
    p.add_argument("--build", help=argparse.SUPPRESS)
    o = p.parse_args()
    if o.down:
        return take_down(o.down)
    for number in (signal.SIGTERM, signal.SIGHUP):  # a closed terminal must not leave hosts behind
        signal.signal(number, lambda n, _: sys.exit(128 + n))
    demo = Demo(o)
    finished = False
    try:
        status = demo.run()
        finished = True
        return status
    except (c.ClusterError, subprocess.SubprocessError) as e:
        demo.display.line(f"demo: failed: {e}")
        return 1
    finally:
        demo.clean_up(o.keep and finished)


sys.exit(main())
