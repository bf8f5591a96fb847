/* Applies mapping rules as the broker does. Each input line has rules and then subjects, separated by tabs.
 * Each output line has "!REASON", or for each subject "=USER", "none" or "error". */
#include <string.h>

#include "principal/mapping.h"

int main(void)
{
        cleanup_with(freep) char *line = NULL;

        for (size_t size = 0; getline(&line, &size, stdin) > 0; putchar('\n')) {
                cleanup_with(principal_mapping_freep) struct principal_mapping *m = NULL;
                struct reason why;
                char *rest = line;

                line[strcspn(line, "\n")] = '\0';
                if (principal_mapping_new(strsep(&rest, "\t"), &m, &why) < 0)
                        printf("!%s", why.text);
                while (m && rest) {
                        cleanup_with(freep) char *user = NULL;
                        int r = principal_mapping_apply(m, strsep(&rest, "\t"), &user);

                        printf("%s%s%s",
                               r == 0         ? "="
                               : r == -ENOENT ? "none"
                                              : "error",
                               user ?: "", rest ? "\t" : "");
                }
        }
        return 0;
}
