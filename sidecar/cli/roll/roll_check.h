/* What the controller's forecast of a stop (D10) means to a rolling restart. Pure; any thread. */
#pragma once

#include <jansson.h>

#include "cli/roll/roll_core.h"
#include "stop/ruling_core.h"

struct roll_forecast {
        enum roll_result result; /* ROLL_OK, ROLL_NOT_YET or ROLL_HARM */
        int32_t leaders, replicas;
        int32_t single; /* partitions with this one replica: away while it is */
        int32_t never;  /* partitions that reject acks=all meanwhile, whatever one waits for */
        int64_t drain_ms;
        char why[400]; /* it is not ROLL_OK; "" */
};

/* --refuse-rf1 overrides the @configured single.replica.policy, which the roll's drains obey. */
static inline enum single_replica_policy roll_single_policy(bool refuse_rf1, int configured)
{
        return refuse_rf1 ? SINGLE_REFUSE : (enum single_replica_policy)configured;
}

/* @body: of GET /v1/brokers/{id}/check. -EBADMSG. */
int roll_forecast_parse(const json_t *body, enum single_replica_policy single, struct roll_forecast *ret)
        must_check;
