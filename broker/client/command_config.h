/* The TLS and SASL settings in a Kafka client.properties. Other client settings are
 * ignored. */
#pragma once

#include "base/reason.h"
#include "base/util.h"

/* Applies to all later connections. @path NULL: $STEPDOWN_COMMAND_CONFIG, else plaintext. Main thread. */
int command_config_load(const char *path, struct reason *why) must_check;
