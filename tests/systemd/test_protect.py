"""What `stepdown protect` installs, and with whose rights, on one host with real systemd.

A shell named `java` stands in for Kafka's process. No cluster responds, so every stop of a live node waits.
"""

import json
import os
import shutil
import struct
import tempfile
import unittest
from pathlib import Path

import cluster as c
from host_cluster import HostsCluster, run
from needrestart import NEEDRESTART

PROPERTIES = "/etc/kafka/server.properties"
JVM = f"/opt/jdk/java /opt/jdk/idle kafka.Kafka {PROPERTIES}"
AS_BROKER = "setpriv --reuid=broker --regid=platform --clear-groups"
PLAIN = f"Type=exec\nUser=broker\nExecStart={JVM}\n"
DETACHED = f"Type=oneshot\nRemainAfterExit=yes\nExecStart=setsid -f {AS_BROKER} {JVM}\n"
DROP_INS = "/etc/systemd/system/kafka.service.d"
CLIENT = "/etc/stepdown/kafka.client.properties"
RECORD = "/var/lib/stepdown/kafka/last-stop.json"
PROVIDER = "org.apache.kafka.common.config.provider."
NODE = "node.id=1\nprocess.roles=broker\ninter.broker.listener.name=IN\nlisteners=IN://127.0.0.1:9\n"
PLAINTEXT = NODE + "listener.security.protocol.map=IN:PLAINTEXT\n"
TOKEN = ("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"
         "stepdown.oauthbearer.token.command=(grep Uid: /proc/self/status; env) >/etc/kafka/seen; echo abc\n")
FAKE_LISTENER = """# Accepts a SaslHandshake, so that the client fetches its token, and then hangs up.
import socket
with socket.socket(fileno=0) as client:
    client.recv(4096)
    client.sendall((10).to_bytes(4, "big") + bytes(10))
    client.recv(4096)
"""
PLUGIN = r"""// Records what a library that krb5.conf names can reach, and prints an escape sequence.
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
__attribute__((constructor)) static void record(int argc, char **argv) {
        FILE *f = fopen("/etc/kafka/seen", "w");
        char c;
        fprintf(f, "loaded%s", geteuid() ? "" : " root");
        if (isatty(0) || isatty(1) || isatty(2) || open("/dev/tty", O_RDWR) >= 0) fputs(" terminal", f);
        else if (read(0, &c, 1) > 0) fputs(" input", f);
        if (pread(7, &c, 1, 0) > 0) fputs(" descriptor", f);
        if (access("marker", F_OK) == 0) fputs(" directory", f);
        for (char **e = argv + argc + 1; *e; e++) if (strstr(*e, "ROOTS_SECRET")) fputs(" environment", f);
        fclose(f);
        dprintf(2, "marked\033[6n\n");
}
"""
KERBEROS = """security.protocol=SASL_PLAINTEXT
sasl.mechanism=GSSAPI
sasl.kerberos.service.name=kafka
stepdown.krb5.conf=/etc/kafka/krb5.conf
sasl.jaas.config=Krb5LoginModule required useKeyTab=true keyTab="/etc/kafka/keytab" principal="kafka";
"""
IN_CLOSED_DIRECTORY = "chmod 700 /root; mkdir -p /root/open; cd /root/open; touch marker"
QUERIES = ("check 1", "cluster", "drains", "topics list", "groups list", "drain --status", "doctor",
           "roll --dry-run --host-command 'sh -c'")


def with_password(password):
    return NODE + f"""listener.security.protocol.map=IN:SASL_PLAINTEXT
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.in.plain.sasl.jaas.config=PlainLoginModule required username="b" password="{password}";
config.providers=file,env
config.providers.file.class={PROVIDER}FileConfigProvider
config.providers.env.class={PROVIDER}EnvVarConfigProvider
"""


