"""`stepdown roll` over plain processes (L9): a service script of the test plays systemctl."""

import json
import os
import random
import signal
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path

import cluster as c
from fake_kube import FakeKube
from harness import ClusterCase, Load
from tiers import tier

# Rolls that are killed until they get through; a release deserves twenty.
ROLLS = int(os.environ.get("STEPDOWN_ROLLS", "1"))


class Watch:
    """Looks at the brokers all the while: how many do not serve at once; and tells afterwards in which order they started."""

    def __init__(self, cluster):
        self.cluster, self.most_down = cluster, 0
        self.marks = {b.id: len(b.log) for b in cluster.brokers}
        self.stop = threading.Event()
        self.thread = threading.Thread(target=self.run)

    @staticmethod
    def serves(broker):
        """A dead one refuses at once; one that takes its time is busy."""
        try:
            return broker.request("GET", "/v1/broker", timeout=30)[1]["state"] in ("running", "draining")
        except OSError:
            return False

    def down(self):
        """How many do not serve at the same moment: who was asked first may be back when the last one is found down."""
        down = [b for b in self.cluster.brokers if not self.serves(b)]
        return sum(not self.serves(b) for b in down[:-1]) + len(down[-1:])

    def run(self):
        while not self.stop.wait(0.01):
            self.most_down = max(self.most_down, self.down())

    @property
    def order(self):
        starts = []
        for b in self.cluster.brokers:
            starts += [(json.loads(line)["time"], b.id) for line in b.log[self.marks[b.id] :].splitlines() if '"logs-loaded"' in line]
        return [i for _, i in sorted(starts)]

    @staticmethod
    def pid(broker):
        return int((broker.dir / "broker.pid").read_text() or "0")

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stop.set()
        self.thread.join()


