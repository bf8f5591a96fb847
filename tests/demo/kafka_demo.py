"""Restart an Apache Kafka broker while another one is down, first without the sidecar and then with it.

Three nodes run Kafka 4.4 in KRaft mode under systemd, which requires root. A client produces numbered messages with
acks=all and reads them back. The demo fails if the sidecar does not hold the restart until the other broker is back,
if a message is lost, or if a partition falls below min.insync.replicas.
"""

import argparse
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import cluster as c
from harness import Load
from host_cluster import HOSTS, run
from kafka_hosts import KafkaHosts
from stock_kafka import IsrWatch
from timeline import Recording, draw

STARTED = time.monotonic()
MIN_ISR = 2
RESTARTED, ABSENT = 1, 3
ABSENCE_S = 30  # from the restart command until the absent broker is started, in both runs


def note(text):
    print(f"[{time.monotonic() - STARTED:6.1f} s] {text}", flush=True)


def restart(cluster):
    cluster.restart(RESTARTED)
    record = cluster.result(RESTARTED)
    verdict = f" ({record['verdict']} after {record['seconds']:.1f} s)" if record else ""
    note(f"broker {RESTARTED}: restarted{verdict}")


def restart_during_absence(cluster, topic, rate):
    """Returns the load's totals, the smallest ISR that a broker reported, and a recording of the restart."""
    cluster.create_topic(topic, 12)
    with Load(cluster, topic, rate=rate, delivery_timeout="10min") as load, IsrWatch(cluster.nodes) as watch:
        load.wait_acked(rate)
        cluster.exec(ABSENT, "systemctl", "stop", "kafka")
        note(f"broker {ABSENT}: down; systemctl restart kafka on broker {RESTARTED}")
        load.wait_acked(3 * rate)
        load.reset_gaps()
        with Recording(cluster.nodes, load) as recording, ThreadPoolExecutor() as pool:
            restarting = pool.submit(restart, cluster)
            time.sleep(ABSENCE_S)
            if not restarting.done():
                status = cluster.exec(RESTARTED, "systemctl", "show", "--value", "--property=StatusText", "kafka")
                note(f"broker {RESTARTED}: {status.stdout.strip() or 'still stopping'}")
            note(f"broker {ABSENT}: starting")
            cluster.exec(ABSENT, "systemctl", "start", "kafka")
            restarting.result()
            cluster.wait_in_sync()
            # An outage can end an idempotent producer with a fatal error, which its totals report.
            goal = load.acked() + rate
            c.wait_for("writes resume", lambda: load.acked() >= goal or load.process.poll() is not None, 120)
        return load.finish() | {"min_isr": watch.smallest, "recording": recording}


def demonstrate(cluster, rate, timeline):
    note("starting three Apache Kafka 4.4 nodes in systemd containers")
    cluster.up()
    note("without the sidecar")
    before = restart_during_absence(cluster, "unprotected", rate)
    note("stepdown protect on each host; Kafka keeps running")
    for i in cluster.ids:
        note(f"broker {i}: {cluster.add_sidecar(i).splitlines()[-1]}")
    note("with the sidecar")
    after = restart_during_absence(cluster, "protected", rate)
    waited = cluster.result(RESTARTED)["seconds"]
    cleared = sum(cluster.result(i)["verdict"] == "cleared" for i in (RESTARTED, ABSENT))

    print("\n                     longest write stall  acknowledged  lost")
    for name, totals in (("without the sidecar", before), ("with the sidecar", after)):
        print(f"{name:<21}{totals['max_gap_ms'] / 1000:>17.1f} s{totals['acked']:>14}{totals['lost']:>6}")
    if before["failed"]:
        print(f"Without the sidecar, the producer also failed to deliver {before['failed']} messages.")
    print(f"\ndemo: acked={after['acked']} lost={after['lost']} cleared={cleared} min_isr={after['min_isr']} "
          f"max_gap_ms={after['max_gap_ms']:.0f} unprotected_max_gap_ms={before['max_gap_ms']:.0f}")
    if timeline:
        timeline.write_text(draw(before["recording"], after["recording"], {RESTARTED: waited}), encoding="utf-8")
    intact = not after["lost"] and not after["failed"] and not after["out_of_order"]
    return 0 if intact and cleared == 2 and after["min_isr"] >= MIN_ISR else 1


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
