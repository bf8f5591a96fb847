#!/usr/bin/env python3
"""Every tool in every case that matters to who runs it: success, a part that fails, a topic that is not there, a
malformed file, a ZooKeeper that nobody reaches, znodes that may not be read, and such that may not be written. Golden:
exit status, all of standard output and error, and the document of --json. Against a real ZooKeeper.

CASES is the table: a row a tool, a column a case. What a case cannot be is said in its place.

Usage: test_cases_cli.py STEPDOWN FAKE_BROKER ZOOKEEPER [unittest options]
"""

import json
import socket
import sys
import time
from typing import NamedTuple

from tools import EMPTY_LOGS, FAILED, INCOMPLETE, METADATA, NAMES, OK, TOPICS, UNAVAILABLE, USAGE, ClusterCase, Proxy, main
from zk_client import NO_READ, READ_ONLY

DEAD = "127.0.0.1:1"
ELECTED = "Successfully started preferred replica election for partitions "
DRY_RUN = ("This is a dry run (Use --execute to do the actual reassignment. The following is the replica assignment. "
           "Save it for the status check option.\n")
BEFORE = "Current replica assignment. Save it to go back with --manual-assignment-json-file.\n"
NOTHING = "No data to copy: no broker receives a new replica.\n"
NO_COPIES = {"bytes": 0, "replicas": 0, "replicas_of_unknown_size": 0, "brokers": []}
STATUS = "Status of partition reassignment:\nReassignment of partition "
LINES = ("topic: a\tpartition: 0\tleader: 1\treplicas: 1,2\tisr: 1,2\n"
         "topic: a\tpartition: 1\tleader: 2\treplicas: 2,3\tisr: 2\n")

# What the manual files say of partitions of topic a, where both are, and of x, which there is not.
A0, A1, X0 = ({"topic": t, "partition": p, "replicas": r} for t, p, r in (("a", 0, [1, 2]), ("a", 1, [2, 3]), ("x", 0, [1])))
FILES = {"one": [A0], "two": [A0, X0], "none": [X0], "moved": [A1 | {"replicas": [1, 3]}]}


def document(*partitions):
    return json.dumps({"version": 1, "partitions": partitions}, separators=(",", ":")) + "\n"


class Case(NamedTuple):
    """@json: a document, or None for that of an error, which follows from @err. @acl: paths that get one."""

    args: str
    status: int
    out: str = ""
    err: str = ""
    json: dict = None
    acl: dict = {}
    answer: dict = {}


def no_permission(verb, args, doing, path, acl, of=None, before="", skipped=""):
    return Case(args, FAILED, before, f"{skipped}stepdown {verb}: no permission to {doing} ROOT{path} in ZooKeeper (ZK)\n",
                acl={of or path: acl})


def unreachable(verb, args):
    return Case(args, UNAVAILABLE, "", f"stepdown {verb}: no ZooKeeper server at {DEAD},127.0.0.1:2 responded within 0.2 s\n")


def malformed(verb, args):
    return Case(args, USAGE, "", f"stepdown {verb}: BAD: malformed JSON at line 2, column 27: '}}' expected near "
                                 "'\"partition\"'\n")


