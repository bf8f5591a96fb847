/* Takes the process's identity from a Kafka client.properties. Client settings other than those of TLS and
 * SASL are ignored. */
#pragma once

#include "base/reason.h"
#include "base/util.h"

/* Applies to all later connections. Before each of them, the file and what it names are read again; if that
 * fails, or a broker rejects the result, the previous settings stay in use. @path NULL:
 * $STEPDOWN_COMMAND_CONFIG, else plaintext. Call it on the main thread, before any connection exists: it may
 * set $KRB5_CONFIG. */
int command_config_load(const char *path, struct reason *why) must_check;

struct identity;

/* The identity in @path, for single connections. It is neither installed nor read again. Any thread.
 * -EINVAL. */
int command_config_read(const char *path, struct identity **ret, struct reason *why) must_check;
