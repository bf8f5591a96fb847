/* The forecast of `stepdown check` and `stepdown broker`. Blocks; main thread. */
#pragma once

#include "cli/common/admin_ask.h"
#include "drain/forecaster.h"

#define FORECAST_OPTION(type, m)                                                                             \
        {"forecast",                                                                                         \
         CLI_FLAG,                                                                                           \
         offsetof(type, m),                                                                                  \
         NULL,                                                                                               \
         "watch a catch-up until its rate is known, for up to 35 s (default on a terminal)",                 \
         0,                                                                                                  \
         0}

/* Prints one line if a broker is awaited. Only with @patient or on a terminal does it wait for a rate.
 * @deadline_ms: how long a stop would wait; 0 if that is unknown. */
void print_forecast(const char *verb, const struct admin_options *o, enum forecast_subject subject,
                    int32_t broker, bool patient, int64_t deadline_ms);
