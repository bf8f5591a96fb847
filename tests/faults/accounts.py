"""Translates the other accounts of a stop into the form of a stop record, which the judge reads."""

import re


def from_history(stop, drains):
    """What the entries of /v1/drains claim about the stop, or None. A drain has one entry per broker epoch."""
    own = [d for d in drains if d["broker"] == stop.broker]
    if stop.has_hook:
        own = [d for d in own if d["drain_id"] == stop.record.get("drain_id")]
    else:
        own = [d for d in own if d["epoch"] == stop.record.get("epoch")]
    if gaps := [d["gap"] for d in own if d.get("gap") not in (None, "", "single_replica")]:
        return {"unprotected": gaps[0]}
    return {"unprotected": None} if any(d["verdict"] in ("drained", "cleared") for d in own) else None


def from_roll(output):
    """What a roll has printed about its stops, by broker."""
    single = re.findall(r"broker (\d+): its stop is unprotected: partitions with a single replica", output)
    admits_single = {(broker, f"{verdict}, unprotected") for broker in single for verdict in ("drained", "cleared")}
    return {int(broker): {"unprotected": None if text in ("drained", "cleared") or (broker, text) in admits_single
                          else text}
            for broker, text in re.findall(r"broker (\d+)\b.*its stop: ([\w, -]*\w)", output)}
