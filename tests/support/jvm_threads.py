"""Suspends single threads of a test's own JVM, through the Java Debug Wire Protocol on loopback."""

import contextlib
import re
import socket
import struct

AGENT = "-agentlib:jdwp=transport=dt_socket,server=y,suspend=n,address=127.0.0.1:0"
HANDSHAKE, IS_REPLY = b"JDWP-Handshake", 0x80
ALL_THREADS, THREAD_NAME, SUSPEND = (1, 4), (11, 1), (11, 2)


@contextlib.contextmanager
def suspended(log, name):
    """@log: the output of a JVM that runs with AGENT. The threads resume when the connection closes."""
    port = int(re.findall(r"dt_socket at address: (\d+)", log)[-1])
    with socket.create_connection(("127.0.0.1", port), 60) as s, s.makefile("rb") as replies:

        def ask(command, data=b""):
            s.sendall(struct.pack(">iiBBB", 11 + len(data), 1, 0, *command) + data)
            while True:
                length, _, flags, _ = struct.unpack(">iiBH", replies.read(11))
                body = replies.read(length - 11)
                if flags & IS_REPLY:
                    return body

        s.sendall(HANDSHAKE)
        replies.read(len(HANDSHAKE))
        threads = [t for (t,) in struct.iter_unpack("8s", ask(ALL_THREADS)[4:]) if name.encode() in ask(THREAD_NAME, t)]
        assert threads, f"no thread is named {name}"
        for thread in threads:
            ask(SUSPEND, thread)
        yield
