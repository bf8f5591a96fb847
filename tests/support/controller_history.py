"""Checks the controllers' writes against ZooKeeper's transaction log, which has every write in order."""

import collections
import json

import zk_txnlog


class History:
    """What the transaction log says of the controllers and of the partitions' states."""

    def __init__(self, cluster):
        self.epochs, self.version, self.highest = [], -1, 0  # of /controller_epoch; of what a state was written with
        self.states, self.led = {}, collections.defaultdict(list)  # led: broker -> [(time, how many)]
        self.n_led, self.wrong, self.n_writes = collections.Counter(), [], 0
        for txn in zk_txnlog.read(cluster.dir / "zk" / "log"):
            self.add(txn)

    def add(self, txn):
        checked = {op.version for op in txn.ops if op.type == zk_txnlog.CHECK and op.path == "/controller_epoch"}
        for op in txn.ops:
            if op.path == "/controller_epoch" and op.data:
                self.controller(op)
            elif op.path.startswith("/brokers/topics/") and op.path.endswith("/state"):
                self.state(txn, op, checked)

    def controller(self, op):
        if self.epochs and int(op.data) <= self.epochs[-1]:
            self.wrong.append(("controller epoch not above the one before", op))
        self.epochs.append(int(op.data))
        self.version = op.version

    def state(self, txn, op, checked):
        before = self.states.pop(op.path, None)
        if op.type != zk_txnlog.DELETE:
            s = json.loads(op.data)
            self.n_writes += 1
            if self.version + 1 not in checked:
                self.wrong.append(("written without a check of the controller's epoch as it was", txn))
            if s["controller_epoch"] < self.highest or s["controller_epoch"] != self.epochs[-1]:
                self.wrong.append(("written by a controller that was replaced", self.epochs[-1], txn))
            if not s["isr"] or (s["leader"] >= 0 and s["leader"] not in s["isr"]):
                self.wrong.append(("leader outside the ISR, or nobody in it", txn))
            if before and s["leader_epoch"] < before["leader_epoch"]:
                self.wrong.append(("leader epoch goes back", txn))
            self.highest = max(self.highest, s["controller_epoch"])
            self.states[op.path] = s
        old, new = before and before["leader"], self.states.get(op.path, {}).get("leader")
        if old != new:
            for broker, change in ((old, -1), (new, 1)):
                if broker is not None and broker >= 0:
                    self.n_led[broker] += change
                    self.led[broker].append((txn.time_ms / 1000, self.n_led[broker]))

    def led_throughout(self, broker, begin, end):
        """Did @broker lead something at every moment from @begin to @end?"""
        at_begin = 0
        for when, n in self.led[broker]:
            if when <= begin:
                at_begin = n
            elif when <= end and n == 0:
                return False
        return at_begin > 0
