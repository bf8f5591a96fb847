"""Stock Apache Kafka on loopback, with a Stepdown sidecar beside each node."""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import cluster as c
import kafka_peer
import kafka_wire
from downloads import kafka_jars
from kafka_link import Link
from secure_cluster import write_properties

CLUSTER_ID = "StepdownStockKafkaTeAA"
SLOT_TOPIC = "__stepdown"
REBALANCE_S = 10  # so that a test meets the elections that Kafka holds every five minutes
JVM = ("-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData",
       "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",  # a start takes less CPU time
       "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Dorg.slf4j.simpleLogger.showDateTime=true",
       "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
       "-Dorg.slf4j.simpleLogger.log.kafka.server.KafkaRaftServer=info")
# Only these differ from Kafka's defaults: the usual durability settings, and less memory and disk.
SETTINGS = {"default.replication.factor": 3, "min.insync.replicas": 2, "log.index.size.max.bytes": 65536,
            "log.cleaner.dedupe.buffer.size": 8388608}


def jars(version):
    option = ["--4.4"] if version == "4.4" else []
    return str(kafka_jars(*option))


def in_parallel(work, items):
    with ThreadPoolExecutor(len(items)) as pool:
        return list(pool.map(work, items))


def metadata(node):
    """The node's own view, independent of the driver: {(topic, partition): {leader, replicas, isr}}."""
    with Link(node) as link:
        return {(t["name"], p["partition"]): p for t in link.metadata(None)["topics"] for p in t["partitions"]}


def is_idle(overview):
    """Whether `stepdown cluster --json` succeeded and shows a controller, all replicas in sync and a free slot."""
    return (overview.get("controller_available") and not overview["under_replicated"] and not overview["offline"]
            and overview["slot_holders"] == [])


class IsrWatch(threading.Thread):
    """Records the smallest ISR that any broker reports while its block runs."""

    def __init__(self, nodes):
        super().__init__()
        self.nodes, self.smallest, self.over = nodes, 3, threading.Event()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.over.set()
        self.join()

    def run(self):
        while not self.over.wait(0.2):
            for node in self.nodes:
                try:
                    self.smallest = min([self.smallest, *(len(p["isr"]) for p in metadata(node).values())])
                except (OSError, EOFError):
                    continue  # it is restarting


