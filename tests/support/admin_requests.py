"""Administrative requests by name, over a connection that stays open."""

import socket
import struct

import cluster as c
from kafka_schema import parse_response, request_frame

VERSIONS = {
    "AddPartitionsToTxn": 3, "AlterClientQuotas": 1, "AlterUserScramCredentials": 0, "ConsumerGroupHeartbeat": 1,
    "CreateAcls": 3, "CreatePartitions": 3, "CreateTopics": 7, "DeleteAcls": 3, "DeleteGroups": 2, "DeleteRecords": 2,
    "DeleteTopics": 5, "DescribeAcls": 3, "DescribeClientQuotas": 1, "DescribeConfigs": 4, "DescribeGroups": 5,
    "DescribeLogDirs": 4, "DescribeProducers": 0, "DescribeTopicPartitions": 0, "DescribeUserScramCredentials": 0,
    "ElectLeaders": 2, "EndTxn": 3, "Fetch": 12, "FindCoordinator": 4, "IncrementalAlterConfigs": 1,
    "InitProducerId": 4, "ListGroups": 4, "ListOffsets": 7, "ListPartitionReassignments": 0, "ListTransactions": 0,
    "Metadata": 12, "OffsetCommit": 8, "OffsetFetch": 8, "Produce": 9,
}
# A leader or coordinator is not ready, or the previous transaction is still ending.
TRANSIENT = {3, 5, 6, 14, 15, 16, 51}
TOPIC, LITERAL, READ, ALLOW, ANY = 2, 3, 3, 3, 1


def error_codes(value):
    if isinstance(value, list):
        return set().union(*map(error_codes, value))
    if not isinstance(value, dict):
        return set()
    return set().union(*({v} if key.endswith("ErrorCode") else error_codes(v) for key, v in value.items())) - {0}


def frame(api, **body):
    return request_frame(api, VERSIONS[api], body)


class Connection:
    def __init__(self, broker):
        host, port = broker.address.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), 300)
        self.input = self.socket.makefile("rb")

    def close(self):
        self.input.close()
        self.socket.close()

    def receive(self):
        length = self.input.read(4)
        if len(length) < 4:
            raise ConnectionError("the broker has closed the connection")
        return self.input.read(struct.unpack(">i", length)[0])

    def exchange(self, request):
        self.socket.sendall(request)
        return self.receive()

    def response(self, api):
        return parse_response(api, VERSIONS[api], self.receive())

    def ask(self, api, **body):
        self.socket.sendall(frame(api, **body))
        return self.response(api)

    def must(self, api, **body):
        """Retries what a client would."""
        def attempt():
            response = self.ask(api, **body)
            if error_codes(response) - TRANSIENT:
                raise c.ClusterError(f"{api} failed with {error_codes(response)}: {str(response)[:300]}")
            return None if error_codes(response) else response

        return c.wait_for(f"{api} succeeds", attempt, 180)


def new_topics(names, partitions=1, replicas=1, **settings):
    configs = [{"Name": key.replace("_", "."), "Value": str(value)} for key, value in settings.items()]
    return {"timeoutMs": 120000, "Topics": [
        {"Name": name, "NumPartitions": partitions, "ReplicationFactor": replicas,
         "Configs": configs} for name in names]}


def topic_settings(names):
    return {"Resources": [{"ResourceType": TOPIC, "ResourceName": name, "ConfigurationKeys": None} for name in names]}


def new_setting(names, key, value):
    return {"Resources": [{"ResourceType": TOPIC, "ResourceName": name, "Configs": [{"Name": key, "Value": str(value)}]}
                          for name in names]}


def read_acl(topic, user):
    return {"ResourceType": TOPIC, "ResourceName": topic, "ResourcePatternType": LITERAL, "Principal": f"User:{user}",
            "Host": "*", "Operation": READ, "PermissionType": ALLOW}


def acls_of(topic):
    """A filter; None matches every topic."""
    return {"ResourceTypeFilter": TOPIC, "ResourceNameFilter": topic, "PatternTypeFilter": LITERAL,
            "PrincipalFilter": None, "HostFilter": None, "Operation": ANY, "PermissionType": ANY}


def credential(user, salt=b"salt"):
    return {"Name": user, "Mechanism": 1, "Iterations": 4096, "Salt": salt, "SaltedPassword": bytes(32)}


def quota(user, rate):
    """A rate of None removes it."""
    return {"Entity": [{"EntityType": "user", "EntityName": user}],
            "Ops": [{"Key": "producer_byte_rate", "Value": rate or 0, "Remove": rate is None}]}
