"""Requests and responses as dictionaries, encoded by the message schemas in Apache Kafka's client jar."""

import functools
import json
import re
import struct
import zipfile
from pathlib import Path

import kafka_wire as k
from harness import connect, read_frame
from stock_kafka import jars

NUMBERS = {"bool": ">?", "int8": ">b", "int16": ">h", "int32": ">i", "int64": ">q", "float64": ">d", "uuid": "16s",
           "uint16": ">H"}


def expand(field, common):
    """Gives the fields whose type is one of the @common structs that struct's fields."""
    field = common.get(field["type"].removeprefix("[]"), {}) | field
    return field | {"fields": [expand(f, common) for f in field["fields"]]} if "fields" in field else field


@functools.cache
def schema(name, release):
    with zipfile.ZipFile(next(Path(jars(release)).glob("kafka-clients-*.jar"))) as jar:
        message = json.loads(re.sub(r"(?m)^\s*//.*", "", jar.read(f"common/message/{name}.json").decode()))
    return expand(message, {s["name"]: s for s in message.get("commonStructs", [])})


@functools.cache
def includes(versions, version):
    first, last = re.fullmatch(r"(\d+|none)(?:\+|-(\d+))?", versions).groups()
    return first != "none" and int(first) <= version <= (version if "+" in versions else int(last or first))


def carried(fields, version):
    return [f for f in fields if includes(f["versions"], version) and "tag" not in f]


def default(field):
    kind, text = field["type"], str(field.get("default", ""))
    if text == "null":
        return None
    if kind.startswith("int"):
        return int(text or "0", 0)
    return {"bool": text.lower() == "true", "string": text, "uuid": bytes(16), "records": None}.get(kind, [])


def encode(field, kind, value, version, flexible):
    if kind.startswith("[]"):
        return k.array(value and [encode(field, kind[2:], item, version, flexible) for item in value], flexible)
    if kind in NUMBERS:
        return struct.pack(NUMBERS[kind], value)
    if "fields" not in field:
        return (k.string if kind == "string" else k.data)(value, flexible)
    nullable = "nullableVersions" in field and field["type"] == kind
    if value is None:
        return k.i8(-1)
    return k.i8(1) * nullable + b"".join(encode(f, f["type"], value.get(f["name"], default(f)), version, flexible)
                                         for f in carried(field["fields"], version)) + k.tags(flexible)


def decode(field, kind, reader, version):
    if kind.startswith("[]"):
        return reader.array(lambda: decode(field, kind[2:], reader, version))
    if kind in NUMBERS:
        return struct.unpack(NUMBERS[kind], reader.take(struct.calcsize(NUMBERS[kind])))[0]
    if "fields" not in field:
        return reader.string() if kind == "string" else reader.bytes()
    if "nullableVersions" in field and field["type"] == kind and reader.i8() < 0:
        return None
    value = {f["name"]: decode(f, f["type"], reader, version) for f in carried(field["fields"], version)}
    reader.tags()
    return value


def request_frame(api, version, body, release="4.4"):
    request = schema(api + "Request", release)
    flexible = includes(request["flexibleVersions"], version)
    head = k.i16(request["apiKey"]) + k.i16(version) + k.i32(0) + k.string("test") + k.tags(flexible)
    return k.data(head + encode(request, "request", body, version, flexible))


def parse_response(api, version, frame, release="4.4"):
    flexible = includes(schema(api + "Request", release)["flexibleVersions"], version)
    reader = k.Reader(frame[4 + (flexible and api != "ApiVersions"):], flexible)
    return decode(schema(api + "Response", release), "response", reader, version)


def call(broker, api, version, body, release="4.4"):
    """The response without its tagged fields, or "closed". The schemas are those of Kafka @release."""
    with connect(broker, 90) as s:
        try:
            s.sendall(request_frame(api, version, body, release))
            return parse_response(api, version, read_frame(s), release)
        except (EOFError, ConnectionError):
            return "closed"
