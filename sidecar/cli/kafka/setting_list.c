#include "cli/kafka/setting_list.h"

#include <errno.h>
#include <string.h>

/* "k=v,k=v" behind what is there, into the arena. A word without '=' belongs to the value before it, as in
 * cleanup.policy=compact,delete. */
static int parse_settings(struct arena *a, const char *text, struct znode_config *ret)
{
        char *list = arena_strndup(a, text, strlen(text)), *rest = list, *one;

        if (!list)
                return -ENOMEM;
        while ((one = strsep(&rest, ","))) {
                char *value = strchr(one, '=');

                if (value == one || *one == '\0' || (!value && one == list))
                        return -EINVAL;
                if (!value) {
                        one[-1] = ',';
                        continue;
                }
                *value++ = '\0';
                one += strspn(one, " ");
                ret->entries[ret->n++] = (struct znode_config_entry){.key = one, .value = value};
        }
        return 0;
}

static void remove_brackets(struct znode_config_entry *e)
{
        size_t n = strlen(e->value);

        if (n >= 2 && e->value[0] == '[' && e->value[n - 1] == ']') {
                e->value[n - 1] = '\0';
                e->value++;
        }
}

int setting_list_parse(struct arena *a, const char *option, const struct cli_list *l,
                       struct znode_config *ret)
{
        size_t most = 0;
        int r = 0;

        for (size_t i = 0; i < l->n; i++)
                most += strlen(l->items[i]) + 1;
        ret->entries = arena_alloc(a, most + 1, sizeof(*ret->entries));
        if (!ret->entries)
                return -ENOMEM;
        for (size_t i = 0; r == 0 && i < l->n; i++) {
                r = parse_settings(a, l->items[i], ret);
                if (r == -EINVAL)
                        (void)fprintf(stderr, "stepdown %s '%s' is not of the form KEY=VALUE,KEY=VALUE\n",
                                      option, l->items[i]);
        }
        for (size_t i = 0; r == 0 && i < ret->n; i++)
                remove_brackets(&ret->entries[i]);
        return r;
}
