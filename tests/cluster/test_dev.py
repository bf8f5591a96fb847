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
import unittest
from pathlib import Path

import cluster as c
import quickstart
from rigs.dev_case import DevCase


class Lifecycle(DevCase):
    def test_one_broker_keeps_its_data_through_any_order_of_commands(self):
        self.dev("up", "--brokers", "1")
        self.produce_in_a_transaction_and_consume_in_a_group()
        running = self.servers()
        self.assertEqual(len(running), 3)
        self.dev("up")
        self.assertIn("created with --brokers 1", self.dev("up", "--brokers", "2", status=1).stderr)
        self.assertIn("has no broker 2", self.dev("restart", "--broker", "2", status=1).stderr)
        self.assertEqual(self.servers(), running)

        # A copy has PID files that name live processes, as after a reboot, and ports that are taken.
        copy = self.folder / "copy"
        shutil.copytree(self.dir, copy, ignore=shutil.ignore_patterns("data", "*.sock"))
        self.dev("down", directory=copy)
        self.assertIn("is in use, so broker 1 moves to", self.dev("up", directory=copy).stderr)
        self.assertNotEqual(self.dev("env", directory=copy).stdout, self.dev("env").stdout)
        self.dev("down", directory=copy)
        self.assertEqual(self.servers(), running)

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
        self.assertEqual(len(self.servers()), 2)

    def test_an_interrupted_or_failed_start_leaves_nothing_running(self):
        # A ZooKeeper that never serves holds `up` until the interrupt.
        java = self.folder / "java"
        java.write_text("#!/bin/sh\nexec sleep 600\n")
        java.chmod(0o755)
        with subprocess.Popen([self.stepdown, "dev", "up", "--dir", self.dir], stderr=subprocess.PIPE, text=True,
                              env=self.env | {"PATH": f"{self.folder}:{self.env['PATH']}"}) as up:
            c.wait_for("ZooKeeper is starting", lambda: ("zookeeper", "sleep") in self.processes())
            self.assertIn("waiting for ZooKeeper", up.stderr.readline())
            with subprocess.Popen([self.stepdown, "dev", "env", "--dir", self.dir], stderr=subprocess.PIPE) as env:
                self.assertIn(b"waiting for another stepdown dev command", env.stderr.readline())
                env.kill()
            up.send_signal(signal.SIGINT)
            self.assertIn("interrupted", up.stderr.read())
        self.assertEqual((up.returncode, self.processes()), (1, {}))

        with open(self.dir / "broker-2/broker.yaml", "a", encoding="utf-8") as config:
            config.write("num.partitions: many\n")
        self.assertRegex(self.dev("up", status=1).stderr, r"(?s)broker 2 exited during startup.*num\.partitions")
        self.assertEqual(self.processes(), {})


class Reboots(DevCase):
    def test_a_start_after_a_signal_to_all_processes_waits_for_no_session(self):
        self.dev("up", "--set", "zookeeper.session.timeout.ms=60000")
        self.shell("stepdown topics create orders --partitions 3")
        cases = (signal.SIGTERM, True), (signal.SIGKILL, True), (signal.SIGTERM, False), (signal.SIGKILL, False)
        for n, (signo, waits) in enumerate(cases, 1):
            self.shell("seq 100 | stepdown produce orders")
            for pid in sorted(self.processes().values(), reverse=True):
                with contextlib.suppress(ProcessLookupError):  # the watcher has stopped it
                    os.kill(pid, signo)
            if waits:
                c.wait_for("the processes have exited", lambda: not self.processes())
                # After a real reboot, these files prove nothing.
                for path in self.dir.glob("broker-*/data/.session"):
                    path.unlink()
            self.dev("up")
            self.assertEqual(len(self.processes()), 8)
            records = self.shell(f'kcat -b "$STEPDOWN_BOOTSTRAP" -C -t orders -c {n * 100} -q').split()
            self.assertCountEqual(map(int, records), n * list(range(1, 101)))
            for log in self.dir.glob("broker-*/broker.log"):
                self.assertNotRegex(log.read_text(), "broker-id-taken|handover-no-quorum")

    def test_the_largest_cluster_waits_for_no_session(self):
        self.dev("up", "--brokers", "9", "--set", "zookeeper.session.timeout.ms=60000")
        self.kill_leftovers()
        for path in self.dir.glob("broker-*/data/.session"):
            path.unlink()
        self.assertNotIn("previous sessions", self.dev("up").stderr)
        for log in self.dir.glob("broker-*/broker.log"):
            self.assertNotIn("broker-id-taken", log.read_text())


