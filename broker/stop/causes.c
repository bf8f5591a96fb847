#include "stop/causes.h"

#include <string.h>

enum subject { SAFETY, SLOT };

static const struct {
        const char *name;
        enum stop_gap gap;
        enum subject subject;
        const char *text; /* NULL: that of its gap */
} causes[N_STOP_CAUSES] = {
        [CAUSE_CLUSTER_SHUTDOWN] = {"cluster_shutdown", GAP_NONE, SAFETY,
                                    "the whole cluster is shutting down"},
        [CAUSE_OFFLINE] = {"offline", GAP_NONE, SAFETY, "the node is offline already"},
        [CAUSE_ISOLATED] =
                {"isolated", GAP_UNCHECKED, SAFETY,
                 "the broker reaches neither a controller nor another broker, so waiting protects no client"},
        [CAUSE_NOT_SERVING] = {"not_serving", GAP_UNSAFE, SAFETY,
                               "the broker no longer replicates the partitions that it leads, so they reject "
                               "writes until it stops"},
        [CAUSE_CYCLE] =
                {"cycle", GAP_UNSAFE, SAFETY,
                 "the brokers that this stop waits for need a restart too, and would wait for this broker"},
        [CAUSE_SLOTLESS_TURN] = {"slotless_turn", GAP_NO_SLOT, SAFETY,
                                 "the stop lacks only the drain slot, so it takes its turn by the clock"},
        [CAUSE_LAST_REPLICA] = {"last_replica", GAP_UNSAFE, SAFETY,
                                "only this broker is known to have all records of some partitions, so it may "
                                "only be restarted on the same disk, and only if Kafka can elect neither an "
                                "unclean nor an eligible replica meanwhile"},
        [CAUSE_SHUTDOWN_SPREADS] =
                {"shutdown_spreads", GAP_NONE, SLOT,
                 "the other nodes are learning of the cluster shutdown, or copying the last records"},
        [CAUSE_VOTER_BEHIND] = {"voter_behind", GAP_UNCHECKED, SAFETY,
                                "the node is behind the active controller, but may still be running"},
        [CAUSE_UNLISTED] = {"unlisted", GAP_UNCHECKED, SAFETY,
                            "the broker is in sync, but lacks the listener that Stepdown uses: run stepdown "
                            "protect, or correct bootstrap.servers"},
        [CAUSE_SLOT_HELD] = {"slot_held", GAP_NO_SLOT, SLOT, "another node holds the drain slot"},
        [CAUSE_CONTROLLER_STOPPED] = {"controller_stopped", GAP_CONTROLLER_STOPPED, SAFETY, NULL},
        [CAUSE_ZOOKEEPER_STOPPED] = {"zookeeper_stopped", GAP_CONTROLLER_STOPPED, SAFETY,
                                     "ZooKeeper has lost its quorum with the server on this host"},
        [CAUSE_NO_CONTROLLER] = {"no_controller", GAP_UNCHECKED, SAFETY,
                                 "the cluster has no active controller"},
        [CAUSE_SETTINGS_UNKNOWN] = {"settings_unknown", GAP_UNCHECKED, SAFETY,
                                    "min.insync.replicas is unknown"},
        [CAUSE_QUORUM] = {"quorum", GAP_UNSAFE, SAFETY, "the controller quorum would lose its majority"},
        [CAUSE_BROKER_SILENT] = {"broker_silent", GAP_UNCHECKED, SAFETY, "the broker is not responding"},
        [CAUSE_REPLICAS] = {"replicas", GAP_UNSAFE, SAFETY,
                            "stopping the broker takes partitions offline or below min.insync.replicas"},
        [CAUSE_UNREPLICATED] = {"unreplicated", GAP_RECORDS_AT_RISK, SAFETY,
                                "in-sync followers lack records that a leader election would drop"},
        [CAUSE_SPARE_BEHIND] = {"spare_behind", GAP_UNSAFE, SAFETY,
                                "a replica that must remain is in the ISR, but is not caught up"},
        [CAUSE_CLUSTER_HEALTH] = {"cluster_health", GAP_UNSAFE, SAFETY, "the cluster is not healthy"},
        [CAUSE_ZOOKEEPER_QUORUM] = {"zookeeper_quorum", GAP_UNSAFE, SAFETY,
                                    "ZooKeeper would lose its majority with this host"},
        [CAUSE_SLOTLESS_PEER] = {"slotless_peer", GAP_NO_SLOT, SLOT,
                                 "another node has stopped without the drain slot, and is not back in sync"},
        [CAUSE_SLOT_UNAVAILABLE] = {"slot_unavailable", GAP_NO_SLOT, SLOT, "the drain slot is unavailable"},
        [CAUSE_LEADERS_RETURNING] = {"leaders_returning", GAP_NO_SLOT, SLOT,
                                     "leaders are returning to the holder of the drain slot"},
        [CAUSE_QUEUED] = {"queued", GAP_NO_SLOT, SLOT,
                          "the drain slot is reserved for a stop that has waited longer"},
        [CAUSE_HOST_UNKNOWN] = {"host_unknown", GAP_UNCHECKED, SAFETY,
                                "what else stops with this host is unknown"},
        [CAUSE_QUORUM_UNKNOWN] = {"quorum_unknown", GAP_QUORUM_UNKNOWN, SAFETY, NULL},
        [CAUSE_TOO_FEW_REPLICAS] = {"too_few_replicas", GAP_TOO_FEW_REPLICAS, SAFETY, NULL},
        [CAUSE_SLOT_UNUSABLE] = {"slot_unusable", GAP_NO_SLOT, SLOT, "the drain slot is unusable"},
        [CAUSE_TOO_FEW_VOTERS] = {"too_few_voters", GAP_TOO_FEW_VOTERS, SAFETY, NULL},
        [CAUSE_TOO_FEW_ZOOKEEPERS] = {"too_few_zookeeper_servers", GAP_TOO_FEW_VOTERS, SAFETY,
                                      "ZooKeeper has no majority on other hosts"},
        [CAUSE_SINGLE_REPLICA] = {"single_replica", GAP_SINGLE_REPLICA, SAFETY, NULL},
        [CAUSE_BUDGET] = {"budget", GAP_NOT_DRAINED, SAFETY,
                          "the drain would take longer than its deadline allows"},
        [CAUSE_OUTAGE] = {"outage", GAP_NONE, SAFETY,
                          "partitions are offline or below min.insync.replicas already"},
        [CAUSE_ONE_COPY] = {"one_copy", GAP_NONE, SAFETY, "partitions would keep only one in-sync replica"},
};