TOPIC, STATE = "/brokers/topics/a", "/brokers/topics/a/partitions/0/state"
NO_FILE = "it reads no file"
ONE_TOPIC = "there is one topic: all is done, or nothing"
READS_ONLY = "it writes nothing"
COLUMNS = ("success", "partial", "missing topic", "malformed", "unreachable", "unreadable", "unwritable")
CASES = {
    "shutdown-broker": (
        Case("--broker 2", OK, "Shutdown status: complete\n",
             json={"broker": 2, "status": "complete", "attempts": 1, "error": None, "remaining": []}),
        Case("--broker 2", INCOMPLETE, "Shutdown status: incomplete (broker still leads 1 partitions)\n  [a,0]\n",
             json={"broker": 2, "status": "incomplete", "attempts": 1, "error": None,
                   "remaining": [{"topic": "a", "partition": 0}]},
             answer={"remaining_partitions": [{"topic_name": "a", "partition_index": 0}]}),
        "it is about a broker",
        NO_FILE,
        unreachable("shutdown-broker", "--broker 2"),
        no_permission("shutdown-broker", "--broker 2", "read", "/controller", NO_READ),
        READS_ONLY),
    "preferred-election": (
        Case("--path-to-json-file one", OK, ELECTED + "[a,0]\n",
             json={"partitions": [{"topic": "a", "partition": 0, "result": "submitted"}], "skipped": 0}),
        Case("--path-to-json-file two", FAILED, ELECTED + "[a,0]\n",
             "Skipping preferred replica leader election of partition [x,0] since topic x doesn't exist\n",
             {"partitions": [{"topic": "a", "partition": 0, "result": "submitted"}], "skipped": 1}),
        Case("--topic x", FAILED, "", "stepdown preferred-election: topic x doesn't exist!\n"),
        malformed("preferred-election", "--path-to-json-file bad"),
        unreachable("preferred-election", ""),
        no_permission("preferred-election", "", "read", TOPIC, NO_READ),
        no_permission("preferred-election", "", "create", "/admin/preferred_replica_election", READ_ONLY, "/admin")),
    "topics list": (
        Case("--topic a", OK, LINES, json={"topics": [{"topic": "a", "id": "AAAAAAAAAAAAAAAAAAAAAA", "partitions": [
            {"partition": 0, "leader": 1, "leader_epoch": 3, "replicas": [1, 2], "isr": [1, 2]},
            {"partition": 1, "leader": 2, "leader_epoch": 3, "replicas": [2, 3], "isr": [2]}]}]}),
        "ZooKeeper shows all or nothing; brokers: test_a_topic_that_may_not_be_described",
        Case("--topic x", FAILED, "", "stepdown topics: topic x doesn't exist!\n"),
        NO_FILE,
        unreachable("topics", ""),
        no_permission("topics", "", "read", STATE, NO_READ),
        READS_ONLY),
    "topics create": (
        Case("--topic t --replica-assignment-list 1:2", OK, "creation succeeded!\n",
             json={"topic": "t", "result": "succeeded", "error": None, "message": None}),
        ONE_TOPIC,
        "it makes the topic",
        NO_FILE,
        unreachable("topics", "--topic t"),
        no_permission("topics", "--topic t", "list", "/brokers/ids", NO_READ),
        no_permission("topics", "--topic t", "write", "/brokers/topics/t", READ_ONLY, "/brokers/topics")),
    "topics delete": (
        Case("--topic a", OK, "deletion succeeded!\n",
             json={"topic": "a", "result": "succeeded", "error": None, "message": None}),
        ONE_TOPIC,
        Case("--topic x", FAILED, "",
             "deletion failed because of UNKNOWN_TOPIC_OR_PARTITION: topic x does not exist; see stepdown topics list\n",
             {"topic": "x", "result": "failed", "error": "UNKNOWN_TOPIC_OR_PARTITION", "message": None}),
        NO_FILE,
        unreachable("topics", "--topic a"),
        no_permission("topics", "--topic a", "read", TOPIC, NO_READ),
        no_permission("topics", "--topic a", "create", "/admin/delete_topics/a", READ_ONLY, "/admin/delete_topics")),
    "partitions add": (
        Case("--topic a --partition 1 --replica-assignment-list 3:1", OK, "adding partitions succeeded!\n",
             json={"topic": "a", "result": "succeeded", "error": None, "message": None,
                   "partitions": [{"partition": 2, "replicas": [3, 1]}]}),
        ONE_TOPIC,
        Case("--topic x --partition 1", FAILED, "", "adding partitions failed because of The topic x does not exist\n",
             {"topic": "x", "result": "failed", "error": "UNKNOWN_TOPIC_OR_PARTITION",
              "message": "The topic x does not exist"}),
        NO_FILE,
        unreachable("partitions", "--topic a --partition 1"),
        no_permission("partitions", "--topic a --partition 1", "read", TOPIC, NO_READ),
        no_permission("partitions", "--topic a --partition 1", "write", TOPIC, READ_ONLY)),
    "reassign": (
        Case("--manual-assignment-json-file one", OK, DRY_RUN + document(A0), NOTHING,
             {"version": 1, "partitions": [A0], "copies": NO_COPIES}),
        Case("--manual-assignment-json-file two", FAILED, DRY_RUN + document(A0),
             "Skipping reassignment of partition [x,0] since topic x doesn't exist\n" + NOTHING,
             {"version": 1, "partitions": [A0], "copies": NO_COPIES}),
        Case("--manual-assignment-json-file none", FAILED, "",
             "Skipping reassignment of partition [x,0] since topic x doesn't exist\n"
             "stepdown reassign: there is no partition to reassign\n"),
        malformed("reassign", "--topics-to-move-json-file bad --broker-list 1,2"),
        unreachable("reassign", "--manual-assignment-json-file one"),
        no_permission("reassign", "--manual-assignment-json-file one", "read", TOPIC, NO_READ),
        READS_ONLY),
    "reassign --execute": (
        Case("--manual-assignment-json-file moved", OK,
             BEFORE + document(A1) + "Successfully started reassignment of partitions [a,1]\n",
             json={"partitions": [A1 | {"replicas": [1, 3], "result": "started"}], "skipped": 0, "before": [A1]}),
        Case("--manual-assignment-json-file two", FAILED,
             BEFORE + document(A0) + "Successfully started reassignment of partitions [a,0]\n",
             "Skipping reassignment of partition [x,0] since topic x doesn't exist\n",
             {"partitions": [A0 | {"result": "started"}], "skipped": 1, "before": [A0]}),
        Case("--manual-assignment-json-file none", FAILED, "",
             "Skipping reassignment of partition [x,0] since topic x doesn't exist\n"
             "stepdown reassign: there is no partition to reassign\n"),
        malformed("reassign", "--manual-assignment-json-file bad"),
        unreachable("reassign", "--manual-assignment-json-file one"),
        no_permission("reassign", "--manual-assignment-json-file one", "list", "/brokers/topics", NO_READ),
        no_permission("reassign", "--manual-assignment-json-file one", "create", "/admin/reassign_partitions", READ_ONLY,
                      "/admin", BEFORE + document(A0))),
    "reassign --verify": (
        Case("--manual-assignment-json-file one", OK, STATUS + "[a,0] completed successfully\n",
             json={"partitions": [A0 | {"result": "completed"}]}),
        Case("--manual-assignment-json-file moved", FAILED, STATUS + "[a,1] failed\n",
             json={"partitions": [A1 | {"replicas": [1, 3], "result": "failed"}]}),
        Case("--manual-assignment-json-file none", FAILED, STATUS + "[x,0] failed\n",
             json={"partitions": [X0 | {"result": "failed"}]}),
        malformed("reassign", "--manual-assignment-json-file bad"),
        unreachable("reassign", "--manual-assignment-json-file one"),
        no_permission("reassign", "--manual-assignment-json-file one", "read", TOPIC, NO_READ),
        "test_throttle_cli.py: it writes where there is a throttle to remove"),
}


