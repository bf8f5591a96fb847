#include "controller/model/relapse_core.h"

#include <assert.h>
#include <string.h>

#define FIRST_WAIT_MS INT64_C(15000)   /* doubled for each relapse */
#define COUNT_MAX     INT64_C(7)       /* 16 minutes */
#define RELAPSE_MS    INT64_C(3600000) /* since the previous failure; it must exceed the longest wait */

/* n_failures if there is no entry. */
static size_t index_of(const struct znode_slot *s, int32_t broker)
{
        size_t i = 0;

        while (i < s->n_failures && s->failures[i].broker != broker)
                i++;
        return i;
}

static void remove_at(struct znode_slot *s, size_t i)
{
        s->n_failures--;
        memmove(&s->failures[i], &s->failures[i + 1], (s->n_failures - i) * sizeof(s->failures[0]));
}

void relapse_note_failure(struct znode_slot *s, int32_t broker, int64_t wall_ms)
{
        size_t i = index_of(s, broker);
        bool is_known = i < s->n_failures;
        bool is_relapse = is_known && wall_ms - s->failures[i].at_ms < RELAPSE_MS;
        int64_t count = is_relapse ? MIN(s->failures[i].count + 1, COUNT_MAX) : 1;

        if (is_known)
                remove_at(s, i);
        else if (s->n_failures == ZNODE_SLOT_MAX_FAILURES)
                remove_at(s, 0);
        s->failures[s->n_failures++] = (struct slot_failure){
                .broker = broker, .count = count, .at_ms = wall_ms, .delays_return = true};
        znode_slot_add_due(s, broker);
}

void relapse_end_wait(struct znode_slot *s, int32_t broker)
{
        size_t i = index_of(s, broker);

        if (i < s->n_failures)
                s->failures[i].delays_return = false;
}

int64_t relapse_wait_ms(const struct znode_slot *s, int32_t broker)
{
        size_t i = index_of(s, broker);

        if (i == s->n_failures || !s->failures[i].delays_return)
                return 0;
        assert(s->failures[i].count >= 1);
        return FIRST_WAIT_MS << (MIN(s->failures[i].count, COUNT_MAX) - 1);
}
