"""Java applications, each in its own JVM, as clients of a Stepdown cluster."""

import os
import subprocess
import threading

import cluster as c
from downloads import kafka_jars
from harness import ClusterCase
from stock_kafka import JVM

TIMEOUT_S = 240  # covers a ZooKeeper session timeout, a transaction timeout and a rebalance in sequence


def jars(option):
    return f"{kafka_jars(option)}/*"


class Application:
    """Its standard output goes to NAME.out and its log to NAME.log."""

    def __init__(self, directory, name, *args):
        self.dir, self.name, self.args = directory, name, args
        self.out, self.log = directory / f"{name}.out", directory / f"{name}.log"
        self.process = None  # while it is meant to run

    def start(self):
        command = ["java", *JVM, f"-Djava.io.tmpdir={self.dir}", *self.args]
        with open(self.out, "ab") as out, open(self.log, "ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=out, stderr=log)

    def stop(self):
        self.process.terminate()
        self.process.wait(TIMEOUT_S)
        self.kill()

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process.stdin.close()
        self.process = None


class Appender(threading.Thread):
    """Appends the lines 0, 1, 2 and so on to a file or a descriptor."""

    def __init__(self, path, template="{}"):
        super().__init__()
        self.path, self.template, self.lines, self.over = path, template, 0, threading.Event()

    def run(self):
        with open(self.path, "w", buffering=1) as file:
            while not self.over.wait(0.02):
                print(self.template.format(self.lines), file=file)
                self.lines += 1

    def finish(self):
        self.over.set()
        self.join()


def complete_lines(path):
    """Omits a last line that is still being written."""
    return path.read_text().split("\n")[:-1] if path.exists() else []


class ApplicationCase(ClusterCase):
    config = {}
    jar_sets = ("--4.4", "--apps")  # options of fetch_kafka

    def setUp(self):
        self.class_path = ":".join([*map(jars, self.jar_sets), str(self.dir)])
        self.applications = []

    def _callTestMethod(self, method):
        try:
            method()
        except Exception:
            for app in self.applications:
                print(f"--- {app.name} (last lines) ---\n{app.log.read_text(errors='replace')[-4000:]}")
            raise

    def compile(self, source):
        subprocess.run(["javac", "-proc:none", "-cp", self.class_path, "-d", self.dir, c.ROOT / "tests/kafka" / source],
                       check=True)

    def launch(self, name, *args):
        app = Application(self.dir, name, "-cp", self.class_path, *args)
        self.addCleanup(app.kill)
        app.start()
        self.applications.append(app)
        return app

    def wait_for(self, what, condition):
        """Fails early if an application exits."""
        def check():
            for app in self.applications:
                self.assertIsNone(app.process and app.process.poll(), f"{app.name} exited before {what}")
            return condition()

        return c.wait_for(what, check, TIMEOUT_S, 0.25)

    def restart(self, broker):
        """Drains, stops and starts @broker, as systemd does."""
        subprocess.run([c.SUPPORT / "service", "--dir", self.cluster.dir, "restart", str(broker.id)], check=True,
                       env=os.environ | {"STEPDOWN_BUILD": str(self.cluster.build)}, stdout=subprocess.DEVNULL)
        self.cluster.wait_in_sync(TIMEOUT_S, 0.25)
