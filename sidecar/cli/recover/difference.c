#include "cli/recover/difference.h"

#include <inttypes.h>

#include "base/text.h"

struct party {
        char name[32];
        const struct backup *backup;
};

static struct party party_of(const struct source *s, const struct broker_backup *b)
{
        struct party p = {"ZooKeeper", b ? &b->backup : s->in->present};

        if (b)
                (void)snprintf(p.name, sizeof(p.name), "broker %" PRId32, b->broker);
        return p;
}

static void print_value(const struct party *p, const char *path, const json_t *value)
{
        const char *shown = !value                                  ? "(none)"
                            : !json_is_string(value)                ? "(unreadable)"
                            : backup_kind_of(path) == BACKUP_CONFIG ? "(not shown)"
                            : json_string_length(value) == 0        ? "(requested)"
                                                                    : json_string_value(value);
        char text[1024];

        text_copy(text, sizeof(text), shown);
        printf("    %-12s %s\n", p->name, text);
}

static void print_entry(const struct party *a, const json_t *x, const struct party *b, const json_t *y,
                        const char *prefix, const char *key)
{
        char text[1024];

        text_copy(text, sizeof(text), key);
        printf("  %s%s\n", prefix, text);
        print_value(a, key, json_object_get(x, key));
        print_value(b, key, json_object_get(y, key));
}

/* @x and @y: a member of the backups of @a and @b, whose keys are below @prefix. */
static void print_members(const struct party *a, json_t *x, const struct party *b, json_t *y,
                          const char *prefix)
{
        const char *key;
        json_t *value;

        json_object_foreach(x, key, value)
        {
                if (!json_equal(value, json_object_get(y, key)))
                        print_entry(a, x, b, y, prefix, key);
        }
        json_object_foreach(y, key, value)
        {
                if (!json_object_get(x, key))
                        print_entry(a, x, b, y, prefix, key);
        }
}

void difference_print(const struct source *s)
{
        const struct party a = party_of(s, s->from), b = party_of(s, s->rival);

        if (backup_includes(a.backup, b.backup))
                printf("The logs of %s and %s may differ, because they have run on different restores.\n",
                       a.name, b.name);
        else
                printf("The metadata of %s is not known to include that of %s.\n", a.name, b.name);
        print_members(&a, a.backup->znodes, &b, b.backup->znodes, "");
        print_members(&a, a.backup->deleting, &b, b.backup->deleting, ZNODE_DELETE_TOPICS "/");
}

void difference_print_brokers(const struct source *s)
{
        for (const struct broker_backup *b = s->in->backups; b < s->in->backups + s->in->n_backups; b++)
                printf("Broker %" PRId32 " %s.\n", b->broker,
                       b->standing == ZOOKEEPER_BEHIND       ? "has run during a time that ZooKeeper has lost"
                       : b->standing == ZOOKEEPER_INCOMPLETE ? "was left out of the last recovery"
                                                             : "agrees with ZooKeeper");
}
