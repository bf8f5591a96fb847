/* Where a broker on this host listens by its own account. A stop compares that with Stepdown's configuration
 * before it takes a closed port for a dead broker. They read /proc, and send nothing. Any thread. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/parse.h"

/* The inter-broker address in the settings of the Kafka broker @id, or of any broker for -1. False if no
 * process of the caller's user is that broker. */
bool listener_of_kafka(int32_t id, char ret[HOST_PORT_SIZE]);
/* Whether the process is known to have a listening TCP socket. */
bool listener_is_open(int64_t pid);
