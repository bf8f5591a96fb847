/* The STEPDOWN_* and KAFKA_* variables in a broker's environment. Main thread. */
#pragma once

#include "base/config_environment.h"

struct config_environment broker_variables(void);