class Node(kafka_peer.KafkaBroker):
    roles = "broker,controller"  # None in ZooKeeper mode
    started_message = "Kafka Server started"

    @property
    def is_broker(self):
        return self.roles != "controller"

    @property
    def sidecar_config(self):
        return self.dir / "sidecar.yaml"

    def java(self, *args):
        return ["java", *JVM, f"-Xmx{self.cluster.heap}", f"-Dlog4j.configuration=file:{self.dir}/log4j.properties",
                *self.cluster.java_options, "-cp", f"{jars(self.cluster.version)}/*", *map(str, args)]

    def command(self):
        return self.java("kafka.Kafka", self.config)

    def allocate(self):
        self.dir.mkdir(parents=True)
        ports = {name: c.free_port() for name in ("kafka", "controller", "other", "http", "gate")}
        (self.dir / "ports.json").write_text(json.dumps(ports))
        (self.dir / "log4j.properties").write_text(self.log4j)

    def format(self):
        listeners = [f"CLIENT://{self.address}"] if self.is_broker else []
        settings = SETTINGS | {"log.dirs": self.dir / "data", "inter.broker.listener.name": "CLIENT",
                               "listener.security.protocol.map": "CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT"}
        if self.roles:
            voters = [n for n in self.cluster.brokers if "controller" in n.roles]
            listeners += [f"CONTROLLER://{self.host}:{self.settings['controller']}"] if self in voters else []
            settings |= {"node.id": self.id, "process.roles": self.roles, "controller.listener.names": "CONTROLLER",
                         "controller.quorum.voters": ",".join(f"{n.id}@{n.host}:{n.settings['controller']}"
                                                              for n in voters)}
        else:
            self.started_message = kafka_peer.KafkaBroker.started_message
            settings |= {"broker.id": self.id, "zookeeper.connect": self.cluster.zookeeper}
        settings["listeners"] = ",".join(listeners)
        settings["leader.imbalance.check.interval.seconds"] = self.cluster.rebalance_s
        self.format_with(settings | self.cluster.kafka_settings(self))

    def format_with(self, settings):
        """Writes exactly these settings, and formats a KRaft node's log directory."""
        write_properties(self.config, settings)
        if self.roles:
            r = subprocess.run(self.java("kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", self.config),
                               check=False, capture_output=True, text=True, timeout=600)
            if r.returncode != 0:
                raise c.ClusterError(f"cannot format node {self.id}: {(r.stdout + r.stderr)[-2000:]}")

    def configure_sidecar(self, extra):
        servers = sorted((n for n in self.cluster.brokers if n.is_broker), key=lambda n: n is not self)
        settings = {"broker.kind": "kafka", "broker.id": self.id, "broker.unit": "",
                    "bootstrap.servers": ",".join(n.address for n in servers),
                    "control.socket": str(self.dir / "sidecar.sock"), "state.dir": str(self.dir / "sidecar"),
                    "result.file": str(self.dir / "last-stop.json"),
                    "http.listener": f"{self.host}:{self.settings['http']}"} | extra
        self.sidecar_config.write_text("".join(f"{key}: {json.dumps(value)}\n" for key, value in settings.items()))

    def start_sidecar(self):
        self.sidecar = super().start_sidecar()
        c.wait_for("the sidecar listens", lambda: self.sidecar_log.count("sidecar-ready") > self.sidecars_started)
        self.sidecars_started += 1

    sidecar, sidecars_started = None, 0

    @property
    def sidecar_log(self):
        return (self.dir / "sidecar.log").read_text()

    def kill_sidecar(self):
        if self.sidecar:
            self.sidecar.kill()
            self.sidecar.wait()

    def cli(self, verb, *args):
        return [str(a) for a in (self.build / "sidecar/cli/stepdown", verb, "--config", self.sidecar_config, *args)]

    def stepdown(self, *args):
        return subprocess.run(self.cli(*args), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=600,
                              check=False)

    def begin_stop(self, *args, restart=True):
        """What ExecStop= runs. The process prints the stop record, at the latest after a --deadline."""
        env = os.environ | {"SERVICE_RESULT": "success", "MAINPID": str(self.pid())}
        if "--deadline" in args:
            env["STEPDOWN_SIDECAR_DEADLINE_POLICY"] = "proceed"
        command = self.cli("drain", "--wait", "--json", *(["--restart"] if restart else []), *args)
        with open(self.dir / "execstop.log", "ab") as log:
            return subprocess.Popen(command, env=env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log)

    def start_unit(self):
        """ExecStart= and ExecStartPost=."""
        self.start(wait=False)
        self.stepdown("drain", "--clear-stale")

    def restart_unit(self):
        """`systemctl restart` with the drop-in. Returns the stop record."""
        record = result_of(self.begin_stop())
        self.stop()
        self.start_unit()
        return record

    def status(self):
        return json.loads(self.stepdown("drain", "--status", "--json").stdout)

    def wait_state(self, state):
        return c.wait_for(f"drain {self.id} is {state}", lambda: (s := self.status()).get("state") == state and s,
                          interval=0.2)


def result_of(process):
    return json.loads(process.communicate(timeout=600)[0])


