"""`stepdown dev` runs a local cluster, in any order of commands, and stops only its own processes."""

import contextlib
import json
import os
import pwd
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

import cluster as c
import quickstart


class DevCase(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="stepdown-dev-"))).resolve()
        # Longer than a Unix socket's address, with characters that are special in YAML, log.dirs and the shell.
        self.dir = self.folder / ("it's a \"dir\", #1: $HOME " + "x" * 100)
        self.stepdown = c.find_build() / "broker/cli/stepdown"
        self.account = {}
        self.env = dict(os.environ)
        self.addCleanup(self.kill_leftovers)

    def processes(self, directory=None):
        """PIDs by working directory and program, found independently of the PID files."""
        found = {}
        for path in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                cwd = (path / "cwd").readlink()
                if cwd.parent.is_relative_to(directory or self.folder):
                    found[cwd.name, (path / "exe").readlink().name] = int(path.name)
        return found

    def kill_leftovers(self):
        while pids := [pid for directory in self.folder.iterdir() for pid in self.processes(directory).values()]:
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    pidfd = os.pidfd_open(pid)
                    signal.pidfd_send_signal(pidfd, signal.SIGKILL)
                    os.close(pidfd)
            c.wait_for("they have exited", lambda pids=pids: not any(c.alive(pid, "") for pid in pids))

    def run_program(self, *command, status=0, stdin=""):
        r = subprocess.run(command, cwd=self.folder, env=self.env, input=stdin, capture_output=True, text=True,
                           timeout=300, check=False, **self.account)
        self.assertEqual(r.returncode, status, f"{command}\n{r.stdout}{r.stderr}")
        return r

    def dev(self, *args, status=0, directory=None):
        return self.run_program(self.stepdown, "dev", *args, "--dir", directory or self.dir, status=status)

    def shell(self, script):
        prologue = 'PATH="${0%/*}:$PATH"; eval "$(stepdown dev env --dir "$1")"'
        command = ["bash", "-euo", "pipefail", "-c", f"{prologue}\n{script}", self.stepdown, self.dir]
        return self.run_program(*command).stdout

    def ports(self):
        return json.loads((self.dir / "stepdown-dev.json").read_text())

    def produce_in_a_transaction_and_consume_in_a_group(self):
        out = self.shell("""
            stepdown topics create orders --partitions 3 >&2
            seq 100 | kcat -b "$STEPDOWN_BOOTSTRAP" -P -t orders -X transactional.id=writer
            kcat -b "$STEPDOWN_BOOTSTRAP" -G readers -X auto.offset.reset=earliest -c 100 -q orders""")
        self.assertEqual(sorted(map(int, out.split())), list(range(1, 101)))


class Lifecycle(DevCase):
    def test_one_broker_keeps_its_data_through_any_order_of_commands(self):
        self.dev("up", "--brokers", "1")
        self.produce_in_a_transaction_and_consume_in_a_group()
        running = self.processes()
        self.assertEqual(len(running), 3)
        self.dev("up")
        self.assertIn("created with --brokers 1", self.dev("up", "--brokers", "2", status=1).stderr)
        self.assertIn("has no broker 2", self.dev("restart", "--broker", "2", status=1).stderr)
        self.assertEqual(self.processes(), running)

        # A copy has PID files that name live processes, as after a reboot, and ports that are taken.
        copy = self.folder / "copy"
        shutil.copytree(self.dir, copy, ignore=shutil.ignore_patterns("data", "*.sock"))
        self.dev("down", directory=copy)
        self.assertIn("is in use, so broker 1 moves to", self.dev("up", directory=copy).stderr)
        self.assertNotEqual(self.dev("env", directory=copy).stdout, self.dev("env").stdout)
        self.dev("down", directory=copy)
        self.assertEqual(self.processes(), running)

        addresses = self.dev("env").stdout
        self.dev("down")
        self.assertEqual(self.processes(), {})
        self.dev("down")
        self.assertIn("is not running", self.dev("env", status=1).stderr)
        moved = "is in use" in self.dev("up").stderr
        self.assertEqual(self.dev("env").stdout != addresses, moved)
        self.assertEqual(len(self.shell('kcat -b "$STEPDOWN_BOOTSTRAP" -C -t orders -c 100 -q').split()), 100)

        broker = self.processes()["broker-1", "stepdown-broker"]
        os.kill(broker, signal.SIGTERM)
        c.wait_for("the broker has exited", lambda: not c.alive(broker, ""))
        with socket.create_server(("127.0.0.1", self.ports()["brokers"][0]["kafka"])):
            self.assertIn("of broker 1 is in use; free it", self.dev("up", status=1).stderr)
        self.assertEqual(len(self.processes()), 2)

    def test_an_interrupted_or_failed_start_leaves_nothing_running(self):
        # A ZooKeeper that never serves holds `up` until the interrupt.
        java = self.folder / "java"
        java.write_text("#!/bin/sh\nexec sleep 600\n")
        java.chmod(0o755)
        with subprocess.Popen([self.stepdown, "dev", "up", "--dir", self.dir], stderr=subprocess.PIPE, text=True,
                              env=self.env | {"PATH": f"{self.folder}:{self.env['PATH']}"}) as up:
            c.wait_for("ZooKeeper is starting", lambda: ("zookeeper", "sleep") in self.processes())
            up.send_signal(signal.SIGINT)
            self.assertIn("interrupted", up.stderr.read())
        self.assertEqual((up.returncode, self.processes()), (1, {}))

        with open(self.dir / "broker-2/broker.yaml", "a", encoding="utf-8") as config:
            config.write("num.partitions: many\n")
        self.assertRegex(self.dev("up", status=1).stderr, r"(?s)broker 2 exited during startup.*num\.partitions")
        self.assertEqual(self.processes(), {})


