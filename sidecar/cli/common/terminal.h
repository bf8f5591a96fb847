/* Displays that are redrawn in place. */
#pragma once

#include <sys/ioctl.h>

#include "base/util.h"

/* Is @fd a terminal whose cursor can be moved? */
bool terminal_is_live(int fd);
/* Never 0: 80 by 24 where it does not say. */
struct winsize terminal_size(int fd);
/* How many bytes of @line stand in one row of @width columns: one that wraps would leave its upper half
 * behind, again and again. */
int terminal_fit(const char *line, int width);
