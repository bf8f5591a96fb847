/* The file of a bearer token. Any thread. */
#pragma once

#include "base/util.h"

/* Hands the token to the caller. -EINVAL unless the file has exactly one line; other -errno. */
int token_file_read(const char *path, char **ret) must_check;
/* Wipes the token. Accepts and returns NULL. */
char *token_free(char *token);
