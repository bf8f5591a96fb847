#include "kube/grant_core.h"

#include <assert.h>
#include <string.h>

#include "base/text.h"

void grants_note(struct grants *g, const char *drain_id, int64_t now_ms)
{
        struct grant *oldest = g->seen;

        assert(now_ms >= g->now_ms);
        g->now_ms = now_ms;
        for (struct grant *e = g->seen; e < g->seen + GRANTS_MAX; e++) {
                if (strcmp(e->id, drain_id) == 0) {
                        e->last_ms = now_ms;
                        return;
                }
                if (e->last_ms < oldest->last_ms)
                        oldest = e;
        }
        text_copy(oldest->id, sizeof(oldest->id), drain_id);
        oldest->first_ms = oldest->last_ms = now_ms;
}

enum grant_phase grants_phase(const struct grants *g, const char *drain_id)
{
        for (int i = 0; g && drain_id[0] && i < GRANTS_MAX; i++) {
                int64_t overdue_ms = g->now_ms - g->seen[i].first_ms - g->drain_ms - GRANT_FRESH_MS;

                if (strcmp(g->seen[i].id, drain_id) == 0 && overdue_ms >= 0)
                        return (enum grant_phase)MIN(GRANT_CLOSED + overdue_ms / GRANT_PHASE_MS,
                                                     (int64_t)GRANT_ABANDONED);
        }
        return GRANT_FRESH;
}