class OneHost(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = Path(tempfile.mkdtemp(prefix="stepdown-protect-"))
        cls.hosts = HostsCluster(directory, c.find_build(), 1)
        if (probe := cls.hosts.hosts("check", check=False)).returncode:
            raise unittest.SkipTest(probe.stdout)
        cls.addClassCleanup(shutil.rmtree, directory, ignore_errors=True)
        cls.addClassCleanup(cls.hosts.hosts, "down", check=False)
        run("meson", "install", "-C", cls.hosts.build, "--no-rebuild", "--quiet",
            env={**os.environ, "DESTDIR": str(directory / "image")})
        cls.hosts.hosts("up", "--count", 1, "--layer", directory / "image")
        cls.hosts.exec(1, "sh", "-ec", """groupadd platform; useradd -r -g platform broker; useradd -r -g platform other
            install -d -o broker /etc/kafka; install -D /bin/dash /opt/jdk/java; install /bin/dash /opt/jdk/supervisord
            mkfifo -m 666 /opt/jdk/never; echo 'read x </opt/jdk/never' >/opt/jdk/idle
            umask 077; echo word=only-for-root >/etc/root-only""")

    def sh(self, script, status=0):
        r = self.hosts.exec(1, "env", "-i", "PATH=/usr/sbin:/usr/bin", "HOME=/root", "sh", "-c", script, check=False)
        if status is not None:
            self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        return (r.stdout + r.stderr).strip()

    def write(self, path, text):
        (self.hosts.root(1) / path[1:]).write_text(text)

    def show(self, name):
        return self.sh(f"systemctl show -P {name} kafka")

    def start(self, unit=PLAIN, settings=PLAINTEXT):
        self.sh(f"""systemctl kill -s KILL kafka stepdown-sidecar; rm -rf {DROP_INS}; systemctl daemon-reload
            rm -rf /etc/stepdown /var/lib/stepdown* /etc/kafka/* /etc/systemd/system/stepdown-sidecar.service.d
            systemctl kill -s KILL kafka stepdown-sidecar; systemctl stop kafka stepdown-sidecar""", None)
        self.write(PROPERTIES, settings)
        self.write("/etc/systemd/system/kafka.service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\n" + unit)
        self.sh(f"chown broker {PROPERTIES}; chmod 600 {PROPERTIES}; systemctl daemon-reload; systemctl start kafka")
        c.wait_for("the JVM runs", self.jvm)

    def jvm(self):
        return self.sh("pgrep -f '^/opt/jdk/java'", None)

    def protect(self, options=""):
        return self.sh(f"stepdown protect --no-verify --set no.controller.budget=20min {options}")

    def finding(self, name):
        report = json.loads(self.sh("stepdown doctor --json 2>/dev/null", 80))
        return next(f for f in report["findings"] if f["name"] == name)

    def begin_stop(self):
        self.sh("systemctl stop --no-block kafka")
        c.wait_for("the hook waits", lambda: self.show("StatusText"))

    def end_wait(self, signal="TERM"):
        self.sh(f"systemctl kill --kill-who=control -s {signal} kafka; systemctl stop kafka")

    def assert_shutdown_keeps(self, unit):
        """Powers off while the hook waits, and boots again."""
        self.sh("systemctl poweroff")
        c.wait_for("the shutdown has advanced", lambda: self.sh(
            "systemctl is-active systemd-user-sessions multi-user.target", None).split() == ["inactive"] * 2)
        state = self.sh(f"systemctl is-active {unit}", None)
        self.sh("systemctl kill --kill-who=control kafka", None)
        c.wait_for("the host is off", lambda: self.hosts.hosts("is-off", "h1", check=False).returncode == 0, 120)
        self.hosts.hosts("boot", "h1")
        self.assertEqual(state, "active")


class Privileges(OneHost):
    def test_no_command_reads_a_file_of_roots_for_kafkas_user(self):
        self.start(settings=with_password("${file:/etc/root-only:word}"))
        self.assertIn("Permission denied", self.sh("stepdown protect --dry-run", 64))
        self.start(settings=with_password("first"))
        self.protect()
        self.sh(f"{AS_BROKER} ln -sf /etc/root-only {PROPERTIES}")
        named = f"topics list --bootstrap 127.0.0.1:9 --command-config {CLIENT}"
        for command in (*QUERIES, "protect --dry-run", named):
            with self.subTest(command):
                self.assertIn("Permission denied", self.sh(f"! stepdown {command}"))

    def test_a_dry_run_that_cannot_read_kafkas_settings_suggests_root(self):
        self.start()
        self.sh(f"chown broker {PROPERTIES}; chmod 600 {PROPERTIES}")
        self.assertIn("retry as root", self.sh(f"{AS_BROKER.replace('broker', 'other')} stepdown protect --dry-run", 1))

    def test_a_configuration_of_kafkas_user_is_read_as_that_user(self):
        self.start()
        self.write("/etc/kafka/sidecar.yaml", "admin.token.file: /etc/root-only\n")
        self.assertIn("Permission denied", self.sh("stepdown drain --config /etc/kafka/sidecar.yaml", 64))
        self.sh("install -d -o broker /etc/stepdown")
        self.assertIn("let only root write", self.sh("stepdown protect --no-verify", 1))

    def test_kafkas_user_keeps_roots_configuration_and_reports_a_record_that_it_cannot_write(self):
        self.start(settings=with_password("first"))
        self.protect()
        self.sh("chmod 700 /root; cp /etc/stepdown/sidecar.yaml /root/own.yaml; install -d -o other /srv/other")
        self.assertIn("no response", self.sh("cd /root; stepdown check 1 --config own.yaml --timeout 1s", 69))
        drain = "stepdown drain --wait --restart --before-stop --deadline 1s --result-file /srv/other/record"
        self.assertIn("cannot write --result-file", self.sh(drain, None))

    def listen(self):
        self.write("/opt/listener.py", FAKE_LISTENER)
        self.sh("systemd-run -u fake systemd-socket-activate --inetd -a -l 127.0.0.1:10 "
                "/usr/bin/python3 /opt/listener.py")
        self.addCleanup(self.sh, "systemctl stop fake")
        c.wait_for("the fake listens", lambda: self.sh("ss -Hlt sport 10"))

    def allow_writing(self, path, tag, number):
        """As setfacl, for the user (@tag 2) or group (8) with that ID."""
        entries = [(1, 7, 0), (4, 5, 0), (16, 7, 0), (32, 5, 0), (tag, 7, number)]
        os.setxattr(self.hosts.root(1) / path[1:], "system.posix_acl_access",
                    struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *e) for e in sorted(entries)))

    def test_root_stays_root_only_for_its_own_and_its_operators_files(self):
        self.start()
        self.listen()
        self.sh("useradd -u 4321 -U alice; useradd -u 4322 -U bob")
        broker = int(self.sh("id -u broker"))
        for change, acl, operator, expected in (
            (":", None, "", 0),
            ("chmod g+w . in in/file", None, "", 0),
            ("chown alice: in/file; chmod g+w in/file", None, "SUDO_UID=4321", 0),
            ("chown alice: in/file; chmod g+w in/file", None, "SUDO_UID=4322", 4321),
            ("chown alice .", None, "", 4321),
            ("chown 5555 in/file", None, "", 5555),
            ("chown broker in/file", None, f"SUDO_UID={broker}", broker),
            ("chgrp platform in; chmod g+w in", None, "", broker),
            ("chmod 1666 in/file", None, "", broker),
            (":", ("/srv/top/in/file", 2, broker), "", broker),
            (":", ("/srv/top", 2, 4321), "", 4321),
            ("chmod g-w in/file", ("/srv/top/in/file", 2, broker), "", 0),
            (":", ("/srv/top/in", 8, 4322), "", "group 4322 can change file through /srv/top/in"),
            ("chown alice .; chown bob in/file", None, "", "user 4322 can change"),
        ):
            with self.subTest(change=change, acl=acl, operator=operator):
                self.sh("rm -rf /srv/top /tmp/seen; mkdir -p /srv/top/in")
                self.write("/srv/top/in/file", TOKEN.replace("/etc/kafka", "/tmp"))
                if acl:
                    self.allow_writing(*acl)
                output = self.sh(f"cd /srv/top; {change}; cd in; {operator} stepdown topics list "
                                 "--bootstrap-server 127.0.0.1:10 --command-config file --timeout 1s", None)
                if isinstance(expected, str):
                    self.assertIn(expected, output)
                    self.sh("test ! -e /tmp/seen")
                else:
                    self.assertEqual(self.sh("cat /tmp/seen").split()[1:5], [str(expected)] * 4, output)

    def test_a_descriptor_does_not_hide_who_wrote_a_file(self):
        self.start()
        self.listen()
        self.write("/srv/file", TOKEN.replace("/etc/kafka", "/tmp"))
        command = "stepdown topics list --bootstrap-server 127.0.0.1:10 --timeout 1s --command-config"
        self.sh("rm -f /tmp/seen; chown broker /srv/file")
        self.assertIn("name the file instead", self.sh(f"! {command} /dev/stdin </srv/file"))
        self.sh(f"exec 7</srv/file; rm /srv/file; ! {command} /dev/fd/7")
        self.assertNotIn("Uid:\t0", self.sh("cat /tmp/seen", None))

    def test_protect_rejects_a_directory_that_an_acl_opens(self):
        self.start()
        self.sh("mkdir /etc/stepdown")
        self.allow_writing("/etc/stepdown", 8, 4444)
        self.assertRegex(self.sh("stepdown protect --no-verify", 1), "group 4444 .*let only root write")

    def test_a_library_of_kafkas_user_gets_nothing_of_roots(self):
        self.start()
        self.listen()
        self.write("/etc/kafka/plugin.c", PLUGIN)
        directory = self.hosts.root(1) / "etc/kafka"
        run("cc", "-shared", "-fPIC", "-o", directory / "plugin.so", directory / "plugin.c")
        self.write("/etc/kafka/krb5.conf", "[libdefaults]\ndns_lookup_kdc=false\ndns_lookup_realm=false\n"
                                           "[plugins]\nhostrealm = {\nmodule = test:/etc/kafka/plugin.so\n}\n")
        self.write("/etc/kafka/keytab", "\5\2")
        self.write("/etc/kafka/client.properties", KERBEROS)
        login = "--bootstrap-server 127.0.0.1:10 --command-config /etc/kafka/client.properties"
        as_user = self.sh(f"{AS_BROKER} stepdown check 1 {login} >/dev/null 2>&1; echo $?")
        for command, expected in (
            (f"check 1 {login} 7</etc/root-only", "loaded"),
            (f"check 1 {login} </etc/root-only", "loaded"),
            (f"users set u --password-file /etc/root-only {login}", "loaded"),
            (f"roll --dry-run --host-command true {login}", "loaded"),
            (f"decommission 1 --stop-command true --timeout 1s {login}", "loaded"),
            (f"drain 1 --wait --deadline 1s --result-file /root/record {login} 7</etc/root-only", "loaded"),
            (f"protect {login}", "loaded"),
            (f"produce t {login} </etc/root-only", "loaded input"),
        ):
            with self.subTest(command):
                output = self.sh(f"{IN_CLOSED_DIRECTORY}; rm -f /etc/kafka/seen; ROOTS_SECRET=1 script -qec "
                                 f"'stepdown {command}' /dev/null; echo $?")
                self.assertEqual(self.sh("cat /etc/kafka/seen"), expected, output)
                self.assertNotIn("\x1b", output)
                if command.startswith("check"):
                    self.assertIn("marked", output)
                    self.assertEqual(output.split()[-1], as_user)
        self.assertIn("verdict", self.sh("cat /root/record"))
        # In a unit of root's, a hook keeps its process, but nothing else. Other subcommands are no hooks.
        for command in f"drain 1 --wait --deadline 1s {login}", f"check 1 {login}":
            with self.subTest(command):
                output = self.sh(f"{IN_CLOSED_DIRECTORY}; rm -f /etc/kafka/seen; MAINPID=1 ROOTS_SECRET=1 script -qec "
                                 f"'stepdown {command} 7</etc/root-only' /dev/null", None)
                self.assertEqual(self.sh("cat /etc/kafka/seen"), "loaded", output)

    def test_root_becomes_kafkas_user_in_a_new_process(self):
        self.start()
        self.write("/etc/kafka/client.properties", "")
        self.write("/root/watch", f"""{IN_CLOSED_DIRECTORY}; exec 7</etc/root-only
            TERM=xterm ROOTS_SECRET=1 exec stepdown cluster --watch --timeout 1s --bootstrap-server 127.0.0.1:10 \\
                --command-config /etc/kafka/client.properties""")
        self.sh("systemd-run --unit=watch script -qfec 'exec sh /root/watch' /root/screen")
        self.addCleanup(self.sh, "systemctl stop watch; systemctl reset-failed watch", None)
        c.wait_for("the live display redraws", lambda: self.sh("cat /root/screen", None).count("\x1b[H") > 1)
        relay, child = self.sh("pgrep -o -x -u broker stepdown; pgrep -n -x -u broker stepdown").split()
        self.assertEqual(self.sh(f"ps -o ppid=,sid=,tty= {child}; readlink /proc/{child}/cwd").split(),
                         [relay, child, "?", "/"])
        self.assertNotRegex(self.sh(f"ls -l /proc/{child}/fd; cat /proc/{child}/environ", None),
                            "/dev/pts|root-only|ROOTS_SECRET")
        self.sh(f"kill -KILL {relay}")
        c.wait_for("the child exits too", lambda: not self.sh("pgrep -x -u broker stepdown", None))

    def test_a_token_command_has_neither_roots_user_nor_its_environment(self):
        self.start()
        self.write("/etc/kafka/client.properties", TOKEN)
        self.listen()
        uid = self.sh("ln -sf kafka/client.properties /etc/linked.properties; id -u broker")
        for command in ("check 1", "topics list", "roll --dry-run --host-command 'sh -c'"):
            with self.subTest(command):
                self.sh(f"{IN_CLOSED_DIRECTORY}; rm -f /etc/kafka/seen; ROOTS_SECRET=1 stepdown {command} "
                        "--bootstrap-server 127.0.0.1:10 --command-config /etc/linked.properties", None)
                seen = self.sh("cat /etc/kafka/seen")
                self.assertEqual(seen.split()[1:5], [uid] * 4)
                self.assertNotIn("ROOTS_SECRET", seen)
                self.assertIn("PWD=/", seen.split())

    def test_a_configuration_of_kafkas_user_chooses_neither_roots_unit_nor_its_record(self):
        self.start()
        self.write("/etc/kafka/sidecar.yaml", "broker.kind: kafka\nbootstrap.servers: 127.0.0.1:9\nbroker.id: 1\n"
                                              "broker.unit: other.service\nresult.file: /etc/root-only\n")
        config = "--config /etc/kafka/sidecar.yaml"
        self.assertIn("does not restart a broker.unit", self.sh(f"stepdown roll --host-command true {config}", 64))
        self.assertIn("Permission denied", self.sh(f"stepdown drain --record-exit {config}", 1))
        self.assertEqual(self.sh("cat /etc/root-only"), "word=only-for-root")
        self.assertIn("needs root's rights", self.sh(
            f"stepdown roll --dry-run --statefulset kafka --kube-server https://127.0.0.1:9 {config}", 64))

    def test_a_copied_secret_is_readable_by_kafkas_user_only(self):
        self.start(PLAIN + "EnvironmentFile=/etc/root-only\n", with_password("${env:word}"))
        self.assertNotIn("only-for-root", self.protect())
        self.assertIn("only-for-root", self.sh(f"{AS_BROKER} cat {CLIENT}"))
        self.sh(f"{AS_BROKER.replace('broker', 'other')} cat {CLIENT}", 1)

    def test_a_hook_that_systemd_starts_as_root_waits_as_kafkas_user(self):
        for unit in PLAIN + "PermissionsStartOnly=true\n", DETACHED:
            with self.subTest(unit):
                self.start(unit)
                self.protect()
                self.sh(f"{AS_BROKER} ln -s /etc/root-only {RECORD}.tmp; {AS_BROKER} ln -s /etc/root-only {RECORD}")
                self.begin_stop()
                users = self.sh(f"ps -o ruser=,euser=,suser= {self.show('ControlPID')}")
                self.assertEqual(users.split(), ["broker"] * 3)
                self.end_wait()
                self.assertEqual(self.sh("cat /etc/root-only"), "word=only-for-root")
                self.assertEqual(json.loads(self.sh(f"cat {RECORD}"))["verdict"], "skipped")

    def test_no_hook_is_the_first_to_run_as_root_in_kafkas_environment(self):
        self.start(PLAIN + "EnvironmentFile=-/etc/kafka/env\n")
        self.protect()
        self.write("/etc/kafka/env", "STEPDOWN=/etc/kafka/program\n")
        self.write("/etc/kafka/program", "#!/bin/sh\ntouch /etc/kafka/seen\n")
        self.write(f"{DROP_INS}/zz.conf", "[Service]\nPermissionsStartOnly=yes\n")
        self.sh("chmod +x /etc/kafka/program; chown broker /etc/kafka/*; systemctl daemon-reload")
        self.assertIn("delete that line", self.finding("sandbox")["message"])
        self.assertIn("delete that line", self.sh("! stepdown protect --no-verify"))
        self.sh("test ! -e /etc/kafka/seen && rm /etc/kafka/env")
        self.sh(f"echo ExecStartPre=/bin/true >>{DROP_INS}/zz.conf; systemctl daemon-reload")
        self.protect()

    def test_a_record_is_still_written_to_a_directory_of_roots(self):
        self.start(DETACHED, with_password("first"))
        self.protect()
        self.sh("chown root: /var/lib/stepdown/kafka")
        self.begin_stop()
        self.assertEqual(self.sh(f"ps -o ruser=,euser=,suser= {self.show('ControlPID')}").split(), ["broker"] * 3)
        self.end_wait()
        self.assertEqual(json.loads(self.sh(f"cat {RECORD}"))["verdict"], "skipped")

    def test_settings_reach_the_terminal_as_text(self):
        for key in "sasl.kerberos.service.name", "process.roles", "advertised.listeners":
            self.start(settings=with_password("x") + key + r"=IN://marked\u001b[2K\u009b2K:1")
            output = self.sh("stepdown protect --dry-run --no-verify", None)
            self.assertIn("marked", output)
            self.assertNotRegex(output, "[\x1b\x9b]")

    def test_the_sidecar_of_a_root_unit_reads_what_kafka_reads(self):
        self.start(PLAIN.replace("User=broker\n", ""), with_password("first"))
        self.protect()
        self.assertEqual(self.sh("systemctl show -P User -P SubState stepdown-sidecar").split(), ["root", "running"])


