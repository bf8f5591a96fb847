"""Lets the test classes of one process use the same ZooKeeper server, one after another.

A class has the server to itself and finds it empty, so it may do anything to it. The next class gets a new server
unless this one can be proven clean: it was not disturbed, no client is connected, and every znode can be deleted.
"""

import atexit
import os
import re
import shutil
import socket
import subprocess
import tempfile
from pathlib import Path

import zk_txnlog
from zk_client import OPEN, ZooKeeperClient, ZooKeeperError

SCRIPT = Path(__file__).resolve().with_name("zookeeper")
MAX_ZNODES = 3000  # deleting more takes longer than starting a server
idle = {}  # by network namespace


class Server:
    def __init__(self):
        self.dir, self.network = Path(tempfile.mkdtemp(prefix="stepdown-zk-")), network()
        atexit.register(self.remove)
        self.address = self.script("start", "--no-sync")

    def script(self, *arguments):
        return subprocess.check_output([SCRIPT, *arguments, "--dir", self.dir], stdin=subprocess.DEVNULL,
                                       text=True).strip()

    def remove(self):
        if self.dir.exists():
            self.script("stop")
            shutil.rmtree(self.dir)

    def status(self, field):
        host, port = self.address.rsplit(":", 1)
        with socket.create_connection((host, int(port)), 10) as s, s.makefile() as response:
            s.sendall(b"srvr")
            if match := re.search(rf"^{field}: (\w+)$", response.read(), re.M):
                return int(match[1], 0)
        raise ConnectionError("ZooKeeper is not serving")

    def clean(self):
        """Returns whether the server is now as good as new."""
        try:
            # The request for the status is one connection. Any other could write into the next cluster.
            if self.status("Connections") > 1 or self.status("Node count") > MAX_ZNODES:
                return False
            with ZooKeeperClient(self.address) as zk:
                zk.set_acl("/", OPEN)
                zk.set("/", b"")
                for name in set(zk.children("/")) - {"zookeeper"}:
                    delete_tree(zk, f"/{name}")
            zk_txnlog.begin_after(self.dir / "log", self.status("Zxid"))
            return True
        except (OSError, ZooKeeperError):
            return False


def delete_tree(zk, path):
    for name in zk.children(path):
        delete_tree(zk, f"{path}/{name}")
    zk.delete(path)


def network():
    return os.readlink("/proc/thread-self/ns/net")


def acquire():
    server = idle.pop(network(), None)
    if server and server.clean():
        return server
    if server:
        server.remove()
    return Server()


def release(server):
    """For a server that the test has neither stopped nor signalled."""
    if other := idle.get(server.network):
        other.remove()
    idle[server.network] = server
