/* What the reasons of drain_core.h are called, for machines and for people. */
#include "core/drain_core.h"

static const struct {
        const char *name, *text;
} whys[N_DRAIN_WHYS] = {
        [DRAIN_WHY_NONE] = {"", ""},
        [DRAIN_WHY_DEADLINE] = {"deadline", "the deadline expired"},
        [DRAIN_WHY_NO_CONTROLLER] = {"no_controller", "no controller is responding"},
        [DRAIN_WHY_ZOOKEEPER] = {"zookeeper_unavailable", "the cluster cannot reach ZooKeeper"},
        [DRAIN_WHY_REFUSED] = {"refused",
                               "the controller rejected the request: check the token and configuration"},
        [DRAIN_WHY_BUSY] = {"another_drain", "another drain is in progress"},
        [DRAIN_WHY_BROKER_SILENT] = {"broker_silent", "the broker is not responding"},
        [DRAIN_WHY_DISAGREE] = {"views_disagree",
                                "the broker leads partitions but is unknown to the controller"},
        [DRAIN_WHY_CANCELLED] = {"cancelled", "another client cancelled the drain"},
        [DRAIN_WHY_UNDONE] = {"undone", ""},
        [DRAIN_WHY_UNDO_FAILED] = {"undo_failed", "no controller confirmed the undo"},
        [DRAIN_WHY_TERMINATED] = {"terminated", "the wait was interrupted"},
        [DRAIN_WHY_UNSAFE] = {"unsafe",
                              "stopping the broker takes partitions offline or below min.insync.replicas"},
        [DRAIN_WHY_SINGLE] = {"single_replica",
                              "partitions with a single replica go offline with the broker"},
        [DRAIN_WHY_SLOT_LOST] = {"slot_lost", "the controller released the drain; the broker may lead again"},
        [DRAIN_WHY_WRONG_HOST] = {"wrong_host",
                                  "sidecar.yaml belongs to another host: its broker.id or admin.endpoints "
                                  "name a broker other than the one being stopped"},
        [DRAIN_WHY_SLOT] = {"slot_held", "another broker holds the drain slot"},
};

const char *drain_why_name(enum drain_why w)
{
        return whys[w].name;
}

const char *drain_why_text(enum drain_why w)
{
        return whys[w].text;
}
