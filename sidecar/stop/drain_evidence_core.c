#include "stop/drain_evidence_core.h"

#include "base/json_get.h"
#include "stop/ruling_json.h"

static const enum stop_ending endings[N_DRAIN_PHASES] = {
        [DRAIN_DRAINED] = ENDING_COMPLETED,     [DRAIN_CLEARED] = ENDING_COMPLETED,
        [DRAIN_INCOMPLETE] = ENDING_FAILED,     [DRAIN_NO_CONTROLLER] = ENDING_FAILED,
        [DRAIN_SKIPPED] = ENDING_FAILED,        [DRAIN_ABORTED] = ENDING_FAILED,
        [DRAIN_LOST] = ENDING_FAILED,           [DRAIN_BROKER_GONE] = ENDING_DIED,
        [DRAIN_STALE] = ENDING_OFFLINE,         [DRAIN_UNKNOWN_BROKER] = ENDING_OFFLINE,
        [DRAIN_CLUSTER_STOP] = ENDING_SHUTDOWN,
};

static const enum stop_gap obstacles[N_DRAIN_WHYS] = {
        [DRAIN_WHY_NO_CONTROLLER] = GAP_UNCHECKED,
        [DRAIN_WHY_ZOOKEEPER] = GAP_UNCHECKED,
        [DRAIN_WHY_REFUSED] = GAP_UNCHECKED,
        [DRAIN_WHY_WRONG_HOST] = GAP_UNCHECKED,
        [DRAIN_WHY_SLOT] = GAP_NO_SLOT,
        [DRAIN_WHY_SLOT_LOST] = GAP_NO_SLOT,
        [DRAIN_WHY_UNSAFE] = GAP_UNSAFE,
        [DRAIN_WHY_SINGLE] = GAP_SINGLE_REPLICA,
};

struct stop_evidence drain_evidence(enum drain_phase state, enum drain_why why, struct ruling ruling,
                                    const struct stop_proof *proof, int32_t remaining)
{
        struct stop_evidence e = {.ending = drain_phase_is_ended(state) ? endings[state] : ENDING_PENDING,
                                  .ruling = ruling,
                                  .obstacle = obstacles[why],
                                  .proof = *proof,
                                  .leaders = remaining};
        bool was_never_seen = !proof->has_begun && ruling.decision == RULING_NONE;

        /* The process had exited before its stop began. */
        if (e.ending == ENDING_DIED && was_never_seen)
                e.ending = ENDING_OFFLINE;
        return e;
}

struct ruling drain_ruling_of_record(enum drain_phase verdict, struct ruling stored)
{
        bool is_granted = endings[verdict] == ENDING_COMPLETED || endings[verdict] == ENDING_SHUTDOWN;

        /* A stored record may name no ruling, but its writer reached such a verdict only by a grant, and has
         * recorded any gap. */
        if (is_granted && stored.decision == RULING_NONE)
                stored.decision = RULING_GO;
        return stored;
}

struct stop_evidence drain_evidence_of_record(const json_t *record)
{
        const struct ruling ruling = ruling_from_json(record);
        struct stop_evidence e = {0};
        enum drain_phase verdict;

        /* The writer has already added its proof and its counts to the gap. */
        if (drain_phase_parse(json_get_text(record, "verdict"), &verdict) == 0)
                e = drain_evidence(verdict, DRAIN_WHY_NONE, drain_ruling_of_record(verdict, ruling),
                                   &(struct stop_proof){0}, DRAIN_UNKNOWN);
        e.recorded = ruling.gap;
        return e;
}
