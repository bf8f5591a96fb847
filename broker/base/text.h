/* Text from outside, made safe for logs, JSON and terminals. Any thread. */
#pragma once

#include <stdio.h>

bool text_is_utf8(const char *text);

/* Copy as much of @text as fits @size bytes without cutting a character. What is not UTF-8 becomes '?',
 * control characters become spaces. */
void text_copy(char *out, size_t size, const char *text);
/* Prints each line of @text in that form, after @indent and with a newline. */
void text_print_lines(FILE *to, const char *indent, const char *text);

/* The columns that the first @len bytes of UTF-8 @text fill, at one per character. */
int text_columns(const char *text, size_t len);
/* Prints the words of the trusted @text in lines of at most 80 columns, and a newline. The cursor is at
 * @column, and further lines start at @indent. A word that is too long gets a line of its own. */
void text_print_wrapped(FILE *to, int column, int indent, const char *text);
