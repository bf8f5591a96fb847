/* Prints JSON objects as an aligned table, so that text and --json show the same values. Main thread. */
#pragma once

#include <jansson.h>

/* @keys: one per column, ending with NULL; "log_end_offset" is headed LOG-END-OFFSET. Null and empty values
 * print as "-", and control characters as spaces. */
void table_print(const json_t *rows, const char *const *keys);
#define TABLE_PRINT(rows, ...) table_print((rows), (const char *const[]){__VA_ARGS__, NULL})
