#include "cli/roll/roll_failover_core.h"

bool roll_failover_is_planned(const struct roll *r, int64_t now_ms)
{
        if (r->n < 2 || r->state != ROLL_GOING || r->trouble != ROLL_NO_CONTROLLER ||
            now_ms - r->trouble_ms >= ROLL_FAILOVER_MS)
                return false;
        /* Without a controller, each broker's sight is the last one that a controller has reported. */
        for (const struct roll_broker *b = r->brokers; b < r->brokers + r->n; b++)
                if (b->now.controller && b->ours && b->phase != ROLL_WAITING && b->phase != ROLL_DONE)
                        return true;
        return false;
}
