/* What the reasons of machine_core.h are called, for machines and for people. */
#include "stop/machine_core.h"

static const struct {
        const char *name, *text;
        enum stop_cause cause; /* supplies the text if there is none */
} whys[N_DRAIN_WHYS] = {
        [DRAIN_WHY_NONE] = {"", "", CAUSE_NONE},
        [DRAIN_WHY_DEADLINE] = {"deadline", "the deadline expired", CAUSE_NONE},
        [DRAIN_WHY_NO_CONTROLLER] = {"no_controller", "no controller is responding", CAUSE_NONE},
        [DRAIN_WHY_ZOOKEEPER] = {"zookeeper_unavailable", "the cluster cannot reach ZooKeeper", CAUSE_NONE},
        [DRAIN_WHY_REFUSED] = {"refused",
                               "the controller rejected the request: check the token and configuration",
                               CAUSE_NONE},
        [DRAIN_WHY_BUSY] = {"another_drain", "another drain is in progress", CAUSE_NONE},
        [DRAIN_WHY_BROKER_SILENT] = {"broker_silent", NULL, CAUSE_BROKER_SILENT},
        [DRAIN_WHY_DISAGREE] = {"views_disagree",
                                "the broker leads partitions but is unknown to the controller", CAUSE_NONE},
        [DRAIN_WHY_CANCELLED] = {"cancelled", "another client cancelled the drain", CAUSE_NONE},
        [DRAIN_WHY_UNDONE] = {"undone", "", CAUSE_NONE},
        [DRAIN_WHY_UNDO_FAILED] = {"undo_failed", "no controller confirmed the undo", CAUSE_NONE},
        [DRAIN_WHY_TERMINATED] = {"terminated", "the wait was interrupted", CAUSE_NONE},
        [DRAIN_WHY_UNSAFE] = {"unsafe", NULL, CAUSE_REPLICAS},
        [DRAIN_WHY_SINGLE] = {"single_replica", NULL, CAUSE_SINGLE_REPLICA},
        [DRAIN_WHY_SLOT_LOST] = {"slot_lost", "the controller released the drain; the broker may lead again",
                                 CAUSE_NONE},
        [DRAIN_WHY_WRONG_HOST] = {"wrong_host",
                                  "sidecar.yaml belongs to another host: its broker.id or admin.endpoints "
                                  "name a broker other than the one being stopped",
                                  CAUSE_NONE},
        [DRAIN_WHY_SLOT] = {"slot_held", NULL, CAUSE_SLOT_HELD},
};

const char *drain_why_name(enum drain_why w)
{
        return whys[w].name;
}

const char *drain_why_text(enum drain_why w)
{
        return whys[w].text ?: stop_cause_text(whys[w].cause);
}