class Cases(ClusterCase):
    def setUp(self):
        super().setUp()
        for name, partitions in FILES.items():
            self.file(name, {"partitions": partitions})
        self.file("bad", '{"partitions":\n  [{"topic":"a" "partition":0}]}')

    def command(self, tool, args):
        return [*tool.split(), *(str(self.dir / a) if a in (*FILES, "bad") else a for a in args.split())]

    def scene(self, tool, case):
        root = self.zk.cluster(topics=TOPICS, port=self.broker.port)
        if tool in ("topics create", "partitions add"):  # they would wait for the fake controller's elections
            self.zk.client.delete(root + "/controller")
        for path, acl in case.acl.items():
            if self.zk.client.get(root + path) is None:
                self.zk.client.make(root + path)
            self.zk.client.set_acl(root + path, acl)
        self.broker.script(ControlledShutdown=case.answer or {"error_code": 0}, DescribeLogDirs=EMPTY_LOGS)
        return root

    def check(self, tool, case, *options):
        """As text and as JSON, each on a cluster of its own: most tools change it."""
        for as_json in (False, True):
            root = self.scene(tool, case)
            where = options or ("--zookeeper", self.zk.address + root)
            r = self.run_tool(*self.command(tool, case.args), *where, *(["--json"] if as_json else []))
            err = case.err.replace("ROOT", root).replace("ZK", self.zk.address).replace("BAD", str(self.dir / "bad"))
            if as_json:
                err = err.replace(NOTHING, "")  # the document has it
            self.expect(r, case.status, None if as_json else case.out, err)
            if as_json:
                message = "; ".join(line.removeprefix(f"stepdown {tool.split()[0]}: ") for line in err.splitlines())
                self.assertEqual(r.json, case.json or {"error": NAMES[case.status], "message": message})

    def check_column(self, column, *options):
        for tool, row in CASES.items():
            case = row[COLUMNS.index(column)]
            with self.subTest(tool=tool):
                if isinstance(case, Case):
                    self.check(tool, case, *options)

    def test_success(self):
        self.check_column("success")

    def test_a_part_fails(self):
        self.check_column("partial")

    def test_a_missing_topic(self):
        self.check_column("missing topic")

    def test_a_malformed_file_is_refused_with_line_and_column(self):
        self.check_column("malformed", "--zookeeper", DEAD)

    def test_no_zookeeper_is_told_in_time_with_all_that_were_asked(self):
        begin = time.monotonic()
        self.check_column("unreachable", "--zookeeper", DEAD + ",127.0.0.1:2/chroot", "--timeout", "200ms")
        self.assertLess(time.monotonic() - begin, 10 * len(CASES))

    def test_znodes_that_may_not_be_read(self):
        self.check_column("unreadable")

    def test_znodes_that_may_not_be_written(self):
        self.check_column("unwritable")

    def test_the_table_is_whole(self):
        for tool, row in CASES.items():
            self.assertEqual(len(row), len(COLUMNS), tool)