class Deletion(DevCase):
    def test_delete_removes_only_the_clusters_own_files(self):
        self.assertIn("no cluster to delete", self.dev("down", "--delete").stdout)
        self.dev("up", "--brokers", "1")
        self.dev("roll")
        self.assertIn("is deleted", self.dev("down", "--delete").stdout)
        self.assertEqual((self.processes(), self.dir.exists()), ({}, False))

        self.dev("up", "--brokers", "1")
        (outside := self.folder / "outside").mkdir()
        (outside / "kept").touch()
        (self.dir / "broker-1/link").symlink_to(outside)
        (self.dir / "notes").touch()
        self.assertIn("files that are not the cluster's", self.dev("down", "--delete").stderr)
        self.assertEqual((os.listdir(self.dir), os.listdir(outside)), (["notes"], ["kept"]))

    def test_delete_accepts_the_empty_directory_that_a_failed_start_leaves(self):
        with socket.create_server(("127.0.0.1", 0)) as taken:
            self.dev("up", "--brokers", "1", "--port", str(taken.getsockname()[1]), status=1)
        self.assertIn("no cluster to delete", self.dev("down", "--delete").stdout)

    def test_a_cluster_exits_even_if_a_new_one_fills_its_emptied_directory_first(self):
        self.dev("up", "--brokers", "1")
        old = self.processes()
        os.kill(old["watcher", "stepdown"], signal.SIGSTOP)
        (trash := self.folder / "trash").mkdir()
        for path in list(self.dir.iterdir()):
            path.rename(trash / path.name)
        shutil.rmtree(trash, ignore_errors=True)  # a process may create a file meanwhile
        self.dev("up", "--brokers", "1")
        os.kill(old["watcher", "stepdown"], signal.SIGCONT)
        c.wait_for("the old processes have exited", lambda: not any(c.alive(pid, "") for pid in old.values()))
        self.shell("stepdown topics create orders")

    def test_delete_enters_no_mount(self):
        out = self.isolated("""
            stepdown dev up --brokers 1 --dir cluster
            mkdir outside cluster/broker-1/mounted
            touch outside/kept
            mount --bind outside cluster/broker-1/mounted
            stepdown dev down --delete --dir cluster 2>&1 || umount cluster/broker-1/mounted
            stepdown dev down --delete --dir cluster""")
        self.assertIn("contains a mount point", out)
        self.assertEqual([str(path.relative_to(self.folder)) for path in self.folder.rglob("*")],
                         ["outside", "outside/kept"])

    def test_a_cluster_survives_a_move_but_not_a_deletion(self):
        self.dev("up", "--brokers", "1")
        running = self.servers()
        self.dir = self.dir.rename(self.folder / "moved")
        (state := self.dir / "stepdown-dev.json").rename(self.folder / "state")
        watcher = Path(f"/proc/{self.processes()['watcher', 'stepdown']}/status")

        def polls():
            return int(re.search(r"(?m)^voluntary_ctxt_switches:\s+(\d+)", watcher.read_text())[1])

        before = polls()
        c.wait_for("the watcher has checked the directory", lambda: polls() > before + 2)
        (self.folder / "state").rename(state)
        self.dev("up")
        self.assertEqual(self.servers(), running)
        shutil.rmtree(self.dir, ignore_errors=True)  # a process may create a file meanwhile
        c.wait_for("the processes have exited", lambda: not self.processes())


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
        # A user may have added these lines.
        with open(self.dir / "broker-1/broker.yaml", "a", encoding="utf-8") as config:
            config.write("group.initial.rebalance.delay.ms: 17\n")
            config.write(f"advertised.listeners: PLAINTEXT://localhost:{self.ports()['brokers'][0]['kafka']}\n")
        self.assertIn("num.partitions=7", self.dev("up").stdout)
        self.assertRegex(self.setting("num.partitions"), r"\b7\b")
        self.assertRegex(self.setting("group.initial.rebalance.delay.ms"), r"\b17\b")

        self.assertIn("Run stepdown dev roll", self.dev("up", "--set", "num.partitions=").stdout)
        self.dev("roll")
        self.assertRegex(self.setting("num.partitions"), r"\b1\b")

    def test_variables_set_the_size_but_no_address(self):
        self.env |= {"STEPDOWN_DEV_BROKERS": "many"}
        self.assertIn("a number from 1 to 9", self.dev("up", status=1).stderr)
        self.assertFalse(self.dir.exists())
        foreign = {"STEPDOWN_ZOOKEEPER_CONNECT": "127.0.0.1:1", "STEPDOWN_BROKER_ID": "7",
                   "STEPDOWN_LOG_DIRS": str(self.folder / "foreign"), "STEPDOWN_SIDECAR_BROKER_KIND": "kafka",
                   "STEPDOWN_SIDECAR_CONTROL_SOCKET": str(self.folder / "foreign")}
        self.env |= foreign | {"STEPDOWN_DEV_BROKERS": "2"}
        self.assertCountEqual(re.findall(r"ignoring (\w+)", self.dev("up").stderr), foreign)
        self.env |= {"STEPDOWN_DEV_BROKERS": "1"}
        self.assertIn("ignoring STEPDOWN_DEV_BROKERS", self.dev("up").stderr)
        self.assertIn("complete: 2 brokers", self.dev("roll").stdout)
        self.assertFalse((self.folder / "foreign").exists())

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
        after = self.servers()
        self.assertEqual(len(after), 7)
        self.assertEqual([key for key in after if key[1] == "stepdown-broker" and after[key] == before.get(key)], [])

    def test_a_roll_first_starts_a_broker_that_has_crashed(self):
        self.dev("up")
        self.shell("stepdown topics create orders --partitions 3")
        os.kill(broker := self.processes()["broker-2", "stepdown-broker"], signal.SIGKILL)
        c.wait_for("the broker has exited", lambda: not c.alive(broker, ""))
        self.assertIn("complete: 3 brokers", self.dev("roll").stdout)


