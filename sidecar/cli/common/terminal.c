#include "cli/common/terminal.h"

#include <stdlib.h>
#include <string.h>

#include "host/detach.h"

bool terminal_is_live(int fd)
{
        const char *term = getenv("TERM");

        return detach_reaches_terminal(fd, &(struct winsize){0}) && term && term[0] &&
               strcmp(term, "dumb") != 0;
}

struct winsize terminal_size(int fd)
{
        struct winsize w = {0};

        if (!detach_reaches_terminal(fd, &w) || w.ws_col == 0 || w.ws_row == 0)
                w = (struct winsize){.ws_col = 80, .ws_row = 24};
        return w;
}

int terminal_fit(const char *line, int width)
{
        int len = 0;

        for (int columns = 0; line[len]; len++) {
                columns += ((unsigned char)line[len] & 0xc0) != 0x80; /* not for the rest of a character */
                if (columns >= width)
                        break;
        }
        return len;
}
