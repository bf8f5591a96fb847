"""A stand-in for Kafka's JVM: `java -mstand_in_jvm kafka.Kafka FILE`, where `java` is a link to Python.

It logs and exits as Kafka does. It relays its listener to fake_cluster.py and sends heartbeats there, so the node is
silent while this process is paused, and its port is closed once it is dead.
"""

import contextlib
import os
import select
import signal
import socket
import sys
import threading
import time

SIGNALS = {signal.SIGTERM, signal.SIGINT, signal.SIGHUP}


def spawn(work, *args):
    threading.Thread(target=work, args=args, daemon=True).start()


def relay(client, address):
    with contextlib.suppress(OSError), client, socket.create_connection(address) as server:
        while True:
            source = select.select([client, server], [], [])[0][0]
            if not (data := source.recv(65536)):
                return
            (server if source is client else client).sendall(data)


def accept(listener, address):
    while True:
        spawn(relay, listener.accept()[0], address)


def log(line):
    os.write(1, f"{line}\n".encode())


def main(path):
    signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
    with open(path) as file:
        settings = dict(line.strip().split("=", 1) for line in file)
    host, requests, heartbeats = settings["fake.cluster"].split(",")
    spawn(accept, socket.create_server(("", 9094)), (host, requests))
    session = socket.create_connection((host, heartbeats))
    log("Kafka Server started")
    received = None
    while not received:
        session.send(b".")
        time.sleep(0.25)
        received = signal.sigtimedwait(SIGNALS, 0)
    sender = "systemd" if received.si_pid == 1 else "a command"
    log(f"Terminating process due to signal {signal.Signals(received.si_signo).name} from {sender}")
    session.send(b"q")
    time.sleep(0.5)  # so that a premature SIGKILL shows
    log("shut down completed")
    while os.path.exists("/var/lib/kafka/hang"):
        time.sleep(0.5)
    os._exit(128 + received.si_signo)


if __name__ == "__main__":
    main(sys.argv[-1])
