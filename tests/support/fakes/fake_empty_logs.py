"""A fake broker address whose logs have never had a record. A real broker responds to everything but ListOffsets."""

import contextlib
import socketserver
import struct
import threading

import kafka_wire as k
from harness import connect, read_frame
from kafka_schema import decode, encode, includes, schema


def empty_offsets(frame):
    """The response to a ListOffsets request, or None for any other request."""
    request, response = (schema(f"ListOffsets{kind}", "4.4") for kind in ("Request", "Response"))
    key, version, correlation, client_length = struct.unpack_from(">hhih", frame)
    if key != request["apiKey"]:
        return None
    flexible = includes(request["flexibleVersions"], version)
    body = decode(request, "request", k.Reader(frame[10 + max(client_length, 0) + flexible:], flexible), version)
    topics = [topic | {"Partitions": [p | {"Offset": 0} for p in topic["Partitions"]]} for topic in body["Topics"]]
    return k.i32(correlation) + k.tags(flexible) + encode(response, "response", {"Topics": topics}, version, flexible)


@contextlib.contextmanager
def fake_empty_logs(broker):
    """Yields its port on the host of @broker."""
    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(EOFError, OSError), connect(broker, 120) as real:
                while frame := read_frame(self.request):
                    if not (response := empty_offsets(frame)):
                        real.sendall(k.data(frame))
                        response = read_frame(real)
                    self.request.sendall(k.data(response))

    with socketserver.ThreadingTCPServer((broker.host, 0), Handler) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()
