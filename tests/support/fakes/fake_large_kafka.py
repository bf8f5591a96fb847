"""A fake of an Apache Kafka cluster that is too large to run, as far as the sidecar's requests reveal it.

Messages follow the schemas in Kafka 4.4's jar. Replicas are placed like Kafka's default assignment, and the first one
in sync leads. Only the slot's topic stores records. Nothing replicates or elects: a test calls set_lagging().
"""

import asyncio
import collections
import contextlib
import functools
import struct
import threading
import time
import uuid

import kafka_schema
import kafka_wire as wire

VERSIONS = {"Produce": 9, "Fetch": 11, "ListOffsets": 7, "Metadata": 12, "ApiVersions": 3, "CreateTopics": 7,
            "DeleteRecords": 2, "DescribeConfigs": 4, "DescribeLogDirs": 4, "ElectLeaders": 2,
            "AlterPartitionReassignments": 0, "ListPartitionReassignments": 0, "DescribeQuorum": 1}
CONTROLLERS = (1001, 1002, 1003)
SLOT = "__stepdown"
UNKNOWN_TOPIC, NOT_ENOUGH_REPLICAS, TOPIC_EXISTS, LISTENER_NOT_FOUND = 3, 19, 36, 72
TOPIC_SETTING, BROKER_DEFAULT = 1, 5
LOG_APPEND_TIME = 0x08
ANY_REPLICA = -2


def now_ms():
    return time.time_ns() // 1000000


def compact(items):
    return wire.array(items, True)


@functools.cache
def id_list(ids):
    return compact(list(map(wire.i32, ids)))


