/* Text from outside, made safe for logs, JSON and terminals. Any thread. */
#pragma once

#include <stdio.h>

/* Copy as much of @text as fits @size bytes without cutting a character. What is not UTF-8 becomes '?',
 * control characters become spaces. */
void text_copy(char *out, size_t size, const char *text);
/* Prints each line of @text in that form, after @indent and with a newline. */
void text_print_lines(FILE *to, const char *indent, const char *text);

/* The length of the UTF-8 byte order mark that starts @text, or 0. Reads at most @len bytes, and none past a
 * NUL. */
size_t text_bom_length(const char *text, size_t len);
