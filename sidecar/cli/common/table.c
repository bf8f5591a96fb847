#include "cli/common/table.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "base/util.h"

#define COLUMNS_MAX 12
#define CELL_SIZE   1100

/* Line 0 is the heading. Returns the width in characters. */
static int format_cell(const json_t *rows, size_t line, const char *key, char out[CELL_SIZE])
{
        const json_t *value = json_object_get(json_array_get(rows, line - 1), key);
        int width = 0;

        if (json_is_integer(value))
                (void)snprintf(out, CELL_SIZE, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
        else
                text_copy(out, CELL_SIZE,
                          line == 0                       ? key
                          : json_string_length(value) > 0 ? json_string_value(value)
                                                          : "-");
        for (char *c = out; *c; c++) {
                if (line == 0)
                        *c = *c == '_' ? '-' : (char)toupper(*c);
                width += (*c & 0xc0) != 0x80;
        }
        return width;
}

void table_print(const json_t *rows, const char *const *keys)
{
        int widths[COLUMNS_MAX] = {0};
        char cell[CELL_SIZE];

        for (size_t line = 0; line <= json_array_size(rows); line++)
                for (size_t k = 0; keys[k]; k++) {
                        assert(k < COLUMNS_MAX);
                        widths[k] = MAX(widths[k], format_cell(rows, line, keys[k], cell));
                }
        for (size_t line = 0; line <= json_array_size(rows); line++) {
                for (size_t k = 0; keys[k]; k++) {
                        int width = format_cell(rows, line, keys[k], cell);

                        printf("%s%*s", cell, keys[k + 1] ? widths[k] - width + 2 : 0, "");
                }
                putchar('\n');
        }
}
