"""The rows of the `features` benchmark. Each scene runs at a usual size, and then at ten times that on the same
cluster. A row with "one" in its name concerns a single item, so the size should not matter."""

import contextlib
import itertools
import subprocess
import time

import cluster as c
import kafka_wire as k
from admin_requests import acls_of, credential, frame, new_setting, new_topics, quota, read_acl, topic_settings


def produce(topic, batches, **more):
    data = [{"Index": partition, "Records": batch} for partition, batch in batches.items()]
    return {"Acks": -1, "TimeoutMs": 30000, "TopicData": [{"Name": topic, "PartitionData": data}], **more}


def offsets(topics, partitions=1):
    return [{"Name": t, "Partitions": [{"PartitionIndex": p, "CommittedMetadata": ""} for p in range(partitions)]}
            for t in topics]


def read_all(side, topic, leader):
    """A client that only receives. The requests are found in a first pass."""
    requests, offset, connection = [], 0, side.at(leader)
    end = connection.must("ListOffsets", ReplicaId=-1, Topics=[
        {"Name": topic, "Partitions": [{"Timestamp": -1}]}])["Topics"][0]["Partitions"][0]["Offset"]
    while offset < end:
        body = {"MaxBytes": 50 << 20, "Topics": [
            {"Topic": topic, "Partitions": [{"FetchOffset": offset, "PartitionMaxBytes": 1 << 20}]}]}
        data = connection.must("Fetch", **body)["Responses"][0]["Partitions"][0]["Records"]
        requests.append(frame("Fetch", **body))
        while len(data) >= 27 and len(data) >= (size := 12 + int.from_bytes(data[8:12])):
            offset, data = int.from_bytes(data[:8]) + int.from_bytes(data[23:27]) + 1, data[size:]
    return lambda: all(map(connection.exchange, requests))


