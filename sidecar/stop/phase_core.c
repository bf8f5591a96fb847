/* The phases of a drain, and the order in which they may follow each other. See machine_core.h. */
#include <errno.h>
#include <string.h>

#include "stop/machine_core.h"

#define BIT(s) (UINT32_C(1) << (s))
#define ENDINGS                                                                                              \
        (BIT(DRAIN_INCOMPLETE) | BIT(DRAIN_NO_CONTROLLER) | BIT(DRAIN_STALE) | BIT(DRAIN_UNKNOWN_BROKER) |   \
         BIT(DRAIN_BROKER_GONE) | BIT(DRAIN_ABORTED) | BIT(DRAIN_CLUSTER_STOP) | BIT(DRAIN_CLEARED))
#define FAILURES (BIT(DRAIN_INCOMPLETE) | BIT(DRAIN_NO_CONTROLLER) | BIT(DRAIN_SKIPPED))
#define WAITS    (BIT(DRAIN_WAITING) | BIT(DRAIN_WAITING_SAFE))
#define ANEW     (BIT(DRAIN_REQUESTING) | BIT(DRAIN_UNDOING))
#define KEPT     (ANEW | BIT(DRAIN_LOST)) /* the controller keeps the broker drained after the end */

enum kind { IDLE, ACTIVE, ENDED };

static const struct {
        const char *name;
        enum kind kind;
        int exit_status; /* of whoever waited; documented in `stepdown drain --help` */
        uint32_t next;   /* allowed next states */
} states[N_DRAIN_PHASES] = {
        [DRAIN_IDLE] = {"idle", IDLE, 75, ANEW},
        [DRAIN_REQUESTING] = {"requesting", ACTIVE, 75,
                              ENDINGS | WAITS | BIT(DRAIN_DRAINING) | BIT(DRAIN_UNDOING)},
        [DRAIN_WAITING] = {"waiting_for_slot", ACTIVE, 75,
                           ENDINGS | WAITS | BIT(DRAIN_REQUESTING) | BIT(DRAIN_DRAINING) |
                                   BIT(DRAIN_UNDOING)},
        [DRAIN_WAITING_SAFE] = {"waiting_for_in_sync", ACTIVE, 75,
                                ENDINGS | WAITS | BIT(DRAIN_REQUESTING) | BIT(DRAIN_DRAINING) |
                                        BIT(DRAIN_UNDOING)},
        [DRAIN_DRAINING] = {"draining", ACTIVE, 75,
                            ENDINGS | BIT(DRAIN_REQUESTING) | BIT(DRAIN_CONFIRMING) | BIT(DRAIN_UNDOING)},
        [DRAIN_CONFIRMING] = {"confirming", ACTIVE, 75,
                              ENDINGS | BIT(DRAIN_REQUESTING) | BIT(DRAIN_DRAINING) | BIT(DRAIN_DRAINED) |
                                      BIT(DRAIN_UNDOING)},
        [DRAIN_UNDOING] = {"undoing", ACTIVE, 75,
                           BIT(DRAIN_ABORTED) | BIT(DRAIN_BROKER_GONE) | BIT(DRAIN_UNKNOWN_BROKER) |
                                   FAILURES},
        [DRAIN_DRAINED] = {"drained", ENDED, 0, KEPT},
        [DRAIN_INCOMPLETE] = {"incomplete", ENDED, 75, KEPT},
        [DRAIN_NO_CONTROLLER] = {"no-controller", ENDED, 69, ANEW},
        [DRAIN_STALE] = {"stale", ENDED, 0, ANEW},
        [DRAIN_UNKNOWN_BROKER] = {"unknown-broker", ENDED, 0, ANEW},
        [DRAIN_BROKER_GONE] = {"broker-gone", ENDED, 76, ANEW},
        [DRAIN_ABORTED] = {"aborted", ENDED, 75, ANEW},
        [DRAIN_SKIPPED] = {"skipped", ENDED, 75, ANEW},
        [DRAIN_CLUSTER_STOP] = {"cluster-stop", ENDED, 0, ANEW},
        [DRAIN_LOST] = {"lost", ENDED, 75, ANEW},
        [DRAIN_CLEARED] = {"cleared", ENDED, 0, ANEW},
};

bool drain_phase_is_active(enum drain_phase s)
{
        return states[s].kind == ACTIVE;
}

bool drain_phase_is_ended(enum drain_phase s)
{
        return states[s].kind == ENDED;
}

bool drain_phase_is_waiting(enum drain_phase s)
{
        return BIT(s) & WAITS;
}

const char *drain_phase_name(enum drain_phase s)
{
        return states[s].name;
}

int drain_phase_parse(const char *name, enum drain_phase *ret)
{
        for (int s = 0; s < N_DRAIN_PHASES; s++)
                if (strcmp(states[s].name, name) == 0) {
                        *ret = (enum drain_phase)s;
                        return 0;
                }
        return -EINVAL;
}

int drain_phase_exit_status(enum drain_phase s)
{
        return states[s].exit_status;
}

bool drain_phase_is_failure(enum drain_phase s)
{
        return BIT(s) & FAILURES;
}

bool drain_phase_may_follow(enum drain_phase from, enum drain_phase to)
{
        return states[from].next & BIT(to);
}
