/* JAAS login configurations. An entry is "MODULE FLAG NAME=VALUE...;", and a file holds sections of the form
 * "NAME { ENTRY... };". Words may be quoted, and both of Java's kinds of comment may stand between them.
 * -EINVAL: malformed, or a word is too long. Any thread. */
#pragma once

#include "base/util.h"
#include "wire/types.h"

#define JAAS_WORD_SIZE 8192

/* Reads an entry's module and flag, and then one option at a time. 1: an option; 0: the end of the entry. */
int jaas_begin_entry(const char **text, char module[JAAS_WORD_SIZE]) must_check;
int jaas_next_option(const char **text, char name[JAAS_WORD_SIZE], char value[JAAS_WORD_SIZE]) must_check;

/* Copies the value of option @prefix@name of @jaas, which is one entry, empty or NULL. 1: found; 0: absent.
 */
int jaas_option(const char *jaas, const char *prefix, const char *name, char value[JAAS_WORD_SIZE])
        must_check;

/* Finds the entry of @section whose module contains @module_part, or else its first entry. 1: found; 0: the
 * section is absent or empty. After -EINVAL, ret->data points at the problem. */
int jaas_find_entry(const char *file, struct wire_str section, const char *module_part, struct wire_str *ret)
        must_check;
