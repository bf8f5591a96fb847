/* Keeps a forecast current while a stop waits, through any driver.
 *
 * It samples every two seconds for as long as it is asked, and otherwise holds no connection and no thread.
 * It has a driver of its own, so that it cannot delay a stop. No ruling depends on it, but the progress that
 * it sees extends a wait. On the loop's thread.
 */
#pragma once

#include "drain/sidecar_config.h"
#include "driver/forecast_core.h"

struct forecaster;

enum forecast_subject {
        FORECAST_FOR_STOP,   /* whichever broker the stop of the given one waits for */
        FORECAST_FOR_BROKER, /* the given broker's own return */
};

/* @config must outlive it. @on_sample, which may be NULL, is called after each attempt. -ENOMEM. */
int forecaster_new(struct loop *loop, const struct sidecar_config *config, void (*on_sample)(void *userdata),
                   void *userdata, struct forecaster **ret) must_check;
struct forecaster *forecaster_free(struct forecaster *f);
DEFINE_FREEP(struct forecaster, forecaster_free)

/* Returns the last forecast, or FORECAST_NONE if there is no recent one, and samples for another 15 s. */
struct forecast forecaster_ask(struct forecaster *f, enum forecast_subject subject, int32_t broker);
