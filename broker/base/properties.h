/* Java's properties format, read as UTF-8. Any thread. */
#pragma once

#include <stdint.h>

#include "base/util.h"

/* Parses the next entry in place and advances *text. Values lose trailing blanks, as they do in Kafka.
 * 1: an entry; 0: the end; -EINVAL: a malformed Unicode escape. */
int properties_next(char **text, char **ret_key, char **ret_value) must_check;

/* Values as Kafka reads them: without the white space around them, a number with an optional '+', a boolean
 * in any case. Errors are those of base/parse.h; -ERANGE if the trimmed value does not fit. */
int properties_trim(const char *value, char *out, size_t size) must_check;
int properties_int64(const char *value, int64_t min, int64_t max, int64_t *ret) must_check;
int properties_bool(const char *value, bool *ret) must_check;

/* The characters that Java reads from the bytes of @text, in UTF-8. The caller frees it. NULL: out of memory.
 */
char *properties_from_latin1(const char *text);
