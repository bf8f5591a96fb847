"""Flink, Spark, Spring Kafka and Debezium copy numbered records through a rolling restart and a crash."""

import json
import os
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

import cluster as c
import txn_link
from clients.kafka_apps import TIMEOUT_S, Appender, ApplicationCase
from clients.kafka_connect import WORKER, rest
from downloads import directory_from
from secure_cluster import write_properties

TIER = "release"
PARTITIONS = 3
OPENS = [f"--add-opens=java.base/{package}=ALL-UNNAMED"
         for package in ("java.lang", "java.lang.invoke", "java.util", "java.nio", "java.net", "sun.nio.ch")]


class Copy:
    """The name of a test class selects its jars and its job."""

    config, jar_sets = {"min.insync.replicas": 2}, ()
    is_exactly_once = True

    def setUp(self):
        super().setUp()
        self.name = type(self).__name__
        home = directory_from(Path(__file__).resolve().with_name("install")) / self.name
        self.class_path = f"{home}:{home}/*"
        for topic in ("in", "out"):
            self.cluster.create_topic(topic, PARTITIONS, 3)

    def feed(self, command, template):
        self.writer = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE))
        self.addCleanup(self.writer.kill)
        self.source = Appender(os.dup(self.writer.stdin.fileno()), template)
        self.source.start()
        self.addCleanup(self.source.finish)

    def start(self):
        self.launch(self.name, *OPENS, "-Xmx700m", f"{self.name}Copy", self.cluster.bootstrap, self.dir / "checkpoint")
        # kcat reads in blocks, which the padding fills.
        self.feed(["kcat", "-b", self.cluster.bootstrap, "-Pt", "in", "-K:", "-E", "-X", "enable.idempotence=true"],
                  "{0}:{0:100}")

    def number(self, value):
        return int(value)

    def copies(self):
        return [self.number(value) for p in range(PARTITIONS)
                for value in txn_link.read_committed(self.cluster, "out", p)]

    def wait_copied(self, count, when):
        self.wait_for(f"{count} records are copied {when}", lambda: set(range(count)) <= set(self.copies()))

    def wait_progress(self, when):
        self.wait_copied(self.source.lines + 100, when)

    def test_every_record_is_copied(self):
        self.start()
        self.wait_progress("at the start")
        for broker in self.cluster.brokers:
            self.restart(broker)
            self.wait_progress(f"after the restart of broker {broker.id}")
        self.elect_preferred()
        victim = self.cluster.controller()
        victim.kill(missed=True)
        self.wait_progress("while the controller's broker is dead")
        victim.start()
        self.cluster.wait_in_sync(TIMEOUT_S)
        self.wait_progress("after its return")
        self.source.finish()
        self.writer.stdin.close()
        self.assertEqual(self.writer.wait(TIMEOUT_S), 0)
        self.wait_copied(self.source.lines, "at the end")
        copies = self.copies()
        print(f"{self.name}: written={self.source.lines} copied={len(copies)}")
        self.assertEqual(sorted(copies if self.is_exactly_once else set(copies)), list(range(self.source.lines)))


class Flink(Copy, ApplicationCase):
    pass


class Spark(Copy, ApplicationCase):
    is_exactly_once = False  # its Kafka sink has no transactions


class Spring(Copy, ApplicationCase):
    pass


class Debezium(Copy, ApplicationCase):
    def start_database(self, port):
        """Returns the command of a client."""
        programs = max(Path("/usr/lib/postgresql").glob("*/bin"))
        data = self.enterContext(tempfile.TemporaryDirectory(dir="/tmp"))  # which any user can enter
        owner = {"user": "nobody" if os.geteuid() == 0 else None, "cwd": data}  # PostgreSQL does not run as root
        if owner["user"]:
            shutil.chown(data, owner["user"])
        subprocess.run([programs / "initdb", "--no-sync", "--username=app", "--auth=trust", data], check=True,
                       stdout=subprocess.DEVNULL, **owner)
        server = self.enterContext(subprocess.Popen(
            [programs / "postgres", "-F", "-D", data, "-h", "127.0.0.1", "-p", port, "-k", "", "--wal_level=logical"],
            **owner))
        self.addCleanup(server.send_signal, signal.SIGQUIT)
        address = ["--quiet", "--host=127.0.0.1", f"--port={port}", "--username=app", "--dbname=postgres"]
        self.wait_for("PostgreSQL is ready", lambda: subprocess.call([programs / "pg_isready", *address]) == 0)
        return [programs / "psql", "--set=ON_ERROR_STOP=1", *address]

    def start(self):
        port, worker = str(c.free_port()), f"127.0.0.1:{c.free_port()}"
        psql = self.start_database(port)
        subprocess.run([*psql, "--command", "create table numbers (n int primary key)"], check=True)
        settings = WORKER | {"bootstrap.servers": self.cluster.bootstrap, "listeners": f"http://{worker}",
                             "value.converter": "org.apache.kafka.connect.json.JsonConverter",
                             "value.converter.schemas.enable": "false"}
        self.launch(self.name, "org.apache.kafka.connect.cli.ConnectDistributed",
                    write_properties(self.dir / "worker.properties", settings))
        connector = {"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
                     "database.hostname": "127.0.0.1", "database.port": port, "database.user": "app",
                     "database.dbname": "postgres", "topic.prefix": "db", "exactly.once.support": "required",
                     "transforms": "route", "transforms.route.type": "org.apache.kafka.connect.transforms.RegexRouter",
                     "transforms.route.regex": ".*", "transforms.route.replacement": "out"}
        self.wait_for("the worker has started", lambda: rest(worker, "GET", "/health"))
        self.wait_for("the connector is created", lambda: rest(worker, "PUT", "/connectors/db/config", connector))
        self.feed(psql, "insert into numbers values ({});")

    def number(self, value):
        return json.loads(value)["after"]["n"]


if __name__ == "__main__":
    unittest.main()