class Options(DevCase):
    def setting(self, key):
        return self.shell(f"stepdown configs describe --broker 1 --all | grep -F {key}")

    def test_settings_are_checked_stored_and_removed(self):
        self.dev("up", "--brokers", "1", "--set", "num.partitions=7")
        self.dev("down")
        for wrong, message in (("log.retention.hour=1", "did you mean"), ("listeners=x", "chooses this key"),
                               ("num.partitions", "KEY=VALUE"), ("ssl.key.password=x", "put secrets in")):
            self.assertIn(message, self.dev("up", "--set", wrong, status=1).stderr)
            self.assertEqual(self.processes(), {})
        # Users of earlier releases have added this line themselves.
        with open(self.dir / "broker-1/broker.yaml", "a", encoding="utf-8") as config:
            config.write("group.initial.rebalance.delay.ms: 17\n")
        self.assertIn("num.partitions=7", self.dev("up").stdout)
        self.assertRegex(self.setting("num.partitions"), r"\b7\b")
        self.assertRegex(self.setting("group.initial.rebalance.delay.ms"), r"\b17\b")

        self.assertIn("Run stepdown dev roll", self.dev("up", "--set", "num.partitions=").stdout)
        self.dev("roll")
        self.assertRegex(self.setting("num.partitions"), r"\b1\b")

    def start_in_the_foreground(self, *prefix):
        up = self.enterContext(subprocess.Popen(
            [*prefix, self.stepdown, "dev", "up", "--foreground", "--brokers", "1", "--dir", self.dir],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(up.kill)
        self.assertIn("is running", up.stdout.readline())
        return up

    def test_the_foreground_ends_with_a_signal_or_with_the_cluster(self):
        up = self.start_in_the_foreground("nohup")
        up.send_signal(signal.SIGHUP)
        self.dev("restart", "--broker", "1")
        self.assertIsNone(up.poll())
        up.terminate()
        self.assertEqual((up.wait(120), self.processes()), (0, {}))

        up = self.start_in_the_foreground()
        self.dev("down")
        self.assertEqual(up.wait(120), 0)

        up = self.start_in_the_foreground()
        os.kill(self.processes()["zookeeper", "java"], signal.SIGKILL)
        self.assertEqual((up.wait(120), self.processes()), (1, {}))
        self.assertIn("ZooKeeper exited", up.stderr.read())

    def test_a_roll_recovers_from_one_that_was_killed(self):
        self.dev("up")
        self.shell("stepdown topics create orders --partitions 3")
        with subprocess.Popen([self.stepdown, "dev", "roll", "--dir", self.dir], stdout=subprocess.PIPE) as roll:
            self.assertTrue(any(b"restarting" in line for line in roll.stdout))
            roll.kill()
        before = self.processes()
        self.assertIn("complete: 3 brokers", self.dev("roll").stdout)
        after = self.processes()
        self.assertEqual(len(after), 7)
        self.assertEqual([key for key in after if key[1] == "stepdown-broker" and after[key] == before.get(key)], [])

    def test_a_roll_first_starts_a_broker_that_has_crashed(self):
        self.dev("up")
        self.shell("stepdown topics create orders --partitions 3")
        os.kill(broker := self.processes()["broker-2", "stepdown-broker"], signal.SIGKILL)
        c.wait_for("the broker has exited", lambda: not c.alive(broker, ""))
        self.assertIn("complete: 3 brokers", self.dev("roll").stdout)


class Defaults(DevCase):
    """Each script has its own network, because these ports are fixed."""

    def isolated(self, script):
        self.env |= {"HOME": str(self.folder), "PATH": f"{self.stepdown.parent}:{self.env['PATH']}"}
        self.env.pop("XDG_STATE_HOME", None)
        unshare = ["unshare", "--net", *(["--map-root-user"] if os.geteuid() else [])]
        if subprocess.run([*unshare, "true"], check=False).returncode:
            self.skipTest("needs root or unprivileged user namespaces")
        return self.run_program(*unshare, "bash", "-euo", "pipefail", "-c", f"ip link set lo up\n{script}").stdout

    def test_the_quickstart_prints_what_it_shows(self):
        quickstart.check_output(self, self.isolated(quickstart.commands()))
        self.assertEqual(self.processes(), {})

    def test_the_readme_starts_writes_and_rolls_and_the_doctor_finds_a_sidecar(self):
        [block] = re.findall(r"(?s)```console\n(\$ stepdown dev up\n.*?)```", (c.ROOT / "README.md").read_text())
        out = self.isolated(block.replace("$ ", "") + """
            stepdown doctor --config ~/.local/state/stepdown/dev/broker-2/sidecar.yaml
            stepdown configs describe --broker 1 --all | grep initial.rebalance
            ss -Hltn""")
        self.assertIn("complete: 3 brokers", out)
        self.assertRegex(out, r"(?m)^ok +sidecar ")
        self.assertRegex(out, r"group.initial.rebalance.delay.ms +static +0\b")
        self.assertEqual(len(re.findall(r"(?m)^LISTEN +\d+ +\d+ +\S*127\.0\.0\.1", out)), out.count("LISTEN"))

    def test_a_port_in_use_is_named_and_never_replaced(self):
        out = self.isolated("""
            stepdown dev up --brokers 1 --dir other --port 9093
            stepdown dev up 2>&1 || echo "status $?"
            stepdown dev up --dir other --port 9000 2>&1 || true
            ss -Hltn | wc -l
            stepdown dev up --port 19092
            stepdown dev down""")
        self.assertRegex(out, r"port 9093 of broker 2 is in use.*--port\nstatus 1\n.*dev down first\n3\n")
        self.assertIn("127.0.0.1:19092,127.0.0.1:19093,127.0.0.1:19094\nRun eval", out)


class Mistakes(DevCase):
    def test_a_foreign_directory_is_left_alone(self):
        self.dir.mkdir()
        (self.dir / "notes").touch()
        self.assertIn("is not empty", self.dev("up", status=1).stderr)
        for action in ("env", "down"):
            self.assertIn("holds no cluster", self.dev(action, status=1).stderr)
        self.assertEqual(os.listdir(self.dir), ["notes"])

    def test_a_damaged_state_file_is_reported(self):
        self.dir.mkdir()
        for text in ("", "[]", json.dumps({"zookeeper": 1, "brokers": [{"kafka": 2, "admin": 3}] * 10})):
            (self.dir / "stepdown-dev.json").write_text(text)
            self.assertIn("is damaged", self.dev("up", status=1).stderr)

    def test_missing_java_names_the_packages(self):
        self.env["PATH"] = str(self.folder)
        self.assertIn("apt install libzookeeper-java default-jre-headless", self.dev("up", status=1).stderr)
        self.assertFalse(self.dir.exists())

    def test_usage_errors(self):
        for args in ((), ("start",), ("up", "--brokers", "0"), ("down", "--brokers", "1"), ("restart",),
                     ("roll", "--foreground"), ("up", "--port", "65535")):
            self.dev(*args, status=64)
        self.run_program(self.stepdown, "dev", "up", "--dir", "", status=64)


class UserPrefix(DevCase):
    def test_an_unprivileged_user_runs_a_cluster_from_a_private_prefix(self):
        """The install plan is Meson's. The programs come from the build under test, which saves a compilation."""
        prefix, build = self.folder / "my prefix", self.folder / "build"
        self.run_program("meson", "setup", build, c.ROOT, f"--prefix={prefix}", "-Dtests=false")
        plan = json.loads(self.run_program("meson", "introspect", build, "--installed").stdout)
        self.assertEqual([path for path in plan.values() if not Path(path).is_relative_to(prefix)], [])
        for program in ("sidecar/cli/stepdown", "broker/stepdown-broker", "sidecar/stepdown-sidecar"):
            installed = Path(plan[str(build / program)])
            installed.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(c.find_build() / program, installed)
        self.stepdown = prefix / "bin/stepdown"
        if os.geteuid() == 0:
            nobody = pwd.getpwnam("nobody")
            self.account = {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
            for path in (self.folder, prefix, *prefix.rglob("*")):
                os.chown(path, nobody.pw_uid, nobody.pw_gid)
        self.env["HOME"] = str(self.folder)

        self.dev("up")
        self.produce_in_a_transaction_and_consume_in_a_group()
        self.assertIn("Drained", self.shell("stepdown drain --broker 2 --wait"))
        sockets = self.run_program("ss", "-Hltnp").stdout.splitlines()
        listeners = [s.split()[3] for s in sockets if any(f"pid={pid}," in s for pid in self.processes().values())]
        self.assertEqual(len(listeners), 7)
        for listener in listeners:
            self.assertIn("127.0.0.1", listener)
        self.dev("down")
        self.assertEqual(self.processes(), {})


if __name__ == "__main__":
    unittest.main()