class StockKafka(c.Cluster):
    version, heap = "4.4", "512m"
    java_options = ()
    rebalance_s = 300  # Kafka's default, for the benchmarks
    layout = dict.fromkeys((1, 2, 3), "broker,controller")

    def kafka_settings(self, _node):
        return {}

    def launch(self):
        self.dir.mkdir(parents=True, exist_ok=True)
        jars(self.version)
        if not all(self.layout.values()):
            self.start_zookeeper()
        self.brokers = [Node(self, i) for i in self.layout]
        for node in self.brokers:
            node.roles = self.layout[node.id]
            node.allocate()
        in_parallel(Node.format, self.brokers)
        for node in self.brokers:
            node.start(wait=False)
        for node in self.brokers:
            node.wait_running(180)

    def use_sidecars(self, settings=None):
        for node in self.brokers:
            node.kill_sidecar()
            node.configure_sidecar(settings(node) if callable(settings) else settings or {})
            node.start_sidecar()

    def down(self):
        for node in self.brokers:
            node.kill_sidecar()
        super().down()

    @property
    def bootstrap(self):
        return ",".join(n.address for n in self.brokers if n.is_broker)

    def ask(self, *args):
        """A query without any configuration file."""
        return self.client(*args, "--bootstrap-server", self.bootstrap, "--timeout", "15s")

    def overview(self):
        return json.loads(self.ask("cluster", "--json").stdout)

    def controller(self):
        return self[c.wait_for("there is a controller", lambda: (i := self.overview().get("controller", -1)) >= 0 and i,
                               interval=0.2)]

    def add_topic(self, name, partitions, replicas=3, **config):
        source = next(n for n in self.brokers if n.is_broker and n.running())
        settings = [(key.replace("_", "."), str(value)) for key, value in config.items()]

        def created():
            with Link(source, 120) as link:
                error = link.create([(name, partitions, replicas, [], settings)], timeout_ms=100000)[0][1]
            if error not in (0, 38, 41):  # too few brokers known, or not the controller, as yet
                raise c.ClusterError(f"cannot create {name}: error {error}")
            return error == 0

        if self.zookeeper:
            source = self.controller()
        c.wait_for(f"{name} is created", created, interval=0.2)
        for node in (n for n in self.brokers if n.is_broker and n.running()):
            c.wait_for(f"{name} is known", lambda n=node: (name, partitions - 1) in metadata(n), 300, 0.2)

    def orders(self):
        source = next(n for n in self.brokers if n.is_broker and n.running())
        return {key: p["replicas"] for key, p in metadata(source).items() if key[0] != SLOT_TOPIC}

    def slot_link(self):
        return Link(self[metadata(self[1])[SLOT_TOPIC, 0]["leader"]])

    def add_void_records(self, count):
        with self.slot_link() as link:
            assert link.produce(SLOT_TOPIC, kafka_wire.batch([b"void"] * count))["error"] == 0

    def slot_records(self):
        with self.slot_link() as link:
            (start_error, _, start), (end_error, _, end) = link.offset(SLOT_TOPIC, -2), link.offset(SLOT_TOPIC, -1)
        assert (start_error, end_error) == (0, 0)
        return end - start

    def wait_idle(self):
        """Every node is in sync, the slot is free and no replica order awaits its restoration."""
        def idle():
            v = self.overview()
            return (is_idle(v) and len(v["brokers"]) == len(self.brokers)
                    and json.loads(self.ask("drains", "--json").stdout).get("orders_pending_for", 0) is None)

        c.wait_for("the cluster is idle", idle, 180, 0.3)

    def rebalance(self):
        def balanced():
            self.client("preferred-election", "--bootstrap", self.bootstrap)
            source = next(n for n in self.brokers if n.is_broker)
            return all(p["leader"] == p["replicas"][0] for p in metadata(source).values())

        c.wait_for("the preferred replicas lead", balanced, interval=0.5)


class StockKafkaCase(unittest.TestCase):
    """One cluster per class. Each test starts with it idle and balanced, and with new sidecars."""

    cluster_class = StockKafka

    @classmethod
    def setUpClass(cls):
        directory = Path(tempfile.mkdtemp(prefix="stepdown-kafka-"))
        cls.cluster = cls.cluster_class(directory)
        cls.cluster.rebalance_s = REBALANCE_S
        cls.addClassCleanup(cls.clean_up)
        cls.cluster.launch()
        cls.populate()

    @classmethod
    def clean_up(cls):
        cls.cluster.down()
        if not os.environ.get("STEPDOWN_KEEP"):
            shutil.rmtree(cls.cluster.dir, ignore_errors=True)

    @classmethod
    def populate(cls):
        cls.cluster.add_topic("orders", 12)

    def sidecar_settings(self, _node):
        return {}

    def setUp(self):
        for node in self.cluster.brokers:
            if node.running():
                node.signal(signal.SIGCONT)
            else:
                node.start(wait=False)
        self.cluster.use_sidecars(self.sidecar_settings)
        self.settle()

    def settle(self):
        for node in self.cluster.brokers:
            node.wait_running(180)
        holders = c.wait_for("the slot is readable",
                             lambda: (v := self.cluster.overview()).get("slot_holders") is not None and v)
        for holder in holders["slot_holders"]:
            self.cluster[holder["broker"]].stepdown("drain", "--undo")
        self.cluster.wait_idle()
        self.cluster.rebalance()

    def _callTestMethod(self, method):
        try:
            method()
        except Exception:
            for node in self.cluster.brokers:
                for name in ("sidecar.log", "execstop.log"):
                    with contextlib.suppress(OSError):
                        print(f"--- node {node.id}: {name} ---\n{(node.dir / name).read_text()[-2500:]}")
                with contextlib.suppress(Exception):  # the node may be down, and the test's own error matters more
                    print(f"--- node {node.id}: the slot's partition ---\n{metadata(node)[SLOT_TOPIC, 0]}")
            raise

    def succeed(self, result):
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return result.stdout

    def leaders(self, node):
        return sum(p["leader"] == node.id and len(p["replicas"]) > 1 for p in metadata(node).values())