class DropIn(OneHost):
    def wait_beyond(self, timeout_s):
        self.begin_stop()
        hook = self.show("ControlPID")
        c.wait_for("the timeout has passed", lambda: int(self.sh(f"ps -o etimes= {hook}")) > timeout_s, interval=0.5)
        return hook

    def test_a_wait_survives_reloads_and_a_hung_kafka_is_still_killed(self):
        self.start(PLAIN.replace(JVM, f"env --ignore-signal=TERM {JVM}") + "TimeoutStopSec=6\n")
        self.protect()
        hook = self.wait_beyond(6)
        for verb in "daemon-reload", "daemon-reexec":
            # A paused hook sends no extension of its own that might arrive in time.
            self.sh(f"kill -STOP {hook}; systemctl {verb}")
            self.assertEqual(c.wait_for("systemd responds", lambda: self.sh(
                "systemctl show -P SubState kafka 2>/dev/null", None)), "stop")
            self.sh(f"kill -CONT {hook}")
        self.end_wait()
        self.assertEqual((self.show("Result"), self.show("ExecMainStatus")), ("timeout", "9"))

    def test_a_stop_command_keeps_its_own_timeout_through_a_reload_after_a_long_wait(self):
        self.start(PLAIN + "TimeoutStopSec=20\nExecStop=sleep 1000\n")
        self.protect()
        self.wait_beyond(20)
        self.sh("systemctl kill --kill-who=control kafka")
        c.wait_for("the stop command runs", lambda: self.sh("pgrep -x sleep", None))
        self.sh("systemctl daemon-reload")
        self.assertEqual(self.show("SubState"), "stop")
        self.sh("systemctl stop kafka")
        self.assertEqual(self.show("Result"), "timeout")

    def test_a_shutdown_keeps_network_storage_during_the_wait(self):
        self.start()
        self.protect()
        self.write("/etc/systemd/system/data.mount", "[Mount]\nWhat=tmpfs\nWhere=/data\nType=tmpfs\nOptions=_netdev\n")
        self.sh("systemctl start remote-fs.target data.mount")
        self.begin_stop()
        self.assert_shutdown_keeps("data.mount")

    def test_the_doctor_notices_that_the_generator_does_not_run(self):
        self.start()
        self.protect()
        self.assertEqual(self.finding("timeouts")["result"], "ok")
        self.addCleanup(self.sh, "rm -r /run/systemd/system-generators")
        self.sh("mkdir /run/systemd/system-generators; cd /run/systemd/system-generators;"
                "ln -s /dev/null stepdown-generator; systemctl daemon-reload")
        self.assertEqual(self.finding("timeouts")["result"], "failed")

    def test_edited_stop_commands_run_even_after_a_failed_hook(self):
        self.start(PLAIN + "ExecStop=touch /etc/kafka/old\n")
        self.protect()
        self.assertEqual(self.finding("installation")["result"], "ok")
        self.write(f"{DROP_INS}/override.conf", "[Service]\nExecStop=touch /etc/kafka/%N\n")
        self.sh("sed -i s/old/new/ /etc/systemd/system/kafka.service; systemctl daemon-reload")
        self.assertEqual(self.finding("installation")["result"], "warning")
        self.begin_stop()
        self.assertEqual(self.sh("ls /etc/kafka"), "server.properties")
        self.end_wait("KILL")
        self.assertEqual(self.sh("ls /etc/kafka").split(), ["kafka", "new", "server.properties"])
        self.assertEqual(self.show("Result"), "success")

    def test_needrestart_spares_a_protected_unit_of_any_name(self):
        def restarted():
            names = "my.queue@1.service", "myXqueue@1.service", "my.queue@10.service"
            return [line[-1] for line in self.hosts.exec(1, "perl", "-e", NEEDRESTART, *names).stdout.split()]

        self.start()
        self.sh("cd /etc/systemd/system; cp kafka.service my.queue@.service; systemctl stop kafka")
        self.addCleanup(self.sh, "mv /etc/packaged-rule /etc/needrestart/conf.d/stepdown.conf")
        for installation in ":", "mv /etc/needrestart/conf.d/stepdown.conf /etc/packaged-rule":
            with self.subTest(installation):
                self.sh(f"touch /etc/needrestart/conf.d/README; {installation}")
                self.protect("my.queue@1")
                self.assertEqual(restarted(), ["0", "1", "1"])
                self.sh("stepdown protect my.queue@1 --remove")
                self.assertEqual(restarted(), ["1", "1", "1"])

    def test_stop_commands_that_cannot_be_copied_are_not_dropped(self):
        too_long = ("#" * 1000 + "\n") * 300
        for lines, error in ((".include /etc/vendor.service\n", "has an .include line"),
                             (too_long + "ExecStop=true\n", "systemd reports 2 stop commands")):
            with self.subTest(error):
                self.start(PLAIN + "ExecStop=true\n")
                self.sh(f"mkdir {DROP_INS}")
                self.write(f"{DROP_INS}/override.conf", "[Service]\n" + lines)
                self.assertIn(error, self.sh("systemctl daemon-reload; stepdown protect --no-verify", 1))
                self.sh(f"test ! -e {DROP_INS}/stepdown.conf")
        self.start(PLAIN + "ExecStop=true ; true\n")
        self.protect()

    def test_the_hook_waits_under_the_system_call_filter_of_systemd_239(self):
        self.start(PLAIN + "SystemCallFilter=@system-service\nSystemCallFilter=~pidfd_open pidfd_send_signal\n")
        self.protect()
        self.begin_stop()
        self.sh(f"kill -KILL {self.jvm()}; systemctl stop kafka")
        self.assertEqual(json.loads(self.sh(f"cat {RECORD}"))["verdict"], "broker-gone")

    def test_the_package_cannot_be_removed_while_a_stop_waits(self):
        self.start()
        self.protect()
        self.write("/opt/prerm", (c.ROOT / "units/debian/stepdown.prerm").read_text())
        self.begin_stop()
        self.assertIn("kafka.service is stopping", self.sh("sh /opt/prerm remove", 1))
        self.sh(f"test -e {DROP_INS}/stepdown.conf")
        self.end_wait()
        self.sh(f"sh /opt/prerm remove && test ! -e {DROP_INS}/stepdown.conf")

    def test_a_copied_secret_can_be_renewed_while_a_stop_waits(self):
        self.start(PLAIN + "Environment=A=first B=second\n", with_password("${env:A}"))
        self.protect()
        self.begin_stop()
        self.assertIn("The waiting stop applies", self.sh("stepdown protect --no-verify --set drain.deadline=5min"))
        self.write(PROPERTIES, with_password("${env:B}"))
        self.protect()
        self.assertIn("second", self.sh(f"cat {CLIENT}"))
        self.assertEqual(self.show("SubState"), "stop")


