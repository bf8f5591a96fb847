"""A cluster whose brokers each have a network namespace, so that any two hosts can be partitioned.

The calling process must have been started with ISOLATE. Its own namespace holds the bridge, the clients and
ZooKeeper. The namespaces have no names and no route out, and they disappear with their processes.
"""

import contextlib
import functools
import os
import subprocess

import cluster as c

ISOLATE = ["unshare", "--net", "--mount", *([] if os.geteuid() == 0 else ["--map-root-user"])]
SUBNET = "192.0.2"  # reserved for documentation (RFC 5737)
CLIENTS, ZOOKEEPER = f"{SUBNET}.100", f"{SUBNET}.101"
UNUSED_MAC = "02:00:00:00:00:ff"


def unavailable():
    """Why this machine cannot create the network, or None."""
    r = subprocess.run([*ISOLATE, "ip", "link", "add", "name", "switch", "type", "bridge"],
                       capture_output=True, text=True, check=False)
    return f"cannot create network namespaces (run as root): {r.stderr.strip()}" if r.returncode else None


def ip(*commands, launcher=()):
    subprocess.run([*launcher, "ip", "-batch", "-"], input="\n".join(commands) + "\n", text=True, check=True)


@functools.cache
def create_switch():
    ip("link set lo up", "link add name switch address 02:00:00:00:00:01 type bridge",
       f"address add {CLIENTS}/24 dev switch", f"address add {ZOOKEEPER}/24 dev switch", "link set switch up")


class NamespacedBroker(c.Broker):
    def __init__(self, cluster, number):
        super().__init__(cluster, number)
        place = cluster.host_offset + number
        self.host, self.port_name = f"{SUBNET}.{place}", f"port{place}"
        mac = f"02:00:00:00:01:{place:02x}"  # the same for the address's next user, so that ARP caches stay valid
        # The holder keeps the namespace across broker restarts, and exits when this process closes its input.
        self.holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec cat"],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.holder.stdout.readline()
        self.launcher = ("nsenter", f"--net=/proc/{self.holder.pid}/ns/net")
        ip(f"link add name {self.port_name} type veth peer name eth0 address {mac} netns {self.holder.pid}",
           f"link set {self.port_name} master switch up")
        ip("link set lo up", f"address add {self.host}/24 dev eth0", "link set eth0 up", launcher=self.launcher)

    def unplug(self):
        ip(f"link delete {self.port_name}")
        self.holder.communicate()


class NamespacedCluster(c.Cluster):
    broker_class = NamespacedBroker
    zookeeper_host = ZOOKEEPER
    host_offset = 0  # added to the broker IDs, so that several clusters can share the bridge

    def __init__(self, directory, build=None):
        super().__init__(directory, build)
        create_switch()

    def prepare_for_next(self):
        """After down(): returns whether another cluster can follow in this process."""
        return False


@contextlib.contextmanager
def dropping(routes):
    """For each (broker, address), silently drop the packets that the broker sends to the address."""
    for broker, address in routes:
        ip(f"neighbour replace {address} lladdr {UNUSED_MAC} nud permanent dev eth0", launcher=broker.launcher)
    try:
        yield
    finally:
        for broker, address in routes:
            ip(f"neighbour delete {address} dev eth0", launcher=broker.launcher)


@contextlib.contextmanager
def unreachable(broker):
    """The broker's host neither sends nor receives."""
    ip(f"link set {broker.port_name} nomaster")
    try:
        yield
    finally:
        ip(f"link set {broker.port_name} master switch")


@contextlib.contextmanager
def blocking(links):
    """For each (broker, other), a firewall drops the connections that the broker opens to the other."""

    def nft(broker, script):
        subprocess.run([*broker.launcher, "nft", "-f", "-"], input=script, text=True, check=True)

    for broker, other in links:
        nft(broker, "table ip faults { chain out { type filter hook output priority 0; "
                    f"ip daddr {other.host} tcp dport {other.settings['kafka']} drop; }}; }}\n")
    try:
        yield
    finally:
        for broker in {broker for broker, _ in links}:
            nft(broker, "delete table ip faults\n")


@contextlib.contextmanager
def slowing(brokers, bytes_per_second, followers=None, other_rates=None):
    """Limits the responses of each broker to each other one, or to each of @followers.

    @other_rates maps followers to limits of their own. Packets below 512 bytes, such as probes, do not queue.
    """

    def tc(broker, *commands):
        subprocess.run([*broker.launcher, "tc", "-batch", "-"], input="\n".join(commands) + "\n", text=True, check=True)

    for broker in brokers:
        if bytes_per_second < 10**7:
            ip("link set eth0 gso_max_segs 1", launcher=broker.launcher)  # or 64 KiB would pass as one packet
        commands = ["qdisc add dev eth0 root handle 1: htb",
                    "filter add dev eth0 parent 1: protocol ip prio 1 u32 match u16 0 0xfe00 at 2 classid 1:"]
        for i, peer in enumerate(followers or brokers, 1):
            rate = (other_rates or {}).get(peer, bytes_per_second)
            commands += [f"class add dev eth0 parent 1: classid 1:{i} htb rate {rate}bps quantum 1514",
                         f"filter add dev eth0 parent 1: protocol ip prio 2 u32 match ip dst {peer.host} "
                         f"match ip sport {broker.settings['kafka']} 0xffff classid 1:{i}"]
        tc(broker, *commands)
    try:
        yield
    finally:
        for broker in brokers:
            tc(broker, "qdisc delete dev eth0 root")


@contextlib.contextmanager
def delaying(far, brokers, round_trip_ms):
    """Delays all packets between the broker @far and the other brokers. slowing() does not limit those links."""
    offset = int(far.host.rpartition(".")[2]) - far.id
    priority = [] if subprocess.call(["chrt", "1", "true"], stderr=subprocess.DEVNULL) else ["chrt", "1"]
    command = [*priority, c.find_build() / "tests/bench/delay_relay", len(brokers), round_trip_ms * 500, offset]
    with subprocess.Popen([*far.launcher, *map(str, command)], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as relay:
        if not relay.stdout.readline():
            raise c.ClusterError("cannot delay packets: delay_relay needs /dev/net/tun")
        for broker in brokers:
            device, peers = f"host{broker.id}", [b for b in brokers if b is not broker and far in (b, broker)]
            ip(f"link set {device} netns {broker.holder.pid}", launcher=far.launcher)
            ip(f"link set {device} mtu 9000 txqueuelen 5000 up",
               *(f"route add {peer.host}/32 dev {device} src {broker.host}" for peer in peers),
               launcher=broker.launcher)
        yield  # the devices and their routes disappear with the relay