class Defaults(DevCase):
    def test_the_quickstart_prints_what_it_shows(self):
        quickstart.check_output(self, self.isolated(quickstart.commands()))
        self.assertEqual(self.processes(), {})

    def test_the_readme_works_twice_and_the_doctor_finds_the_cluster(self):
        [block] = re.findall(r"(?s)```console\n(\$ stepdown dev up\n.*?)```", (c.ROOT / "README.md").read_text())
        out = self.isolated(2 * block.replace("$ ", "") + """
            [ ! -d /etc/stepdown ] || mount -t tmpfs none /etc/stepdown
            echo "$(stepdown consume orders | wc -l) records"
            stepdown doctor --config ~/.local/state/stepdown/dev/broker-2/sidecar.yaml
            stepdown doctor 2>&1
            stepdown configs describe --broker 1 --all | grep initial.rebalance
            ss -Hltn
            sidecar=$(cat ~/.local/state/stepdown/dev/broker-2/sidecar.pid)
            kill -KILL "$sidecar"
            while [ -e "/proc/$sidecar/cwd" ]; do sleep 0.05; done
            stepdown doctor 2>&1 || echo "status $?" """)
        self.assertEqual(out.count("complete: 3 brokers"), 2)
        self.assertIn("\n2000 records\n", out)
        self.assertEqual(len(re.findall(r"(?m)^ok +sidecar ", out)), 2)
        self.assertRegex(out, r"(?s)about \S*broker-3/.*about \S*broker-2/.*stepdown dev up.*status 80")
        self.assertRegex(out, r"group.initial.rebalance.delay.ms +static +0\b")
        self.assertEqual(len(re.findall(r"(?m)^LISTEN +\d+ +\d+ +\S*(127\.0\.0\.1|\[::1\])", out)), out.count("LISTEN"))

    def use_localhost(self, prologue, addresses):
        (self.folder / "hosts").write_text("127.0.0.1 localhost\n::1 localhost\n")
        out = self.isolated(f"""
            mount --bind hosts /etc/hosts
            {prologue}
            stepdown dev up
            stepdown topics create orders
            for address in {addresses}; do kcat -b "$address" -L; done
            for i in $(seq 20); do echo "$i" | kcat -b localhost:9092 -P -t orders; done
            echo "$(stepdown consume orders | wc -l) records" """)
        self.assertEqual(re.findall(r"broker \d at (\S+):", out), ["127.0.0.1"] * 3 * len(addresses.split()))
        self.assertIn("\n20 records\n", out)

    def test_localhost_works_with_ipv6(self):
        if "::1" not in self.isolated("ip address show lo"):
            self.skipTest("needs IPv6")
        self.use_localhost("", "127.0.0.1:9092 [::1]:9092 [::1]:9094")

    def test_localhost_works_without_ipv6(self):
        # The resolver omits ::1 only on a host that has some other IPv4 address than 127.0.0.1.
        self.use_localhost("ip -6 address flush dev lo; ip address add 192.0.2.1/32 dev lo", "127.0.0.1:9092")

    def test_a_new_cluster_can_replace_a_deleted_one_immediately(self):
        out = self.isolated("""
            stepdown dev up --brokers 1
            stepdown topics create old
            mv ~/.local/state/stepdown/dev trash
            rm -rf trash
            stepdown dev up --brokers 1
            stepdown topics create old
            stepdown cluster""")
        self.assertNotIn("Run eval", out)

    def test_a_copy_can_replace_a_deleted_cluster_immediately(self):
        out = self.isolated("""
            dir=~/.local/state/stepdown/dev
            stepdown dev up --brokers 1
            stepdown topics create kept
            stepdown dev down
            cp -a $dir copy
            stepdown dev up
            mv $dir trash
            mv copy $dir
            rm -rf trash || true  # a process may create a file meanwhile
            stepdown dev up
            stepdown topics create kept --if-not-exists""")
        self.assertIn("topic kept already exists", out)

    def test_a_port_in_use_is_named_and_never_replaced(self):
        out = self.isolated("""
            stepdown dev up --brokers 1 --dir other --port 9093
            stepdown dev up 2>&1 || echo "status $?"
            stepdown dev up --dir other --port 9000 2>&1 || true
            ss -Hltn | grep -c 127.0.0.1
            stepdown dev up --port 19092
            stepdown dev down""")
        self.assertRegex(out, r"port 9093 of broker 2 is in use.*--port\nstatus 1\n.*dev down first\n3\n")
        self.assertIn("127.0.0.1:19092,127.0.0.1:19093,127.0.0.1:19094\nRun eval", out)


