/* Java's properties format, read as UTF-8. Any thread. */
#pragma once

#include "base/util.h"

/* Parses the next entry in place and advances *text. Values lose trailing blanks, as they do in Kafka.
 * 1: an entry; 0: the end; -EINVAL: a malformed Unicode escape. */
int properties_next(char **text, char **ret_key, char **ret_value) must_check;