class Roll(ClusterCase):
    def setUp(self):
        self.start_stopped()
        self.state = self.dir / "roll.json"
        self.state.unlink(missing_ok=True)
        if "roll" not in {p["topic"] for p in self.cluster.partitions() or []}:
            self.cluster.create_topic("roll", 12, 3, min_insync_replicas=2)

    def args(self, *more):
        service = f"{c.SUPPORT / 'service'} --dir {self.cluster.dir}"
        return [
            str(self.cluster.build / "sidecar" / "cli" / "stepdown"), "roll", "--state", str(self.state),
            "--endpoints", self.cluster.endpoints(), "--host-command", "sh -c",
            "--restart", f"{service} restart {{broker}}", "--stop", f"{service} stop {{broker}}",
            "--start", f"{service} start {{broker}}", "--verdict", f"cat {self.cluster.dir}/b{{broker}}/last-stop.json",
            *more,
        ]  # fmt: skip

    def roll(self, *more, timeout=180):
        env = os.environ | {"STEPDOWN_BUILD": str(self.cluster.build)}
        return subprocess.run(self.args(*more), env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=timeout)

    def begin(self, *more):
        env = os.environ | {"STEPDOWN_BUILD": str(self.cluster.build)}
        p = subprocess.Popen(self.args(*more), env=env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(p.stdout.close)
        self.addCleanup(p.wait)
        self.addCleanup(p.kill)
        return p

    def begin_held(self, *more):
        """A roll whose first broker is down, and stays so until the function is called that comes with it."""
        go = self.dir / "go"
        go.unlink(missing_ok=True)
        self.addCleanup(go.touch)
        p = self.begin("--between", f"until [ -e {go} ]; do sleep 0.1; done", *more)
        c.wait_for("the first one is down", lambda: "changing" in self.phases().values())
        return p, go.touch

    def phases(self):
        return {b["broker"]: b["phase"] for b in json.loads(self.state.read_text())["brokers"]} if self.state.exists() else {}

    def lives(self):
        return {b.id: Watch.pid(b) for b in self.cluster.brokers}

    def assert_lost_nothing(self, totals):
        self.assertEqual((totals["lost"], totals["out_of_order"]), (0, 0), totals)
        self.assertGreater(totals["acked"], 1000)

    def test_a_whole_cluster_is_restarted_under_load_and_nothing_is_lost(self):
        before, controller = self.lives(), self.cluster.controller().id
        with Load(self.cluster, "roll") as load, Watch(self.cluster) as watch:
            r = self.roll()
            self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
            totals = load.finish()
        self.assert_lost_nothing(totals)
        self.assertEqual(watch.most_down, 1)
        self.assertEqual((sorted(watch.order), watch.order[-1]), ([1, 2, 3], controller), "the controller comes last\n" + r.stdout)
        self.assertTrue(all(self.lives()[i] != before[i] for i in before))
        self.assertIn("complete: 3 brokers", r.stdout)
        self.assertEqual(r.stdout.count("its stop: drained"), 3, r.stdout)
        self.assertNotIn("unprotected", r.stdout)

    @tier("release")
    def test_killed_at_any_moment_it_goes_on_where_it_was_and_never_are_two_down(self):
        seed = int(os.environ.get("STEPDOWN_SEED", "0")) or random.SystemRandom().randrange(1, 1 << 31)
        print(f"seed {seed}", flush=True)
        rng = random.Random(seed)
        with Load(self.cluster, "roll") as load, Watch(self.cluster) as watch:
            for n in range(ROLLS):
                before = self.lives()
                changed = self.cluster.dir / f"changed-{n}"
                split = ("--between", f"echo {{broker}} >> {changed}") if (n + seed) % 2 else ()
                p, patience = self.begin(*split), 2
                while p.poll() is None:  # killed again and again until it gets through, on a busy machine too
                    try:
                        p.wait(rng.uniform(0.02, patience))
                    except subprocess.TimeoutExpired:
                        patience += 1
                        p.kill()
                        p.wait()
                        # Before there is a state file nothing has been done.
                        p = self.begin("--resume") if self.state.exists() else self.begin(*split)
                text = p.stdout.read()
                self.assertEqual(p.returncode, 0, f"seed {seed}, round {n}: {text}")
                self.assertTrue(all(self.lives()[i] != before[i] for i in before), f"seed {seed}, round {n}")
                if split:
                    self.assertEqual(set(changed.read_text().split()), {"1", "2", "3"})
                self.state.unlink()
            totals = load.finish()
        self.assertEqual(watch.most_down, 1, f"seed {seed}")
        self.assert_lost_nothing(totals)

    def test_a_resumed_roll_reports_the_stop_whose_record_it_did_not_read(self):
        reading, go = self.dir / "reading", self.dir / "read"
        self.addCleanup(go.touch)
        for split in ((), ("--between", "true")):
            with self.subTest(split):
                for path in (reading, go, self.state):
                    path.unlink(missing_ok=True)
                p = self.begin("--brokers", "1", "--verdict", f"touch {reading}; until [ -e {go} ]; do sleep 0.1; done", *split)
                c.wait_for("the roll reads the stop record", reading.exists)
                p.kill()
                p.wait()
                go.touch()
                r = self.roll("--resume")
                self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
                self.assertIn("broker 1: the result of the stop is unknown: the previous run did not read it", r.stdout)

    def test_a_broker_that_somebody_else_takes_down_stops_the_roll_from_taking_another(self):
        victim = next(b for b in self.cluster.brokers if b is not self.cluster.controller())
        ours = ",".join(str(b.id) for b in self.cluster.brokers if b is not victim)
        p, go_on = self.begin_held("--brokers", ours, "--return-timeout", "10s")
        victim.kill(missed=True)
        go_on()
        p.wait(90)
        text = p.stdout.read()
        self.assertEqual(p.returncode, 80, text)
        self.assertIn(f"broker {victim.id} went offline outside this rolling restart", text)
        self.assertEqual([b for b in self.cluster.brokers if not b.running()], [victim], "nobody is left down by the roll")
        self.assertIn("waiting", self.phases().values())

        victim.start()
        r = self.roll("--resume")
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)

    def hang_up(self, process):
        """As a terminal that closes: the shell sends the signal, and then the kernel does."""
        status = Path(f"/proc/{process.pid}/status")
        for _ in range(2):
            process.send_signal(signal.SIGHUP)
            c.wait_for("it has read the signal", lambda: "ShdPnd:\t0000000000000000" in status.read_text())

    def test_a_closed_terminal_leaves_nobody_down(self):
        p, go_on = self.begin_held()
        self.hang_up(p)
        go_on()
        p.wait(90)
        self.assertEqual(p.returncode, 75, p.stdout.read())
        self.assertTrue(all(b.running() for b in self.cluster.brokers))
        self.cluster.wait_in_sync()

        previous = signal.signal(signal.SIGHUP, signal.SIG_IGN)  # as nohup does
        self.addCleanup(signal.signal, signal.SIGHUP, previous)
        self.state.unlink()
        p, go_on = self.begin_held()
        p.send_signal(signal.SIGHUP)
        go_on()
        p.wait(180)
        self.assertEqual(p.returncode, 0, p.stdout.read())

    def test_an_interrupted_roll_leaves_nobody_down_and_can_be_given_up(self):
        p, go_on = self.begin_held()
        p.send_signal(signal.SIGINT)
        go_on()
        p.wait(90)
        self.assertEqual(p.returncode, 75, p.stdout.read())
        self.assertTrue(all(b.running() for b in self.cluster.brokers))
        self.cluster.wait_in_sync()

        # Killed while one is down, and then given up: it comes back.
        p, go_on = self.begin_held()
        p.kill()
        p.wait()
        go_on()
        r = self.roll()
        self.assertEqual((r.returncode, r.stdout), (1, ""))
        self.assertIn("is unfinished: use --resume or --abort", r.stderr)
        r = self.roll("--abort")
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        self.assertTrue(all(b.running() for b in self.cluster.brokers))
        drains = [self.drain_status(b.id)["state"] for b in self.cluster.brokers]
        self.assertEqual(drains, ["none"] * 3)

    def test_the_first_sigterm_undoes_the_drain(self):
        before, go = self.lives(), self.dir / "fail"
        go.unlink(missing_ok=True)
        self.addCleanup(go.touch)
        p = self.begin("--restart", f"until [ -e {go} ]; do sleep 0.1; done; false")
        (drained,) = c.wait_for("a broker is drained", lambda: [i for i, at in self.phases().items() if at == "restarting"])
        self.assertEqual(self.drain_status(drained)["state"], "drained")
        p.terminate()
        self.assertTrue(any("interrupted" in line for line in p.stdout))
        go.touch()
        self.assertEqual(p.wait(90), 75, p.stdout.read())
        self.assertEqual((self.drain_status(drained)["state"], self.lives()), ("none", before))

    @unittest.skipUnless(os.geteuid() == 0, "changes its user")
    def test_as_another_user_it_still_keeps_roots_record_and_runs_roots_commands(self):
        config = Path(self.enterContext(tempfile.TemporaryDirectory())) / "sidecar.yaml"
        config.write_text("drain.deadline: 10min\n")
        os.chown(config.parent, 54321, 54321)
        hosts, seen, before = self.dir / "hosts", self.dir / "seen", self.lives()
        hosts.write_text("1 one\n2 two\n3 three\n")
        hosts.chmod(0o600)
        p, go_on = self.begin_held("--config", str(config), "--hosts", str(hosts))
        child = subprocess.check_output(["pgrep", "-P", str(p.pid), "-u", "54321"], text=True).strip()
        self.assertIn("Uid:" + "\t54321" * 4, Path(f"/proc/{child}/status").read_text())
        self.assertIn("locked by another", self.roll("--resume").stderr)
        p.kill()
        p.stdout.read()  # until its other processes have exited too
        go_on()
        r = self.roll("--resume", "--between", f"echo $(id -u) $STEPDOWN_BUILD {{host}} >>{seen}")
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        self.assertRegex(seen.read_text(), rf"^(0 {self.cluster.build} (one|two|three)\n){{2,3}}$")
        self.assertTrue(all(self.lives()[i] != before[i] for i in before))
        self.assertEqual(self.state.stat().st_uid, 0)

    def test_an_unprotected_stop_ends_the_roll_unless_it_can_never_be_safe(self):
        path = self.dir / "fake-stop.json"
        for record, status, shown in (
            ({"verdict": "skipped"}, 80, "skipped, unprotected"),
            ({"verdict": "none", "gap": "unchecked"}, 0, "none, unprotected"),
            ({"verdict": "drained", "gap": "unsafe"}, 80, "drained, unprotected"),
            ({"verdict": "drained", "gap": "too_few_replicas"}, 0, "drained, unprotected"),
        ):
            self.state.unlink(missing_ok=True)
            path.write_text(json.dumps(record))
            r = self.roll("--verdict", f"cat {path}")
            self.assertEqual(r.returncode, status, r.stdout + r.stderr)
            self.assertIn(f"its stop: {shown}", r.stdout)

    def test_a_record_that_cannot_be_parsed_is_reported(self):
        r = self.roll("--brokers", "2", "--verdict", "echo garbage")
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        self.assertIn("the result of the stop is unknown", r.stdout)

    def test_a_dry_run_says_the_order_and_changes_nothing(self):
        before, controller = self.lives(), self.cluster.controller().id
        r = self.roll("--dry-run", "--json")
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        v = json.loads(r.stdout)
        self.assertEqual((len(v["brokers"]), v["brokers"][-1]["broker"]), (3, controller))
        self.assertEqual({b["result"] for b in v["brokers"]}, {"ok"})
        self.assertEqual((self.lives(), self.state.exists()), (before, False))

    def test_a_host_that_is_not_reached_is_told_before_anybody_is_drained(self):
        hosts = self.dir / "hosts"
        hosts.write_bytes(b"\xef\xbb\xbf# every line end\r1 here\r\n2 gone\r3 here\n")
        reach = self.dir / "reach"
        reach.write_text('#!/bin/sh\n[ "$1" = here ] || { echo "no such host" >&2; exit 255; }\nexec sh -c "$2"\n')
        reach.chmod(0o755)
        before, args = self.lives(), ("--host-command", f"{reach} {{host}}", "--hosts", str(hosts))
        for mode in ((), ("--dry-run",)):
            r = self.roll(*args, *mode)
            self.assertEqual(r.returncode, 1, r.stdout + r.stderr)
            self.assertIn("--host-command cannot reach the host of broker 2, 'gone': exit status 255: no such host", r.stderr)
        self.assertEqual((self.lives(), self.state.exists()), (before, False))

    def test_a_host_that_moved_meanwhile_is_named_by_the_file_that_was_given(self):
        hosts, there = self.dir / "hosts", self.dir / "there"
        hosts.write_text("".join(f"{b.id} old\n" for b in self.cluster.brokers))
        there.write_text("old\n")
        reach = self.dir / "reach"
        reach.write_text(f'#!/bin/sh\ngrep -qx "$1" {there} || exit 255\nexec sh -c "$2"\n')
        reach.chmod(0o755)
        r = self.roll("--host-command", f"{reach} {{host}}", "--hosts", str(hosts), "--restart", f"echo new > {there}; exit 1")
        self.assertEqual(r.returncode, 80, r.stdout + r.stderr)
        hosts.write_text(hosts.read_text().replace("old", "new"))
        r = self.roll("--resume", "--host-command", f"{reach} {{host}}")
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)

    def test_a_broker_that_did_not_come_back_is_started_when_the_roll_is_taken_up(self):
        stops = f"{c.SUPPORT / 'service'} --dir {self.cluster.dir} stop {{broker}}"
        victim = next(b for b in self.cluster.brokers if b is not self.cluster.controller())
        r = self.roll("--brokers", str(victim.id), "--restart", stops, "--return-timeout", "2s")
        self.assertEqual((r.returncode, victim.running()), (80, False), r.stdout + r.stderr)
        self.assertIn(f"broker {victim.id} did not rejoin the cluster", r.stdout)
        r = self.roll("--resume")
        self.assertEqual((r.returncode, victim.running()), (0, True), r.stdout + r.stderr)

    def test_a_host_that_is_away_for_a_moment_has_its_broker_started_when_it_is_back(self):
        tries = self.dir / "tries"
        start = f"{c.SUPPORT / 'service'} --dir {self.cluster.dir} start {{broker}}"
        away = f"echo >>{tries}; if [ $(wc -l <{tries}) -lt 5 ]; then echo no route to it {'at all ' * 30}; exit 255; fi; {start}"
        victim = next(b for b in self.cluster.brokers if b is not self.cluster.controller())
        r = self.roll("--brokers", str(victim.id), "--between", "true", "--start", away, "--verdict", "echo not yours; exit 1")
        self.assertEqual((r.returncode, victim.running()), (0, True), r.stdout + r.stderr)
        self.assertEqual(r.stdout.count("exit status 255: no route to it"), 1, r.stdout)  # though it is longer than a line of the table
        self.assertIn("the result of the stop is unknown: the --verdict command failed: exit status 1: not yours", r.stdout)

    def hang_one(self):
        """Returns a broker whose process runs without a registration, and the options that select it."""
        hung = next(b for b in self.cluster.brokers if b is not self.cluster.controller())
        hung.freeze()
        self.addCleanup(lambda: hung.running() and hung.signal(signal.SIGCONT))
        hung.end_session()
        self.cluster.wait_brokers(2)
        (self.dir / "hosts").write_text(f"{hung.id} here\n")
        others = ",".join(f"http://127.0.0.1:{b.admin_port}" for b in self.cluster.brokers if b is not hung)
        return hung, ("--hosts", str(self.dir / "hosts"), "--endpoints", others)

    def test_a_hung_broker_is_cured_whatever_an_earlier_record_says(self):
        hung, args = self.hang_one()
        pid = hung.pid()
        r = self.roll(*args, "--stop", f"kill -KILL {pid}", "--between", f"while [ -e /proc/{pid}/exe ]; do sleep 0.1; done",
                      "--verdict", """echo '{"verdict": "skipped"}'""")
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        self.assertIn("not registered; stopping without a drain", r.stdout)
        self.assertNotEqual(hung.pid(), pid)

    def test_a_process_that_only_registers_again_has_not_been_restarted(self):
        hung, args = self.hang_one()
        self.addCleanup(hung.stop)
        r = self.roll(*args, "--restart", f"kill -CONT {hung.pid()}", "--verdict", "", "--return-timeout", "10s")
        self.assertEqual((r.returncode, json.loads(self.state.read_text())["why"]), (80, "not_restarted"), r.stdout)

    # --- a StatefulSet, by a fake API server ---

    def kube(self, **options):
        kube = FakeKube(self.cluster, **options)
        self.addCleanup(kube.close)
        token, hosts = self.dir / "token", self.dir / "hosts"
        token.write_text("secret\n")
        hosts.write_text("# id pod\n" + "".join(f"{b.id} broker-{b.id}\n" for b in self.cluster.brokers))
        args = ("--statefulset", "broker", "--namespace", "ns", "--kube-server", kube.url, "--kube-token-file", token, "--hosts", hosts)
        return kube, [str(a) for a in args]

    def test_pods_of_a_stateful_set_are_evicted_one_after_the_other(self):
        kube, args = self.kube()
        r = self.roll(*args)
        self.assertEqual((r.returncode, r.stdout), (0, ""), r.stderr)
        self.assertIn("all brokers already have revision broker-1", r.stderr)

        kube.revision = "broker-2"
        kube.refuse_next = 1
        before, controller = self.lives(), self.cluster.controller().id
        with Load(self.cluster, "roll") as load, Watch(self.cluster) as watch:
            p = self.begin(*args)
            c.wait_for("the first pod is evicted", lambda: 201 in [status for _, status in kube.evictions])
            p.kill()
            text = p.communicate()[0]
            r = self.roll("--resume")
            self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
            totals = load.finish()
        self.assert_lost_nothing(totals)
        self.assertEqual((watch.most_down, watch.order[-1]), (1, controller))
        self.assertTrue(all(self.lives()[i] != before[i] for i in before))
        self.assertEqual({p["revision"] for p in kube.pods.values()}, {"broker-2"})
        self.assertEqual(kube.evictions[0][1], 429)
        # A broker may hear later than the controller that it is in sync: then the next one is refused, too, and asked for again.
        self.assertEqual(sorted(name for name, status in kube.evictions if status == 201), [f"broker-{i}" for i in sorted(before)])
        self.assertIn("disruption budget", text)

    def test_a_new_job_undoes_only_the_drain_of_an_earlier_job(self):
        kube, args = self.kube()
        kube.job = "roll-2"
        self.addCleanup(self.undo, 1)
        for reason, state in ("rolling restart 1: job roll-1", "none"), ("rolling restart 2: by hand", "drained"):
            c.wait_for("the drain begins", lambda why=reason: self.drain(1, reason=why, requested_by="stepdown roll")[0] == 200)
            self.wait_drained(1)
            r = self.roll(*args, "--delete", "--job", kube.job)
            self.assertEqual((r.returncode, self.drain_status(1)["state"]), (0, state), r.stdout + r.stderr)

    def test_all_pods_includes_a_current_one_whose_broker_was_not_registered(self):
        """The fake's pods share an address, so the plan for such a pod comes from an edited state file."""
        kube, args = self.kube()
        self.assertEqual(self.roll(*args, "--all-pods", "--brokers", "2").returncode, 0)
        state, uid = json.loads(self.state.read_text()), kube.pods["broker-2"]["uid"]
        state["brokers"][0] |= {"phase": "starting", "was_down": True, "epoch": -1, "life": -1, "pod": uid}
        self.state.write_text(json.dumps(state | {"state": "going", "ended_ms": 0}))
        r = self.roll("--resume")
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        self.assertNotEqual(kube.pods["broker-2"]["uid"], uid)

    def test_an_outdated_pod_without_a_broker_is_an_error(self):
        kube, args = self.kube()
        kube.revision = "broker-2"
        r = self.roll(*args[: args.index("--hosts")])
        self.assertEqual((r.returncode, kube.evictions), (1, []))
        self.assertIn("pod ns/broker-1 needs a restart, but no registered broker", r.stderr)

    def test_outdated_pods_are_found_despite_a_stale_status(self):
        kube, args = self.kube()
        kube.revision, kube.stale_reads = "broker-2", 2
        r = self.roll(*args, "--dry-run", "--json")
        self.assertEqual(len(json.loads(r.stdout)["brokers"]), 3, r.stderr)

    def test_a_set_that_replaces_its_pods_itself_is_left_alone(self):
        kube, args = self.kube(strategy="RollingUpdate")
        kube.revision = "broker-2"
        r = self.roll(*args)
        self.assertEqual((r.returncode, kube.evictions), (1, []))
        self.assertIn("is not OnDelete", r.stderr)


if __name__ == "__main__":
    unittest.main()