class Mistakes(DevCase):
    def test_a_foreign_directory_is_left_alone(self):
        self.dir.mkdir()
        (self.dir / "notes").touch()
        self.assertIn("is not empty", self.dev("up", status=1).stderr)
        for action in ("env", "down", "down --delete"):
            self.assertIn("holds no cluster", self.dev(*action.split(), status=1).stderr)
        self.assertEqual(os.listdir(self.dir), ["notes"])

    def test_a_damaged_state_file_is_reported(self):
        self.dir.mkdir()
        for text in ("", "[]", json.dumps({"zookeeper": 1, "brokers": [{"kafka": 2, "admin": 3}] * 10})):
            (self.dir / "stepdown-dev.json").write_text(text)
            self.assertIn("is damaged", self.dev("up", status=1).stderr)
            self.assertIn("is damaged", self.dev("down", "--delete", status=1).stderr)

    def test_missing_java_names_the_packages(self):
        self.env["PATH"] = str(self.folder)
        self.assertIn("apt install libzookeeper-java default-jre-headless", self.dev("up", status=1).stderr)
        self.assertFalse(self.dir.exists())

    def test_usage_errors(self):
        for args in ((), ("start",), ("up", "--brokers", "0"), ("down", "--brokers", "1"), ("restart",),
                     ("roll", "--foreground"), ("up", "--delete"), ("up", "--port", "65535")):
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
        self.dev("up")  # a drained broker counts as ready
        sockets = self.run_program("ss", "-Hltnp").stdout.splitlines()
        listeners = [s.split()[3] for s in sockets if any(f"pid={pid}," in s for pid in self.processes().values())]
        self.assertEqual(len([listener for listener in listeners if not listener.startswith("[::1]:")]), 7)
        for listener in listeners:
            self.assertRegex(listener, r"127\.0\.0\.1|^\[::1\]:")
        self.dev("down")
        self.assertEqual(self.processes(), {})


if __name__ == "__main__":
    unittest.main()
