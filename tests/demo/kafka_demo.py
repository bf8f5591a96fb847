"""Restart three Apache Kafka nodes at once under load, first without the sidecar and then with it.

The nodes run Kafka 4.4 in KRaft mode under systemd, which requires root. A client produces numbered messages with
acks=all and reads them back. The demo fails if the sidecar does not serialize the restarts, if a message is lost,
or if a partition falls below min.insync.replicas.
"""

import argparse
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import cluster as c
from harness import Load
from host_cluster import HOSTS, run
from kafka_hosts import KafkaHosts
from stock_kafka import IsrWatch, in_parallel
from timeline import Recording, draw

STARTED = time.monotonic()
MIN_ISR = 2


def note(text):
    print(f"[{time.monotonic() - STARTED:6.1f} s] {text}", flush=True)


def restart_all(cluster, topic, rate):
    """Returns the load's totals, the smallest ISR that a broker reported, and a recording of the restarts."""
    def restart(i):
        cluster.restart(i)
        record = cluster.result(i)
        note(f"broker {i}: restarted" + (f" ({record['verdict']} after {record['seconds']:.1f} s)" if record else ""))

    cluster.create_topic(topic, 12)
    with Load(cluster, topic, rate=rate, delivery_timeout="10min") as load, IsrWatch(cluster.nodes) as watch:
        load.wait_acked(3 * rate)
        load.reset_gaps()
        with Recording(cluster.nodes, load) as recording:
            in_parallel(restart, cluster.ids)
            cluster.wait_in_sync()
            # An outage can end an idempotent producer with a fatal error, which its totals report.
            goal = load.acked() + rate
            c.wait_for("writes resume", lambda: load.acked() >= goal or load.process.poll() is not None, 120)
        return load.finish() | {"min_isr": watch.smallest, "recording": recording}


def demonstrate(cluster, rate, timeline):
    note("starting three Apache Kafka 4.4 nodes in systemd containers")
    cluster.up()
    note("without the sidecar: systemctl restart kafka on all hosts at once")
    before = restart_all(cluster, "unprotected", rate)
    note("stepdown protect on each host; Kafka keeps running")
    for i in cluster.ids:
        note(f"broker {i}: {cluster.add_sidecar(i).splitlines()[-1]}")
    note("with the sidecar: the same restarts")
    after = restart_all(cluster, "protected", rate)
    history = cluster.query("drains")["drains"]
    serial = all(a["started_ms"] >= b["ended_ms"] for a, b in zip(history, history[1:], strict=False))
    cleared = sum(cluster.result(i)["verdict"] == "cleared" for i in cluster.ids)

    print("\n                     longest write stall  acknowledged  lost")
    for name, totals in (("without the sidecar", before), ("with the sidecar", after)):
        print(f"{name:<21}{totals['max_gap_ms'] / 1000:>17.1f} s{totals['acked']:>14}{totals['lost']:>6}")
    if before["failed"]:
        print(f"Without the sidecar, the producer also failed to deliver {before['failed']} messages.")
    print(f"\ndemo: acked={after['acked']} lost={after['lost']} cleared={cleared} min_isr={after['min_isr']} "
          f"max_gap_ms={after['max_gap_ms']:.0f} unprotected_max_gap_ms={before['max_gap_ms']:.0f}")
    if timeline:
        waits = {i: cluster.result(i)["seconds"] for i in cluster.ids}
        timeline.write_text(draw(before["recording"], after["recording"], waits), encoding="utf-8")
    intact = not after["lost"] and not after["failed"] and not after["out_of_order"]
    return 0 if intact and serial and cleared == len(cluster.ids) and after["min_isr"] >= MIN_ISR else 1


def main():
    p = argparse.ArgumentParser(prog="./demo --kafka", description=__doc__,
                                formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--kafka", action="store_true", help=argparse.SUPPRESS)
    p.add_argument("--rate", type=int, default=500, help="messages per second (default %(default)s)")
    p.add_argument("--timeline", type=Path, metavar="FILE", help="draw both runs in this SVG file")
    p.add_argument("--build", help=argparse.SUPPRESS)
    options = p.parse_args()
    if why := run(HOSTS, "check", check=False).stdout.strip():
        sys.exit(f"demo: cannot boot systemd containers: {why}")
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda n, _: sys.exit(128 + n))
    directory = Path(tempfile.mkdtemp(prefix="stepdown-demo-"))
    cluster = KafkaHosts(directory, c.find_build(options.build))
    try:
        return demonstrate(cluster, options.rate, options.timeline)
    except (c.ClusterError, subprocess.SubprocessError) as e:
        print(f"demo: failed: {e}")
        return 1
    finally:
        cluster.down()
        shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    sys.exit(main())