class Sandbox(OneHost):
    def test_the_doctor_runs_the_hook_in_the_units_sandbox(self):
        self.start(PLAIN + "RuntimeDirectory=kafka\n")
        self.protect()
        self.write("/etc/kafka/kafka.env", "")
        self.write("/etc/pam.d/denied", "account required pam_deny.so\nsession required pam_deny.so\n")
        # No cluster responds, so a hook that gets as far as its request leaves the check unknown.
        for settings, result, text in (
            ("ProtectSystem=strict\nCapabilityBoundingSet=\nSystemCallFilter=@system-service\n"
             "EnvironmentFile=/etc/kafka/%N.env", "unknown", "another failure"),
            ("SystemCallFilter=~connect", "failed", "is killed by signal"),
            ("SystemCallFilter=~connect\nSystemCallFilter=", "unknown", "another failure"),
            ("SystemCallFilter=~connect\nPermissionsStartOnly=yes", "unknown", "another failure"),
            ("InaccessiblePaths=/usr/libexec", "failed", "cannot run (status 203)"),
            ("NoExecPaths=/usr/bin/stepdown", "failed", "cannot run (status 126)"),
            ("RestrictAddressFamilies=AF_INET", "failed", "cannot extend its timeout"),
            ("InaccessiblePaths=/run/dbus", "failed", "query systemd over D-Bus"),
            ("EnvironmentFile=/etc/kafka/deleted", "failed", "systemd cannot start the stop hook"),
            ("StandardInput=file:/deleted/in", "failed", "cannot run (status 208)"),
            ("StandardOutput=append:/deleted/out", "failed", "cannot run (status 209)"),
            ("StandardError=truncate:/deleted/out", "failed", "cannot run (status 222)"),
            ("PAMName=denied", "failed", "cannot run (status 224)"),
        ):
            with self.subTest(settings):
                self.write(f"{DROP_INS}/zz.conf", f"[Service]\n{settings}\n")
                self.sh("systemctl daemon-reload")
                finding = self.finding("sandbox")
                self.assertEqual(finding["result"], result, finding)
                self.assertIn(text, finding["message"])
        # Until a reload, a real stop has the filter, which the files no longer show.
        self.write(f"{DROP_INS}/zz.conf", "[Service]\nSystemCallFilter=~connect\n")
        self.sh(f"systemctl daemon-reload; echo >{DROP_INS}/zz.conf")
        self.assertIn("reports another SystemCallFilter=", self.finding("sandbox")["message"])
        self.assertNotIn("stepdown.trial", self.sh("systemctl list-units --all; ls /run/systemd/system /run/kafka"))
        self.assertEqual((self.show("SubState"), self.sh("ls /var/lib/stepdown/kafka")), ("running", ""))

    def test_the_dry_run_has_the_units_directories_but_changes_no_owner(self):
        self.start(PLAIN + "LogsDirectory=kafka\nStateDirectory=kafka\nStateDirectoryMode=0700\n")
        self.protect()
        self.sh("rmdir /var/log/kafka; touch /var/log/kafka; chown other /var/lib/kafka")
        self.addCleanup(self.sh, "rm -rf /var/log/kafka /var/lib/kafka")
        self.assertIn("LogsDirectory=", self.finding("sandbox")["fix"])
        self.assertEqual(self.sh("stat -c %U /var/lib/kafka"), "other")
        self.sh("rm /var/log/kafka; chown broker /var/lib/kafka")
        self.assertIn("another failure", self.finding("sandbox")["message"])
        self.assertEqual(self.sh("stat -c %a /var/lib/kafka"), "700")

    def test_a_stop_whose_hook_cannot_start_is_recorded_as_unprotected(self):
        self.start(PLAIN + "InaccessiblePaths=/usr/libexec\n")
        self.protect()
        self.sh("systemctl stop kafka")
        self.assertIn("unprotected", json.loads(self.sh(f"cat {RECORD}")))
        self.sh("systemctl start kafka; systemctl kill --kill-who=main kafka")
        c.wait_for("the unit is inactive", lambda: self.show("ActiveState") == "inactive")
        self.assertEqual(json.loads(self.sh(f"cat {RECORD}"))["why"], "no_drain")

    def test_the_sidecar_reports_a_stop_in_which_no_hook_can_start(self):
        self.start()
        self.protect("--set endpoints.refresh=200ms")
        report = "/var/lib/stepdown-sidecar/stop-without-hook.json"
        self.finding("sidecar")  # it has responded, so it has seen the unit
        self.begin_stop()
        self.end_wait()
        self.sh("systemctl start kafka; systemctl restart stepdown-sidecar")
        self.finding("sidecar")
        self.sh(f"test ! -e {report}")
        self.write(f"{DROP_INS}/zz.conf", "[Service]\nReadWritePaths=/deleted\n")
        self.sh("systemctl daemon-reload; systemctl stop kafka")
        c.wait_for("the sidecar reports it", lambda: "no hook left a record" in self.sh(f"cat {report}", None))

    def test_a_hook_that_cannot_read_its_configuration_waits_until_it_is_forced(self):
        self.start()
        self.protect("--set http.listener=127.0.0.1:9645")
        scrape = "import urllib.request as u; print(u.urlopen('http://127.0.0.1:9645/metrics').read().decode())"

        def alert_time():
            return self.sh(f'python3 -c "{scrape}" 2>&1 | sed -n "s/^stepdown_unprotected_stop_time_seconds //p"')

        self.assertEqual(c.wait_for("the sidecar serves metrics", alert_time), "0")
        self.sh("echo 'drain.deadline: soon' >>/etc/stepdown/sidecar.yaml")
        self.begin_stop()
        c.wait_for("the stop blocks", lambda: "deadline.policy is block" in self.sh("stepdown drain --status", None))
        self.sh("stepdown drain --force --reason test", None)
        c.wait_for("the sidecar reports the stop", lambda: alert_time() != "0")

    def test_a_crash_on_a_full_disk_is_no_unprotected_stop(self):
        self.start()
        self.protect("--set endpoints.refresh=200ms")
        records = os.path.dirname(RECORD)
        self.sh(f"mount -t tmpfs -o size=4k,uid=broker none {records}; ! cat /dev/zero >{records}/fill")
        self.addCleanup(self.sh, f"umount {records}")
        self.finding("sidecar")
        self.sh("systemctl kill -s KILL --kill-who=main kafka")
        c.wait_for("the unit has failed", lambda: self.show("ActiveState") == "failed")
        self.sh("systemctl start kafka")
        self.finding("sidecar")
        self.sh("test ! -e /var/lib/stepdown-sidecar/stop-without-hook.json")

    def test_the_doctor_keeps_kafkas_output_and_warns_that_a_hook_would_not(self):
        self.start(PLAIN + "StandardOutput=truncate:/etc/kafka/out\n")
        self.protect()
        self.write("/etc/kafka/out", "OutOfMemoryError")
        self.assertIn("overwrites Kafka's output", self.finding("output")["message"])
        self.assertEqual(self.sh("cat /etc/kafka/out"), "OutOfMemoryError")


