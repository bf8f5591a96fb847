#include "stop/proof_core.h"

#include "base/json_get.h"
#include "base/util.h"

static int64_t worse(int64_t a, int64_t b)
{
        return a == PROOF_UNKNOWN || b == PROOF_UNKNOWN ? PROOF_UNKNOWN : MAX(a, b);
}

static void note_sighting(struct stop_proof *p, struct proof_sighting seen)
{
        bool is_another_process = p->process_ms != 0 && seen.process_ms != p->process_ms;
        bool has_lost_session = p->process_ms != 0 && seen.epoch != p->epoch;

        /* The leaders went without a transfer, and no count says what their successors lacked. */
        if (p->leads && (is_another_process || (has_lost_session && seen.count == PROOF_UNKNOWN)))
                p->abandoned = PROOF_UNKNOWN;
        if (!p->has_begun)
                p->baseline = MAX(seen.count, INT64_C(0));
        else if (is_another_process)
                p->baseline = 0;
        if (seen.count > p->baseline)
                p->abandoned = worse(p->abandoned, seen.count - p->baseline);
        p->has_begun = true;
        p->process_ms = seen.process_ms;
        p->epoch = seen.epoch;
        p->leads = seen.leads;
}

static void note_silence(struct stop_proof *p, bool hangs)
{
        /* A process that hangs was not offline when the stop began, and may have been leading. */
        p->leads |= hangs && !p->has_begun;
        p->has_begun = true;
}

static void note_followers(struct stop_proof *p, int64_t leaders, int64_t deleted, int64_t unreplicated)
{
        if (leaders == PROOF_UNKNOWN)
                return;
        /* Leaders with lagging followers have left the broker, so Kafka has fenced it or held an election of
         * its own. The truncated logs then look caught up.
         */
        if (leaders + deleted < p->exposed)
                p->abandoned = PROOF_UNKNOWN;
        if (unreplicated != PROOF_UNKNOWN)
                p->exposed = unreplicated > 0 ? leaders : 0;
}

bool proof_has_led(const struct stop_proof *p, int64_t leaders)
{
        /* A broker that was offline before its stop began has never been seen with leaders. */
        return leaders == PROOF_UNKNOWN ? p->leads : leaders > 0;
}

void proof_note(struct stop_proof *p, const struct proof_event *ev, int64_t leaders)
{
        /* No earlier reading limits the loss, because a fenced leader still acknowledges acks=1 writes. */
        if (ev->is_fenced && proof_has_led(p, leaders))
                p->abandoned = PROOF_UNKNOWN;
        /* A running broker that is not registered may have been fenced before the first count, and truncates
         * its records only when it returns. */
        if (ev->runs_unregistered)
                p->abandoned = PROOF_UNKNOWN;
        if (ev->source == PROOF_SIGHTING)
                note_sighting(p, ev->seen);
        else if (ev->source == PROOF_SILENCE || ev->source == PROOF_HANG)
                note_silence(p, ev->source == PROOF_HANG);
        else if (ev->source == PROOF_FOLLOWERS)
                note_followers(p, ev->leaders, ev->deleted_leaders, ev->unreplicated);
}

void proof_merge(struct stop_proof *p, const struct stop_proof *other)
{
        if (!other->has_begun)
                return;
        if (!p->has_begun)
                *p = *other;
        p->baseline = MIN(p->baseline, other->baseline);
        p->abandoned = worse(p->abandoned, other->abandoned);
}

int64_t proof_records_at_risk(const struct stop_proof *p, int64_t counted)
{
        /* The broker and the controller count the same records, so their sum would count some twice. */
        return worse(p->abandoned, counted);
}

json_t *proof_to_json(const struct stop_proof *p)
{
        if (!p->has_begun)
                return json_null();
        return json_pack("{s:I, s:I, s:I, s:I, s:I, s:b}", "process_ms", (json_int_t)p->process_ms, "epoch",
                         (json_int_t)p->epoch, "baseline", (json_int_t)p->baseline, "abandoned",
                         (json_int_t)p->abandoned, "exposed", (json_int_t)p->exposed, "leads", p->leads);
}

struct stop_proof proof_from_json(const json_t *parent)
{
        const json_t *o = json_object_get(parent, "proof");

        if (!json_is_object(o))
                return (struct stop_proof){0};
        return (struct stop_proof){
                .process_ms = json_get_int(o, "process_ms", 0),
                .epoch = json_get_int(o, "epoch", PROOF_UNKNOWN),
                .baseline = MAX(json_get_int(o, "baseline", 0), INT64_C(0)),
                .abandoned = MAX(json_get_int(o, "abandoned", PROOF_UNKNOWN), (int64_t)PROOF_UNKNOWN),
                .exposed = json_get_int(o, "exposed", 0),
                .has_begun = true,
                .leads = json_get_flag(o, "leads")};
}
