#include "stop/evidence_core.h"

static bool is_current(const struct evidence *e, int64_t now_ms)
{
        return e->kind != 0 && now_ms - e->seen_ms <= EVIDENCE_GAP_MS;
}

void evidence_note(struct evidence *e, int kind, int64_t now_ms)
{
        if (kind != e->kind || !is_current(e, now_ms))
                e->since_ms = now_ms;
        e->kind = kind;
        e->seen_ms = now_ms;
}

bool evidence_has_lasted(const struct evidence *e, int64_t needed_ms, int64_t now_ms)
{
        return is_current(e, now_ms) && e->seen_ms - e->since_ms >= needed_ms;
}
