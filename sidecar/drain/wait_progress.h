/* Measures what is ahead of a waiting stop, so that its progress can extend the wait. Pure. */
#pragma once

#include "driver/forecast_core.h"
#include "driver/query.h"

/* @res has made the stop wait, for the slot or for safety. */
struct progress wait_progress_of(const struct controller_result *res, const struct forecast *f);
