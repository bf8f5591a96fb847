#include "cli/common/trust_core.h"

static bool writes_as(const struct account *a, const struct path_writer *w)
{
        bool in_group = a->gid == w->id;

        for (int i = 0; i < a->n_groups; i++)
                in_group |= a->groups[i] == w->id;
        return w->kind == WRITER_USER ? a->uid == w->id : w->kind == WRITER_EVERYONE || in_group;
}

struct trust_verdict trust_judge(const struct trust_facts *f)
{
        struct trust_verdict v = {.trust = TRUST_ROOT};

        /* Kafka's user must gain nobody's rights, even if it is an administrator or shares the file. */
        for (const struct path_writer *w = f->writers.items; w < f->writers.items + f->writers.n; w++)
                for (size_t i = 0; i < f->n_kafka; i++)
                        if (f->kafka[i].uid != 0 && writes_as(&f->kafka[i], w))
                                return (struct trust_verdict){TRUST_USER, &f->kafka[i], w};
        for (int i = 0; i < f->writers.n; i++) {
                const struct path_writer *w = &f->writers.items[i];
                bool is_strangers = f->stranger && w->kind != WRITER_EVERYONE && writes_as(f->stranger, w);

                if (f->is_administrator[i])
                        continue;
                /* A stopped Kafka may run as any user, and no database lists all members of a group. */
                if (!is_strangers)
                        return (struct trust_verdict){TRUST_NONE, NULL, w};
                /* One user, alone or with its own groups, gains nothing from a process that runs as it. */
                if (v.trust == TRUST_ROOT)
                        v = (struct trust_verdict){TRUST_USER, f->stranger, w};
        }
        return v;
}