enum harm { LOCAL, UNCOORDINATED, INHERENT, MAY_BE_UNSAFE };

static const struct {
        const char *name;
        enum harm harm;
        const char *text;
} gaps[N_STOP_GAPS] = {
        [GAP_NOT_DRAINED] = {"not_drained", LOCAL, "the broker may still lead partitions"},
        [GAP_SINGLE_REPLICA] = {"single_replica", LOCAL,
                                "partitions with a single replica go offline with the broker"},
        [GAP_TOO_FEW_VOTERS] =
                {"too_few_voters", INHERENT,
                 "the controller quorum has no voter to spare: run at least three controllers"},
        [GAP_TOO_FEW_REPLICAS] = {"too_few_replicas", INHERENT,
                                  "partitions with no replica to spare reject acks=all writes during every "
                                  "stop of this broker: add replicas, or lower min.insync.replicas"},
        [GAP_RECORDS_AT_RISK] = {"records_at_risk", LOCAL,
                                 "a leadership transfer was forced or skipped, so records written with "
                                 "acks=0 or acks=1 may be lost"},
        [GAP_NO_SLOT] = {"no_slot", UNCOORDINATED,
                         "the broker does not hold the drain slot, so others may be stopping too"},
        [GAP_UNCHECKED] = {"unchecked", MAY_BE_UNSAFE, "the safety of the stop could not be checked"},
        [GAP_QUORUM_UNKNOWN] = {"quorum_unknown", MAY_BE_UNSAFE, "the controller quorum cannot be checked"},
        [GAP_UNSAFE] = {"unsafe", MAY_BE_UNSAFE,
                        "the stop is not safe: partitions or the controller quorum depend on this broker"},
        [GAP_CONTROLLER_STOPPED] = {"controller_stopped", MAY_BE_UNSAFE,
                                    "the controller on this host has stopped, and no other is active: order "
                                    "the broker's unit After= the controller's"},
};

const char *stop_cause_name(enum stop_cause cause)
{
        return causes[cause].name;
}

const char *stop_cause_text(enum stop_cause cause)
{
        return causes[cause].text ?: gaps[causes[cause].gap].text;
}

enum stop_cause stop_cause_parse(const char *name)
{
        for (enum stop_cause cause = CAUSE_NONE + 1; name && cause < N_STOP_CAUSES; cause++)
                if (strcmp(name, causes[cause].name) == 0)
                        return cause;
        return CAUSE_CLUSTER_HEALTH;
}

enum stop_gap stop_cause_gap(enum stop_cause cause)
{
        return causes[cause].gap;
}

bool stop_cause_is_slot(enum stop_cause cause)
{
        return causes[cause].subject == SLOT;
}

const char *stop_gap_name(enum stop_gap gap)
{
        return gaps[gap].name;
}

const char *stop_gap_text(enum stop_gap gap)
{
        return gaps[gap].text;
}

enum stop_gap stop_gap_parse(const char *name)
{
        for (enum stop_gap gap = GAP_NONE + 1; name && gap < N_STOP_GAPS; gap++)
                if (strcmp(name, gaps[gap].name) == 0)
                        return gap;
        return GAP_UNSAFE;
}

bool stop_gap_may_be_unsafe(enum stop_gap gap)
{
        return gaps[gap].harm == MAY_BE_UNSAFE;
}

bool stop_gap_concerns_cluster(enum stop_gap gap)
{
        return gaps[gap].harm != LOCAL;
}

bool stop_gap_is_inherent(enum stop_gap gap)
{
        return gaps[gap].harm == INHERENT || gap == GAP_SINGLE_REPLICA;
}