class FakeLargeKafka:
    def __init__(self, brokers, topics, partitions_per_topic, zookeeper_read_s=None, tls=lambda _broker: None):
        """With @zookeeper_read_s it runs in ZooKeeper mode, where each topic's settings take that long to read."""
        self.zookeeper_read_s = zookeeper_read_s
        self.apis = {kafka_schema.schema(f"{name}Request", "4.4")["apiKey"]: name for name in VERSIONS
                     if name != "DescribeQuorum" or zookeeper_read_s is None}
        self.assignments, self.configs, self.encoded, self.records = {}, {}, {}, []
        self.logs = collections.defaultdict(dict)  # broker -> topic -> its part of a DescribeLogDirs response
        self.lagging, self.hung_disks, self.rejects_writes = set(), set(), False
        self.exited, self.exits_at_download, self.fails_downloads = set(), False, False
        self.log_ends = {}  # by broker, of all its replicas: a function that returns the offset, or -1 for none
        self.requests, self.downloads, self.largest_batch = collections.Counter(), 0, 0
        for topic in range(topics):
            serials = range(topic * partitions_per_topic, (topic + 1) * partitions_per_topic)
            self.add_topic(f"service-{topic:05}.events", [self.place(serial, brokers) for serial in serials])
        self.loop = asyncio.new_event_loop()
        self.servers = {broker: self.loop.run_until_complete(asyncio.start_server(
            functools.partial(self.converse, broker), "127.0.0.1", 0, ssl=tls(broker))) for broker in
            range(1, brokers + 1)}
        self.ports = {broker: server.sockets[0].getsockname()[1] for broker, server in self.servers.items()}
        self.broker_list, self.voters = self.list_brokers(), CONTROLLERS
        self.outdated = {}  # by broker: the Metadata of all topics that it keeps serving
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()

    def close(self):
        async def shut_down():
            for server in self.servers.values():
                server.close()
            tasks = asyncio.all_tasks() - {asyncio.current_task()}
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            self.loop.stop()

        asyncio.run_coroutine_threadsafe(shut_down(), self.loop)
        self.thread.join()
        self.loop.close()

    @staticmethod
    def place(serial, brokers):
        shift, first = divmod(serial, brokers)
        return (first + 1, *((first + 1 + (shift + i) % (brokers - 1)) % brokers + 1 for i in (0, 1)))

    def add_topic(self, name, assignment, configs=None):
        self.assignments[name], self.configs[name] = assignment, configs or {}
        hosted = collections.defaultdict(list)
        for index, replicas in enumerate(assignment):
            for broker in replicas:
                hosted[broker].append(struct.pack(">iqq?", index, 0, 0, False) + wire.TAGS)
        for broker, partitions in hosted.items():
            self.logs[broker][name] = wire.string(name, True) + compact(partitions) + wire.TAGS
        self.encoded[name] = self.encode_topic(name)

    def delete_topic(self, name):
        for topics in (*self.logs.values(), self.assignments, self.encoded):
            topics.pop(name, None)

    def set_lagging(self, *brokers):
        """These brokers respond, but are in no ISR."""
        changed, self.lagging = self.lagging ^ set(brokers), set(brokers)
        self.encoded.update({name: self.encode_topic(name) for broker in changed for name in list(self.logs[broker])})

    def list_brokers(self, without=None):
        return compact([wire.i32(broker) + wire.string("127.0.0.1", True) + wire.i32(port)
                        + wire.string(f"rack-{broker}", True) + wire.TAGS
                        for broker, port in self.ports.items() if broker != without])

    def set_fenced(self, broker):
        """The broker still believes that it leads. With None it returns."""
        async def between_requests():
            self.outdated = {broker: self.on_metadata(broker, {"Topics": None})} if broker else {}
            self.broker_list = self.list_brokers(without=broker)
            self.set_lagging(*self.outdated)

        asyncio.run_coroutine_threadsafe(between_requests(), self.loop).result()

    def hide_leaders(self, name):
        """As if they lacked the client's listener."""
        self.encoded[name] = self.encode_topic(name, LISTENER_NOT_FOUND)

    def encode_topic(self, name, error=0):
        """A topic with a placement has one observer."""
        observed = "confluent.placement.constraints" in self.configs.get(name, ())
        partitions = []
        for index, replicas in enumerate(self.assignments.get(name, ())):
            isr = tuple(b for b in replicas[:len(replicas) - observed] if b not in self.lagging)
            partitions.append(wire.i16(error) + wire.i32(index) + wire.i32(-1 if error else isr[0]) + wire.i32(0)
                              + id_list(replicas) + id_list(isr) + id_list(()) + wire.TAGS)
        return (wire.i16(0 if partitions else UNKNOWN_TOPIC) + wire.string(name, True)
                + uuid.uuid5(uuid.NAMESPACE_OID, name).bytes + wire.i8(0) + compact(partitions) + wire.i32(-1)
                + wire.TAGS)

    async def converse(self, broker, reader, writer):
        with contextlib.closing(writer), contextlib.suppress(OSError, EOFError, asyncio.CancelledError):
            while True:
                [size] = struct.unpack(">i", await reader.readexactly(4))
                writer.write(wire.data(await self.respond(broker, wire.Reader(await reader.readexactly(size)))))

    async def respond(self, broker, frame):
        name, version, header = self.apis[frame.i16()], frame.i16(), wire.i32(frame.i32())
        schema = kafka_schema.schema(f"{name}Request", "4.4")
        frame.string()
        frame.flexible = flexible = kafka_schema.includes(schema["flexibleVersions"], version)
        frame.tags()
        request = frame if name == "ListOffsets" else kafka_schema.decode(schema, "request", frame, version)
        self.requests[name] += 1
        if self.exits_at_download and name == "Metadata" and request["Topics"] is None:
            self.exited, self.exits_at_download = {broker}, False
        if broker in self.exited:
            raise ConnectionResetError
        if name == "DescribeLogDirs" and broker in self.hung_disks:
            await asyncio.Future()
        if name == "DescribeConfigs" and self.zookeeper_read_s:
            await asyncio.sleep(self.zookeeper_read_s * len(request["Resources"]))
        body = getattr(self, f"on_{name.lower()}", lambda *_: {})(broker, request)
        if not isinstance(body, bytes):
            body = kafka_schema.encode(kafka_schema.schema(f"{name}Response", "4.4"), "response", body, version,
                                       flexible)
        return header + wire.tags(flexible and name != "ApiVersions") + body

    def on_apiversions(self, _broker, _request):
        return {"ApiKeys": [{"ApiKey": key, "MaxVersion": VERSIONS[name]} for key, name in self.apis.items()]}

    def on_metadata(self, broker, request):
        if request["Topics"] is None:
            if self.fails_downloads:
                raise ConnectionResetError
            if broker in self.outdated:
                return self.outdated[broker]
            self.downloads += 1
            topics = list(self.encoded.values())
        else:
            topics = [self.encode_topic(topic["Name"]) for topic in request["Topics"]]
        return wire.i32(0) + self.broker_list + wire.string("fake", True) + wire.i32(1) + compact(topics) + wire.TAGS

    def on_describelogdirs(self, broker, _request):
        directory = wire.i16(0) + wire.string("/logs", True) + compact(list(self.logs[broker].values()))
        return wire.i32(0) + wire.i16(0) + compact([directory + wire.i64(-1) * 2 + wire.TAGS]) + wire.TAGS

    def on_describequorum(self, _broker, request):
        state = dict.fromkeys(("LastFetchTimestamp", "LastCaughtUpTimestamp"), now_ms())
        partition = {"LeaderId": CONTROLLERS[0], "CurrentVoters": [state | {"ReplicaId": i} for i in self.voters],
                     "Observers": [state | {"ReplicaId": i} for i in self.ports]}
        return {"Topics": [request["Topics"][0] | {"Partitions": [partition]}]}

    def on_describeconfigs(self, _broker, request):
        results = []
        self.largest_batch = max(self.largest_batch, len(request["Resources"]))
        for resource in request["Resources"]:
            entries = {"min.insync.replicas": ("2", BROKER_DEFAULT)}
            entries |= {key: (text, TOPIC_SETTING) for key, text in
                        self.configs.get(resource["ResourceName"], {}).items()}
            keys = [key for key in resource["ConfigurationKeys"] or entries if key in entries]
            results.append(resource | {"Configs": [
                {"Name": key, "Value": entries[key][0], "ConfigSource": entries[key][1]} for key in keys]})
        return {"Results": results}

    def on_createtopics(self, _broker, request):
        [topic] = request["Topics"]
        exists = topic["Name"] in self.assignments
        if not exists and not request["validateOnly"]:
            self.add_topic(topic["Name"], [(1, 2, 3)], {entry["Name"]: entry["Value"] for entry in topic["Configs"]})
        return {"Topics": [{"Name": topic["Name"], "ErrorCode": TOPIC_EXISTS if exists else 0}]}

    def on_listoffsets(self, broker, frame):
        """Version 7 without the schema, which is too slow for thousands of partitions."""
        replica, _isolation = frame.i32(), frame.i8()
        end = self.log_ends[broker]() if broker in self.log_ends and replica == ANY_REPLICA else 0

        def partition(latest):
            index, _epoch, timestamp = struct.unpack(">iiqx", frame.take(17))
            return struct.pack(">ihqqix", index, 0, -1, latest if timestamp == -1 else 0, -1)

        def topic():
            name = frame.string()
            partitions = frame.array(lambda: partition(len(self.records) if name == SLOT else end))
            frame.tags()
            return wire.string(name, True) + compact(partitions) + wire.TAGS

        return wire.i32(0) + compact(frame.array(topic)) + wire.TAGS

    def on_fetch(self, _broker, request):
        records = b"".join(self.records[request["Topics"][0]["Partitions"][0]["FetchOffset"]:])
        return {"Responses": [{"Topic": SLOT, "Partitions": [{"Records": records}]}]}

    def on_produce(self, _broker, request):
        result = {"ErrorCode": NOT_ENOUGH_REPLICAS}
        if not self.rejects_writes:
            sent = bytes(request["TopicData"][0]["PartitionData"][0]["Records"])
            result = {"BaseOffset": len(self.records), "LogAppendTimeMs": now_ms()}
            checked = wire.i16(LOG_APPEND_TIME) + sent[23:35] + wire.i64(result["LogAppendTimeMs"]) + sent[43:]
            crc = wire.crc32c(checked).to_bytes(4, "big")
            self.records.append(wire.i64(result["BaseOffset"]) + sent[8:17] + crc + checked)
        return {"Responses": [{"Name": SLOT, "PartitionResponses": [result]}]}
