#!/usr/bin/env python3
"""The names of a test cluster's pods: a DNS server that asks the API server. It is no CoreDNS.

    name_server.py ADDRESS API TOKEN CA SECONDS

It knows A records of pods behind headless Services (POD.SERVICE.NAMESPACE.svc…, SERVICE…), and "zookeeper", which is
ADDRESS itself. A Service's own name omits unready and terminating pods, unless it publishes them.
Any other name does not exist. Addresses are cached for SECONDS, as in most clusters.
"""

import functools
import json
import re
import socket
import ssl
import struct
import sys
import time
import urllib.request


@functools.lru_cache(maxsize=8)
def objects(api, token, context, path, _second):
    """Once per second: with a request for every query, the retries of starting brokers build an endless backlog."""
    request = urllib.request.Request(f"{api}/api/v1/namespaces/{path}", headers={"Authorization": f"Bearer {token}"})
    with urllib.request.urlopen(request, timeout=3, context=context) as r:
        return json.load(r)["items"]


def is_ready_endpoint(pod, service):
    is_ready = any(x["type"] == "Ready" and x["status"] == "True" for x in pod["status"].get("conditions", []))
    is_selected = service.get("selector", {}).items() <= pod["metadata"].get("labels", {}).items()
    return is_selected and is_ready and "deletionTimestamp" not in pod["metadata"]


def addresses(name, own, items):
    if name.lower().split(".")[0] == "zookeeper":
        return [own]
    match = re.fullmatch(r"(?:([^.]+)\.)?([^.]+)\.([^.]+)\.svc(?:\.cluster\.local)?", name.lower())
    if not match:
        return None
    pod, service, namespace = match.groups()
    spec = next((s["spec"] for s in items(f"{namespace}/services") if s["metadata"]["name"] == service), None)
    if not spec:
        return None
    pods = [p for p in items(f"{namespace}/pods") if p["status"].get("podIP")]
    if pod is None and spec.get("clusterIP") == "None" and not spec.get("publishNotReadyAddresses"):
        return [p["status"]["podIP"] for p in pods if is_ready_endpoint(p, spec)] or None
    return [
        p["status"]["podIP"] for p in pods if p["spec"].get("subdomain") == service and pod in (None, p["metadata"]["name"])
    ] or None


def cached(find, seconds):
    entries = {}

    def lookup(name):
        name = name.removesuffix(".cluster.local")
        expiry, found = entries.get(name, (0, None))
        if not found or time.monotonic() >= expiry:
            found = find(name)
            entries[name] = time.monotonic() + seconds, found
        return found

    return lookup


def answer(query, lookup):
    at, labels = 12, []
    while query[at]:
        labels.append(query[at + 1 : at + 1 + query[at]].decode())
        at += 1 + query[at]
    question = query[12 : at + 5]
    found = lookup(".".join(labels))
    wanted = found if found and struct.unpack(">H", query[at + 1 : at + 3])[0] == 1 else []
    code = 0 if found is not None else 3
    head = query[:2] + struct.pack(">HHHHH", 0x8580 | code, 1, len(wanted), 0, 0)
    return head + question + b"".join(b"\xc0\x0c" + struct.pack(">HHIH", 1, 1, 1, 4) + socket.inet_aton(a) for a in wanted)


def main():
    own, api, token, ca, seconds = sys.argv[1:]
    context = ssl.create_default_context(cafile=ca)
    lookup = cached(lambda name: addresses(
        name, own, lambda path: objects(api, token, context, path, int(time.monotonic()))), int(seconds))
    s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    s.bind((own, 53))
    while True:
        query, peer = s.recvfrom(4096)
        try:
            s.sendto(answer(query, lookup), peer)
        except (OSError, IndexError, struct.error, ValueError) as e:
            print(f"name_server: {e}", flush=True)  # who asked asks again


main()
