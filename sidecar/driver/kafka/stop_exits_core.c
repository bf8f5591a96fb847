/* The exits that a ruling reports: turns the evidence of stall_core.h into observations for
 * stop/exits_core.h, and its findings into facts. */
#include "driver/kafka/stall_core.h"
#include "driver/kafka/step_internal.h"

static bool holds(const struct stop_facts *f, enum stop_cause cause)
{
        return f->cure[cause] != STOP_WAIT_NOTHING;
}

static enum wait_exit find_cure(const struct step *s, const struct stop_facts *f)
{
        int32_t waiting[KAFKA_NODES_MAX];

        if (stall_is_isolated(s->view, s->broker))
                return EXIT_ISOLATED;
        if (!holds(f, CAUSE_REPLICAS) || !s->view->controller_available)
                return EXIT_NONE;
        return stall_is_cycle(s->view, s->broker, waiting, step_list_waiting(s, waiting)) ? EXIT_CYCLE
                                                                                          : EXIT_NONE;
}

static bool risks_records(const struct step *s)
{
        return stall_risks_records(s->view, s->broker, s->request->ask->keeps_disk);
}

static struct exit_observation observe_cure(const struct step *s, const struct stop_facts *f)
{
        enum wait_exit exit = find_cure(s, f);
        bool is_isolated = exit == EXIT_ISOLATED;

        if (exit == EXIT_NONE)
                return (struct exit_observation){0};
        return (struct exit_observation){
                .exit = exit,
                /* Peers that only time out may still replicate over their old connections. The other evidence
                 * is Kafka's metadata. */
                .has_witness =
                        !is_isolated || (!s->client->is_gate && stall_has_no_route(s->view, s->broker)),
                .starts_outage = !is_isolated && stall_is_sound(s->view, s->broker),
                .does_harm = is_isolated || stall_does_harm(s->view, s->broker),
                /* An eligible replica would drop every record that was written with acks=1 since it left. */
                .risks_records = risks_records(s) || s->may_elect_others,
                .follows_absentee = stall_follows_absentee(s->view, s->broker),
        };
}

/* Whether the slot is missing by Kafka's word. If only this client cannot reach it or lacks a right, others
 * still use it. */
static bool kafka_confirms_no_slot(const struct step *s)
{
        const struct kafka_view *v = s->view;
        const struct kafka_partition *p = view_slot_partition(v);
        const struct kafka_node *leader = p ? view_node(v, p->m->leader_id) : NULL;

        return !s->slot_is_forbidden && (!leader || node_shows_life(leader));
}

/* Keeps the record that the slot would keep of the other nodes' stops. */
static void follow_slotless(struct step *s, bool lacks_slot)
{
        struct step_slotless *w = &s->client->slotless;
        struct absence absence;

        if (!lacks_slot && w->departed_ms == 0 && s->now_ms >= w->turns_until_ms)
                return;
        absence = stall_measure_absence(s->view, s->broker);
        if (absence_compare(absence, w->absence) > 0 && s->now_ms < w->turns_until_ms) {
                w->absence_before = w->departed_ms != 0 ? w->absence_before : w->absence;
                w->departed_ms = s->now_ms;
        }
        if (absence_compare(absence, w->absence_before) <= 0 ||
            s->now_ms - w->departed_ms >= s->client->lease_ms)
                w->departed_ms = 0;
        w->absence = absence;
        /* A slot that can be read may still reject the write that follows, so only obey() and a successful
         * write end this evidence. */
        if (!lacks_slot)
                return;
        exit_note(&w->watch,
                  &(struct exit_observation){.exit = EXIT_SLOTLESS_TURN,
                                             .has_witness = kafka_confirms_no_slot(s),
                                             .follows_absentee = absence.down + absence.behind > 0},
                  s->now_ms);
        /* Another node may have begun to wait a little earlier. */
        if (evidence_has_lasted(&w->watch.evidence, s->client->budgets.silent_ms / 2, s->now_ms))
                w->turns_until_ms = s->now_ms + s->client->budgets.silent_ms;
}

/* A gate's callers would miss their turns by the clock, so it takes them in Kubernetes. */
static bool has_turn(const struct step *s)
{
        return s->client->is_gate || stall_has_turn(s->view, s->broker, s->view->controller_ms ?: s->wall_ms);
}

static enum exit_finding judge(struct step *s, const struct exit_watch *w)
{
        const struct stop_request *ask = s->request->ask;
        const struct exit_terms terms = {.budgets = s->client->budgets,
                                         .only_dead = s->request->attempt.only_dead,
                                         .is_gate = s->client->is_gate,
                                         .restarts = ask->terms.intent == STOP_INTENT_RESTART,
                                         .is_stalled = s->request->attempt.is_stalled};
        enum exit_finding finding = exit_judge(w, &terms, s->now_ms);

        if (finding != FINDING_NO_EVIDENCE)
                exit_explain(w, &terms, s->now_ms, &s->closed_exit);
        return finding;
}

void step_add_exits(struct step *s, struct stop_facts *f)
{
        /* A Stepdown controller has a slot of its own, whose holders this client cannot see. */
        bool lacks_slot = !step_knows_slot(s) && !s->view->stepdown;
        struct exit_watch *cure = &step_evidence(s->client, s->broker, s->now_ms)->cure;
        const struct exit_observation seen = observe_cure(s, f);
        enum exit_finding finding;

        exit_note(cure, &seen, s->now_ms);
        follow_slotless(s, lacks_slot);
        /* If the slot has returned meanwhile, a holder is proof of a turn, and this guess is not needed. */
        if (s->client->slotless.departed_ms != 0 && !slot_holder(s->slot))
                f->cure[CAUSE_SLOTLESS_PEER] = STOP_WAIT_CATCH_UP;
        if (lacks_slot && judge(s, &s->client->slotless.watch) == FINDING_OPEN && has_turn(s))
                f->cure[CAUSE_SLOTLESS_TURN] = STOP_WAIT_CATCH_UP;
        finding = judge(s, cure);
        if (finding == FINDING_OPEN)
                f->cure[exit_cause(seen.exit)] = STOP_WAIT_CATCH_UP;
        /* The client takes its own exit unless this cause holds. */
        if (finding == FINDING_RISKS_RECORDS ||
            (s->request->attempt.awaits_records_check && risks_records(s)))
                f->cure[CAUSE_LAST_REPLICA] = STOP_WAIT_OFFLINE;
}
