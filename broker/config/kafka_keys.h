/* The broker keys of Apache Kafka 3.9 that have no row in config.c, and Kafka's spellings of values. Pure. */
#pragma once

#include "base/config.h"

extern const struct config_dialect kafka_dialect;

/* Prints the ignored and the rejected keys on stdout. */
void kafka_keys_print(void);