class Addresses(ClusterCase):
    """Lists of servers of which not all are well, and IPv6."""

    def works(self, servers, bootstrap):
        root = self.zk.cluster(topics=TOPICS, port=self.broker.port)
        self.broker.script(Metadata=METADATA)
        for where in (("--zookeeper", servers + root, "--timeout", "20s"), ("--bootstrap", bootstrap, "--timeout", "20s")):
            with self.subTest(where=where):
                r = self.run_tool("topics", "list", *where)
                self.expect(r, OK, err="")
                self.assertTrue(r.out.startswith(LINES), r.out)

    def test_the_first_server_is_dead(self):
        self.works(f"{DEAD},{self.zk.address}", f"{DEAD},{self.broker.address}")

    def test_the_first_server_hangs(self):
        """As a process does that was stopped: connections are made, and nobody answers."""
        with socket.create_server(("127.0.0.1", 0)) as silent:
            address = "127.0.0.1:%d" % silent.getsockname()[1]
            self.works(f"{address},{self.zk.address}", f"{address},{self.broker.address}")

    def test_ipv6_literals(self):
        for target, option in ((self.zk.address, "zookeeper"), (self.broker.address, "bootstrap")):
            proxy = Proxy(lambda target=target: target, "::1")
            self.addCleanup(proxy.close)
            setattr(self, option, proxy.address)
        self.assertTrue(self.zookeeper.startswith("[::1]:"))
        self.works(self.zookeeper, self.bootstrap)

    def test_an_ipv6_address_is_named_as_it_was_given(self):
        r = self.run_tool("topics", "list", "--zookeeper", "[::1]:1,[::1]:2/x", "--timeout", "200ms")
        self.expect(r, UNAVAILABLE, "", "stepdown topics: no ZooKeeper server at [::1]:1,[::1]:2 responded within 0.2 s\n")
        r = self.run_tool("topics", "list", "--bootstrap", "[::1]:1", "--timeout", "200ms")
        self.expect(r, UNAVAILABLE, "", "stepdown topics: no broker at [::1]:1 responded (last: [::1]:1: Connection refused)\n")
        self.expect(self.run_tool("topics", "list", "--bootstrap", "::1:9092"), USAGE, "",
                    ["'::1:9092' in --bootstrap is not host:port"])


if __name__ == "__main__":
    sys.exit(main(sys.argv))