def records(side, mb):
    batch = k.batch(records=b"".join(k.record(bytes(1000), b"%d" % i, i) for i in range(64)), n=64,
                    timestamp=int(time.time() * 1000))
    for row, policy in (("read N MB", "delete"), ("read N MB of a compacted topic", "compact")):
        topic = side.unique("log")
        leader = side.create([topic], cleanup_policy=policy)[0]
        request = frame("Produce", **produce(topic, {0: batch}))
        for _ in range(mb * 1000 // 64):
            side.at(leader).exchange(request)
        side.rest()
        side.measure(row, mb, read_all(side, topic, leader))
        if policy == "delete":
            side.repeat("one offset by time, in N MB", mb, 500, side.at(leader), "ListOffsets", ReplicaId=-1,
                        Topics=[{"Name": topic, "Partitions": [{"Timestamp": 1}]}])
            trim(side, mb, topic, side.at(leader))
        side.controller().must("DeleteTopics", TopicNames=[topic], TimeoutMs=60000)


def trim(side, mb, topic, leader):
    starts = itertools.count(1)
    side.measure("one DeleteRecords, in N MB", mb, lambda: len([leader.must("DeleteRecords", TimeoutMs=60000, Topics=[
        {"Name": topic, "Partitions": [{"Offset": next(starts)}]}]) for _ in range(20)]))


def compaction(side, thousands):
    lines, current = "".join(f"key{i % (thousands * 500)}:value\n" for i in range(thousands * 1000)).encode(), []

    def write():
        topic = side.unique("table")
        leader = side.create([topic], segment_bytes=1 << 20, min_cleanable_dirty_ratio=0.001)[0]
        subprocess.run(["kcat", "-b", side.cluster.bootstrap, "-Pt", topic, "-K:", "-Xbatch.size=200000"], input=lines,
                       check=True, timeout=300)
        current[:] = topic, side.cluster[leader].dir / "data"

    def compact():
        topic, data = current
        end = max(int(segment.stem) for segment in (data / f"{topic}-0").glob("*.log"))

        def is_clean():
            with contextlib.suppress(FileNotFoundError):
                return f"{topic} 0 {end}\n" in (data / "cleaner-offset-checkpoint").read_text()

        side.controller().must("IncrementalAlterConfigs", **new_setting([topic], "cleanup.policy", "compact"))
        return c.wait_for("the log is compacted", is_clean, 300)

    side.measure("compact N thousand records", thousands, compact, write)


def transactions(side, partitions):
    topic, producers = side.unique("transactional"), []
    leaders = side.create([topic], partitions, 3)
    for name, node in side.coordinators([side.unique("producer") for _ in range(20)], 1).items():
        got = side.at(node).must("InitProducerId", TransactionalId=name, TransactionTimeoutMs=600000)
        producers.append((side.at(node), name, got["ProducerId"], got["ProducerEpoch"], itertools.count()))

    def run():
        for coordinator, name, producer, epoch, sequences in producers * 2:
            who = {"TransactionalId": name, "ProducerId": producer, "ProducerEpoch": epoch}
            coordinator.must("AddPartitionsToTxn", V3AndBelowTopics=[{"Name": topic, "Partitions": list(leaders)}],
                             **{f"V3AndBelow{key}": value for key, value in who.items()})
            batch = k.batch(attributes=16, producer=(producer, epoch, next(sequences)),
                            timestamp=int(time.time() * 1000))
            for node in set(leaders.values()):
                own = {partition: batch for partition, leader in leaders.items() if leader == node}
                side.at(node).must("Produce", **produce(topic, own, TransactionalId=name))
            coordinator.must("EndTxn", **who, Committed=True)
        return 2 * len(producers)

    side.rest()
    side.measure("a transaction over N partitions", partitions, run, settle_s=0.2)
    side.repeat("DescribeProducers of N partitions", partitions, 200, side.at(leaders[0]), "DescribeProducers", Topics=[
        {"Name": topic, "PartitionIndexes": [p for p, leader in leaders.items() if leader == leaders[0]]}])


def groups(side, n):
    topic = side.unique("consumed")
    side.create([topic], 3)
    homes = side.coordinators([f"service{i}" for i in range(n)])
    for batch in itertools.batched(homes.items(), 50, strict=False):
        for group, node in batch:
            side.at(node).socket.sendall(frame("OffsetCommit", GroupId=group, Topics=offsets([topic], 3)))
        for _, node in batch:
            side.at(node).receive()
        side.at(node).must("OffsetCommit", GroupId=group, Topics=offsets([topic], 3))
    own = [group for group, node in homes.items() if node == 1]
    side.rest()
    side.repeat("one commit beside N groups", n, 300, side.at(), "OffsetCommit", GroupId=own[0],
                Topics=offsets([topic], 3))
    side.repeat("ListGroups, N groups", n, 20, side.at(), "ListGroups")
    side.repeat("DescribeGroups, N groups", n, 5, side.at(), "DescribeGroups", Groups=own)
    side.repeat("OffsetFetch, N groups", n, 5, side.at(), "OffsetFetch",
                Groups=[{"GroupId": g, "Topics": None} for g in own])
    side.get("GET /metrics, N groups", n, "/metrics")
    side.command("stepdown groups list, N groups", n, "groups", "list")
    side.measure("delete one group beside N", n, lambda: len([
        side.at().must("DeleteGroups", GroupsNames=[own.pop()]) for _ in range(30)]))


def acls(side, n):
    def create(entries):
        side.controller().must("CreateAcls", Creations=entries)
        return len(entries)

    for batch in itertools.batched(range(n), 1000, strict=False):
        create([read_acl(f"team.topic.{i // 2}", f"service{i % 499}") for i in batch])
    side.rest()
    side.repeat("describe one topic's ACLs among N", n, 100, side.at(), "DescribeAcls", **acls_of("team.topic.7"))
    side.repeat("describe all N ACLs", n, 5, side.at(), "DescribeAcls", **acls_of(None))
    side.command("stepdown acls list, N ACLs", n, "acls", "list")
    side.each("create one ACL beside N", n, "CreateAcls",
              lambda _: {"Creations": [read_acl(side.unique("new"), "app")]})
    side.each("delete one ACL beside N", n, "DeleteAcls", lambda i: {"Filters": [acls_of(f"old{i}")]},
              lambda: create([read_acl(f"old{i}", "app") for i in range(10)]))
    side.measure("100 ACLs of new topics, beside N", n, lambda: bool(create(
        [read_acl(side.unique("bulk"), "app") for _ in range(100)])), settle_s=0.5)


def users(side, n):
    for batch in itertools.batched((f"service{i}" for i in range(n)), 200, strict=False):
        side.controller().must("AlterUserScramCredentials", Upsertions=[credential(user) for user in batch])
        side.controller().must("AlterClientQuotas", Entries=[quota(user, 1e6) for user in batch])
    side.rest()
    side.repeat("describe one quota among N", n, 100, side.at(), "DescribeClientQuotas",
                Components=[{"EntityType": "user", "Match": "service7"}])
    side.repeat("describe one user among N", n, 100, side.at(), "DescribeUserScramCredentials",
                Users=[{"Name": "service7"}])
    side.each("set one quota beside N", n, "AlterClientQuotas",
              lambda i: {"Entries": [quota(f"service{i}", 2e6 + next(side.serial))]})
    side.each("set one password beside N", n, "AlterUserScramCredentials",
              lambda i: {"Upsertions": [credential(f"service{i}", side.unique("salt").encode())]})


def describe_topics(side, n, names):
    side.repeat("Metadata, N topics", n, 20, side.at(), "Metadata", Topics=None)
    side.repeat("DescribeConfigs, N topics", n, 2, side.at(), "DescribeConfigs", **topic_settings(names))
    side.repeat("DescribeConfigs of one topic among N", n, 200, side.at(), "DescribeConfigs",
                **topic_settings(names[:1]))
    side.repeat("DescribeLogDirs, N topics", n, 10, side.at(), "DescribeLogDirs", Topics=None)
    side.repeat("ListPartitionReassignments, N topics", n, 50, side.controller(), "ListPartitionReassignments",
                Topics=None)
    side.get("GET /v1/partitions, N topics", n, "/v1/partitions")
    side.get("GET /v1/brokers/1/check, N topics", n, "/v1/brokers/1/check")
    side.command("stepdown topics describe, N topics", n, "topics", "describe")
    side.command("stepdown rebalance, N topics", n, "rebalance")


def match_new_topics(side, n):
    members = [{"GroupId": group, "MemberId": group, "MemberEpoch": 0, "SubscribedTopicRegex": rf"team{i}\..*",
                "RebalanceTimeoutMs": 60000, "TopicPartitions": []}
               for i, group in enumerate(side.unique("regex") for _ in range(100))]
    homes = side.coordinators([m["GroupId"] for m in members])

    def beat():
        for m in members:
            response = side.at(homes[m["GroupId"]]).must("ConsumerGroupHeartbeat", **m)
            m |= {"MemberEpoch": response["MemberEpoch"], "SubscribedTopicRegex": None, "RebalanceTimeoutMs": -1}
            m["TopicPartitions"] = (response["Assignment"] or m)["TopicPartitions"]
        return all(m["TopicPartitions"] for m in members)

    c.wait_for("the groups have their topics", beat, 180)
    side.measure("one new topic beside N, 100 regex groups", n, lambda: len([
        (side.create([side.unique("other")]), beat()) for _ in range(3)]), settle_s=0.5)


def topics(side, n):
    known = {t["Name"] for t in side.at().must("Metadata", Topics=None)["Topics"]}
    names, few = [f"team{i % 100}.events.{i}" for i in range(n)], []
    side.create([name for name in names if name not in known])

    def replace_few(count=10, replicas=3):
        few[:] = [side.unique("few") for _ in range(count)]
        side.create(few, 1, replicas)

    side.rest()
    describe_topics(side, n, names)
    side.each("alter one topic beside N", n, "IncrementalAlterConfigs",
              lambda i: new_setting([names[i]], "retention.ms", 10**9 + next(side.serial)))
    side.each("add one partition beside N topics", n, "CreatePartitions", lambda i: {
        "TimeoutMs": 60000, "Topics": [{"Name": few[i], "Count": 2, "Assignments": None}]}, replace_few)
    side.each("create one topic beside N", n, "CreateTopics", lambda _: new_topics([side.unique("single")], 1, 3))
    side.each("delete one topic beside N", n, "DeleteTopics", lambda i: {"TopicNames": [few[i]], "TimeoutMs": 60000},
              replace_few)
    side.measure("create and delete 100 topics beside N", n, lambda: replace_few(100, 1) or bool(
        side.controller().must("DeleteTopics", TopicNames=few, TimeoutMs=60000)), settle_s=1)
    if side.wanted("one new topic beside N, 100 regex groups"):
        match_new_topics(side, n)


SCENES = {records: 40, compaction: 200, transactions: 3, groups: 1000, acls: 1000, users: 200, topics: 500}