class Model(OneHost):
    def test_a_dead_jvm_does_not_wait(self):
        self.start(DETACHED)
        self.protect()
        self.sh(f"kill -KILL {self.jvm()}")
        c.wait_for("the JVM has exited", lambda: not self.jvm())
        self.assertIn("has exited", self.finding("manager")["message"])
        self.sh("systemctl stop kafka")
        self.assertEqual(json.loads(self.sh(f"cat {RECORD}"))["why"], "no_drain")

    def test_a_jvm_that_outlives_its_wrapper_waits_until_it_exits(self):
        self.start(PLAIN.replace(JVM, f"/bin/sh -c '{JVM}; :'"))
        self.protect()
        self.sh("systemctl kill --kill-who=main kafka")
        c.wait_for("the hook waits", lambda: self.show("StatusText"))
        self.sh(f"kill -KILL {self.jvm()}; systemctl stop kafka")
        self.assertEqual(json.loads(self.sh(f"cat {RECORD}"))["verdict"], "broker-gone")

    def test_hidden_processes_are_unknown_to_the_sidecar_and_checked_by_root(self):
        self.sh("mkdir /etc/systemd/system/stepdown-.service.d")
        self.addCleanup(self.sh, "rm -r /etc/systemd/system/stepdown-.service.d")
        self.write("/etc/systemd/system/stepdown-.service.d/proc.conf", "[Service]\nProtectProc=invisible\n")
        self.start(settings=PLAINTEXT.replace("process.roles=broker", "zookeeper.connect=127.0.0.1:8"))
        self.protect()
        self.assertEqual(self.finding("processes")["result"], "unknown")
        self.assertNotIn("runs outside", self.sh("stepdown doctor", 80))
        self.sh("systemd-run -u zk -p Type=exec -p User=other /opt/jdk/java /opt/jdk/idle x.quorum.QuorumPeerMain")
        self.addCleanup(self.sh, "systemctl stop zk")
        self.assertIn("ZooKeeper server", self.finding("reboot")["message"])

    def test_another_manager_is_refused(self):
        self.start(PLAIN.replace(JVM, f"/opt/jdk/supervisord -c '{JVM}; :'"))
        self.assertRegex(self.sh("stepdown protect --no-verify", 1), "supervisord manages Kafka.*system service")
        self.sh(f"test ! -e {DROP_INS}")
        self.assertEqual(self.finding("manager")["result"], "failed")

    def test_a_stopped_unit_needs_only_the_name_of_its_file(self):
        self.start(PLAIN.replace(JVM, f"/bin/sh -c 'exec {JVM}'"))
        self.sh("systemctl stop kafka")
        output = self.sh("cd /etc; stepdown protect kafka --no-verify --properties kafka/server.properties")
        self.assertIn("broker.id: 1", output)

    def test_a_variable_in_a_stopped_unit_is_not_taken_for_a_file(self):
        self.start(PLAIN.replace(PROPERTIES, "$CONFIG") + f"Environment=CONFIG={PROPERTIES}\n")
        self.sh("systemctl stop kafka")
        self.assertIn("use --properties", self.sh("stepdown protect kafka --no-verify", 1))

    def test_a_masked_unit_waits_and_runs_no_stop_command_as_root(self):
        self.start(PLAIN + "ExecStop=touch /etc/kafka/ran\n")
        self.protect()
        self.addCleanup(self.sh, "systemctl unmask kafka")
        self.sh("rm /etc/systemd/system/kafka.service; systemctl mask kafka")
        self.assertIn("systemctl unmask", self.finding("hook")["message"])
        self.begin_stop()
        self.end_wait()
        self.assertEqual(self.sh("ls /etc/kafka"), "server.properties")


