"""Records the restart of ./demo --kafka, and draws it as the README's timeline."""

import itertools
import math
import threading
import time
from typing import Any, Self

from harness import Load
from stock_kafka import metadata

INTERVAL = 0.5  # seconds between samples
WIDTH, HEIGHT, LEFT, RIGHT, ROW = 820, 372, 90, 24, 20
SERVING, WAITING, RESTARTING = "serving", "serving; its stop waits", "down or out of sync"
WRITTEN, STALLED = "writes acknowledged", "no writes"
COLORS = {SERVING: "#a8c9ee", WAITING: "#f2c14e", RESTARTING: "#57606a", WRITTEN: "#8fd19e", STALLED: "#cf222e"}

Samples = list[tuple[float, str]]  # each state holds from the previous sample's time until its own


def node_state(node: Any) -> str:
    try:
        partitions = metadata(node).values()
    except (OSError, EOFError):
        return RESTARTING
    in_sync = all(node.id in p["isr"] for p in partitions if node.id in p["replicas"])
    return SERVING if partitions and in_sync else RESTARTING


class Recording:
    """Samples the nodes and the producer while its block runs, each in a thread: a starting node hangs a query."""

    def __init__(self, nodes: list[Any], load: Load) -> None:
        self.nodes: dict[int, Samples] = {node.id: [] for node in nodes}
        self.writes: Samples = []
        self.started = time.monotonic()
        self.over = threading.Event()
        self.threads = [threading.Thread(target=self.watch_node, args=(node,)) for node in nodes]
        self.threads.append(threading.Thread(target=self.watch_writes, args=(load,)))

    def __enter__(self) -> Self:
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        time.sleep(6 * INTERVAL)  # the picture also shows the recovered cluster
        self.over.set()
        for thread in self.threads:
            thread.join()

    def now(self) -> float:
        return time.monotonic() - self.started

    def watch_node(self, node: Any) -> None:
        state = node_state(node)
        while not self.over.wait(INTERVAL):
            # The old state holds until the node has responded.
            previous, state = state, node_state(node)
            self.nodes[node.id].append((self.now(), previous))

    def watch_writes(self, load: Load) -> None:
        acked = load.acked()
        while not self.over.wait(INTERVAL):
            previous, acked = acked, load.acked()
            self.writes.append((self.now(), WRITTEN if acked > previous else STALLED))


def text(x: float, y: float, words: str, style: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {style}>{words}</text>'


def box(x: float, y: float, width: float, state: str) -> str:
    return f'<rect x="{x:.1f}" y="{y:.0f}" width="{width:.1f}" height="14" fill="{COLORS[state]}"/>'


def row(y: int, label: str, samples: Samples, scale: float) -> list[str]:
    shapes, start = [text(16, y + 12, label)], 0.0
    for state, run in itertools.groupby(samples, key=lambda sample: sample[1]):
        end = max(at for at, _ in run)
        shapes.append(box(LEFT + start * scale, y, (end - start) * scale, state))
        start = end
    return shapes


def panel(y: int, title: str, recording: Recording, waits: dict[int, float], scale: float) -> list[str]:
    shapes = [text(16, y + 10, title, 'font-weight="bold"')]
    for node, samples in recording.nodes.items():
        y += ROW
        marked = [(at, WAITING if state == SERVING and at <= waits.get(node, 0) else state) for at, state in samples]
        shapes += row(y, f"broker {node}", marked, scale)
    return shapes + row(y + ROW + 4, "producer", recording.writes, scale)


def draw(before: Recording, after: Recording, waits: dict[int, float]) -> str:
    """Returns the SVG. `waits` has the seconds for which each node's stop hook ran in the second recording."""
    seconds = max(before.writes[-1][0], after.writes[-1][0])
    scale = (WIDTH - LEFT - RIGHT) / seconds
    shapes = [f'<rect width="{WIDTH}" height="{HEIGHT}" fill="white"/>',
              text(16, 28, "systemctl restart kafka on broker 1, while broker 3 is down", 'font-size="16"')]
    shapes += panel(52, "Without Stepdown", before, {}, scale)
    shapes += panel(180, "With Stepdown", after, waits, scale)
    for tick in range(0, math.ceil(seconds), 10 * math.ceil(seconds / 100)):
        shapes.append(f'<path d="M{LEFT + tick * scale:.0f} 286v6" stroke="black"/>')
        shapes.append(text(LEFT + tick * scale, 308, f"{tick} s", 'text-anchor="middle"'))
    x = 16.0
    for state in COLORS:
        shapes += [box(x, 336, 14, state), text(x + 20, 348, state)]
        x += 44 + 6.8 * len(state)
    head = (f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{HEIGHT}" '
            f'viewBox="0 0 {WIDTH} {HEIGHT}" font-family="sans-serif" font-size="13">')
    return "\n".join([head, *shapes, "</svg>\n"])
