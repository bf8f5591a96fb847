"""When a JVM has stopped getting faster. Both sides of a comparison then have had the same rounds."""

import cluster as c

LEVEL_ROUNDS, LEVEL_GAIN, MAX_ROUNDS = 2, 1.05, 20


def is_level(costs):
    """Whether neither of the last two rounds is 5% cheaper than the best one before them."""
    if len(costs) > LEVEL_ROUNDS and min(costs[:-LEVEL_ROUNDS]) < LEVEL_GAIN * min(costs[-LEVEL_ROUNDS:]):
        return True
    if len(costs) >= MAX_ROUNDS:
        raise c.ClusterError(f"Kafka still improves after {len(costs)} rounds; is the machine quiet?")
    return False


def warm_up(run_round, kafkas_cost):
    """Repeats @run_round, which runs every side, until Kafka's cost is level. Returns the number of rounds."""
    costs = []
    while not is_level(costs):
        costs.append(kafkas_cost(run_round()))
    return len(costs)