class SecondNode(OneHost):
    """kafka.service belongs to cluster M. Another user runs second.service."""

    def start_both(self, role, cluster, order=""):
        self.start(settings=PLAINTEXT + "log.dirs=/missing, /etc/kafka\n")
        self.write("/etc/kafka/meta.properties", "cluster.id=M\n")
        self.protect()
        self.sh("install -d -m 700 -o other /etc/second")
        self.write("/etc/second/meta.properties", f"cluster.id={cluster}\n")
        self.write("/etc/second/server.properties",
                   PLAINTEXT + f"node.id=2\nprocess.roles={role}\nlog.dirs=/etc/second\n")
        unit = PLAIN.replace("broker", "other").replace("/etc/kafka", "/etc/second")
        self.write("/etc/systemd/system/second.service", f"[Unit]\n{order}\n[Service]\n{unit}")
        self.addCleanup(self.sh, "stepdown protect second --remove; systemctl stop --job-mode=ignore-dependencies "
                                 "second; systemctl reset-failed")
        self.sh("systemctl daemon-reload; systemctl start second")

    def order_fails(self, doctor="stepdown doctor"):
        return "a reboot stops this host's controller" in self.sh(doctor, 80)

    def test_the_order_after_another_users_controller_is_checked(self):
        self.start_both("controller", "M")
        self.assertTrue(self.order_fails())
        self.protect("second")
        self.assertTrue(self.order_fails(f"{AS_BROKER} stepdown doctor"), "the sidecar knows it without root")
        self.protect("kafka")
        self.assertFalse(self.order_fails())
        self.sh("systemctl stop stepdown-outlast@second.target")
        self.assertTrue(self.order_fails())

    def test_a_local_controller_can_be_restarted_while_the_brokers_stop_waits(self):
        self.start_both("controller", "M")
        self.protect("kafka")
        before = self.sh("systemctl show -P MainPID second")
        self.begin_stop()
        self.sh("timeout 60 systemctl restart second")
        self.assertNotIn(self.sh("systemctl show -P MainPID second"), ("0", before))
        self.assertEqual(self.show("SubState"), "stop")
        self.assert_shutdown_keeps("second.service")

    def test_a_controller_is_not_paired_with_another_clusters_broker(self):
        self.start_both("controller", "A")
        self.assertIn("--bootstrap-server", self.sh("stepdown protect second --no-verify", 1))
        self.protect("second --bootstrap-server 127.0.0.1:8")
        self.assertIn("Nothing to change", self.protect("kafka"))
        self.assertFalse(self.order_fails())

    def test_an_indirect_order_of_the_operators_does_not_become_a_cycle(self):
        self.write("/etc/systemd/system/between.target", "[Unit]\nAfter=kafka.service\n")
        self.start_both("broker", "Z", "After=between.target")
        self.assertIn("Nothing to change", self.protect("kafka"))

    def test_two_clusters_are_ordered_in_a_shutdown_only(self):
        self.start_both("broker", "Z")
        self.assertEqual(self.finding("installation")["result"], "warning")
        self.protect("kafka")
        self.begin_stop()
        self.sh("timeout 60 systemctl restart second")
        self.assert_shutdown_keeps("second.service")


if __name__ == "__main__":
    unittest.main()
