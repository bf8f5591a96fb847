#include "controller/model/ruling_json.h"

#include <string.h>

static const char *const decision_names[N_RULING_DECISIONS] = {
        [RULING_GO] = "go", [RULING_WAIT] = "wait", [RULING_REJECT] = "reject"};

static const char *const cause_names[N_STOP_CAUSES] = {
        [CAUSE_CLUSTER_SHUTDOWN] = "cluster_shutdown",
        [CAUSE_OFFLINE] = "offline",
        [CAUSE_SHUTDOWN_SPREADS] = "shutdown_spreads",
        [CAUSE_VOTER_BEHIND] = "voter_behind",
        [CAUSE_SLOT_HELD] = "slot_held",
        [CAUSE_CONTROLLER_STOPPED] = "controller_stopped",
        [CAUSE_ZOOKEEPER_STOPPED] = "zookeeper_stopped",
        [CAUSE_NO_CONTROLLER] = "no_controller",
        [CAUSE_SETTINGS_UNKNOWN] = "settings_unknown",
        [CAUSE_QUORUM] = "quorum",
        [CAUSE_BROKER_SILENT] = "broker_silent",
        [CAUSE_REPLICAS] = "replicas",
        [CAUSE_CLUSTER_HEALTH] = "cluster_health",
        [CAUSE_ZOOKEEPER_QUORUM] = "zookeeper_quorum",
        [CAUSE_SLOT_UNAVAILABLE] = "slot_unavailable",
        [CAUSE_LEADERS_RETURNING] = "leaders_returning",
        [CAUSE_QUEUED] = "queued",
        [CAUSE_HOST_UNKNOWN] = "host_unknown",
        [CAUSE_QUORUM_UNKNOWN] = "quorum_unknown",
        [CAUSE_TOO_FEW_REPLICAS] = "too_few_replicas",
        [CAUSE_SLOT_UNUSABLE] = "slot_unusable",
        [CAUSE_TOO_FEW_VOTERS] = "too_few_voters",
        [CAUSE_TOO_FEW_ZOOKEEPERS] = "too_few_zookeeper_servers",
        [CAUSE_SINGLE_REPLICA] = "single_replica",
        [CAUSE_BUDGET] = "budget",
        [CAUSE_OUTAGE] = "outage",
        [CAUSE_ONE_COPY] = "one_copy",
};

static const char *const gap_names[N_STOP_GAPS] = {
        [GAP_NOT_DRAINED] = "not_drained",
        [GAP_SINGLE_REPLICA] = "single_replica",
        [GAP_TOO_FEW_VOTERS] = "too_few_voters",
        [GAP_TOO_FEW_REPLICAS] = "too_few_replicas",
        [GAP_NO_SLOT] = "no_slot",
        [GAP_UNCHECKED] = "unchecked",
        [GAP_QUORUM_UNKNOWN] = "quorum_unknown",
        [GAP_UNSAFE] = "unsafe",
        [GAP_CONTROLLER_STOPPED] = "controller_stopped",
};

static const char *const gap_texts[N_STOP_GAPS] = {
        [GAP_NOT_DRAINED] = "the broker may still lead partitions",
        [GAP_SINGLE_REPLICA] = "partitions with a single replica go offline with the broker",
        [GAP_TOO_FEW_VOTERS] = "the controller quorum has no voter to spare: run at least three controllers",
        [GAP_TOO_FEW_REPLICAS] = ("partitions with no replica to spare reject acks=all writes during every "
                                  "stop of this broker: add replicas, or lower min.insync.replicas"),
        [GAP_NO_SLOT] = "the broker does not hold the drain slot, so others may be stopping too",
        [GAP_UNCHECKED] = "the safety of the stop could not be checked",
        [GAP_QUORUM_UNKNOWN] = "the controller quorum cannot be checked",
        [GAP_UNSAFE] = "the stop is not safe: partitions or the controller quorum depend on this broker",
        [GAP_CONTROLLER_STOPPED] = ("the controller on this host has stopped, and no other is active: order "
                                    "the broker's unit After= the controller's"),
};

const char *stop_cause_name(enum stop_cause cause)
{
        return cause_names[cause];
}

const char *stop_gap_name(enum stop_gap gap)
{
        return gap_names[gap];
}

const char *stop_gap_text(enum stop_gap gap)
{
        return gap_texts[gap];
}

static int find_name(const char *name, const char *const *names, int n, int unknown)
{
        for (int i = 1; name && i < n; i++)
                if (strcmp(name, names[i]) == 0)
                        return i;
        return unknown;
}

enum stop_cause stop_cause_parse(const char *name)
{
        return (enum stop_cause)find_name(name, cause_names, N_STOP_CAUSES, CAUSE_CLUSTER_HEALTH);
}

json_t *ruling_add_json(json_t *object, struct ruling r)
{
        if (json_object_update_new(object, json_pack("{s:s?, s:s?, s:s?}", "ruling",
                                                     decision_names[r.decision], "ruling_cause",
                                                     cause_names[r.cause], "gap", gap_names[r.gap])) == 0)
                return object;
        json_decref(object);
        return NULL;
}

static int read_name(const json_t *o, const char *key, const char *const *names, int n, int unknown)
{
        const json_t *v = json_object_get(o, key);

        return !v || json_is_null(v) ? 0 : find_name(json_string_value(v), names, n, unknown);
}

struct ruling ruling_from_json(const json_t *o)
{
        return (struct ruling){
                (enum ruling_decision)read_name(o, "ruling", decision_names, N_RULING_DECISIONS, RULING_WAIT),
                (enum stop_cause)read_name(o, "ruling_cause", cause_names, N_STOP_CAUSES,
                                           CAUSE_CLUSTER_HEALTH),
                (enum stop_gap)read_name(o, "gap", gap_names, N_STOP_GAPS, GAP_UNSAFE)};
}
