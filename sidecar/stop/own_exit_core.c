#include "stop/own_exit_core.h"

static struct exit_observation observe_expiry(const struct stop_machine *d)
{
        bool is_judged = d->ruling.decision != RULING_NONE;

        return (struct exit_observation){
                .exit = EXIT_EXPIRED,
                .has_witness = true, /* the broker has presented the certificate itself */
                .does_harm = true,   /* no peer can connect to it any more */
                .is_renewed = d->probe.is_renewed,
                /* Nodes with renewed certificates cannot rejoin singly while their peers' have expired. */
                .follows_absentee = d->probe.has_unrelated_absentee,
                /* Only the broker's return on the same disk is safe for records that nobody can count. */
                .risks_records = is_judged ? d->ruling.cause == CAUSE_LAST_REPLICA : !d->request.keeps_disk,
        };
}

struct exit_observation own_exit_observe(const struct stop_machine *d)
{
        const struct node_probe *p = &d->probe;
        /* A controller that rules on the stop lists the node. Otherwise it would report it as offline. */
        bool is_listed = d->failures == 0 && d->ruling.cause != CAUSE_NO_CONTROLLER;

        /* A broker that cannot register with a working controller serves no partition. */
        if (!d->broker_silent && d->is_disowned && d->why == DRAIN_WHY_DISAGREE)
                return (struct exit_observation){.exit = EXIT_OUTSIDE_CLUSTER, .has_witness = true};
        /* From another host, a firewall looks the same as a hung broker. */
        if (!d->broker_silent || !stop_is_local(&d->request))
                return (struct exit_observation){0};
        if (p->is_outside)
                return (struct exit_observation){
                        .exit = EXIT_OUTSIDE_CLUSTER, .has_witness = true, .starts_outage = is_listed};
        if (p->contact == CONTACT_EXPIRED)
                return observe_expiry(d);
        /* The exit of a process that is watched ends the drain anyway, so that one still runs. */
        if (p->contact == CONTACT_REFUSED)
                return (struct exit_observation){.exit = d->request.main_pid > 0 ? EXIT_OUTSIDE_CLUSTER
                                                                                 : EXIT_DEAD,
                                                 .has_witness = p->host == HOST_FINDS_NO_LISTENER,
                                                 .starts_outage = is_listed};
        /* No partition accepts acks=all writes while a frozen broker is in its ISR, so it does not matter
         * whether the controller has fenced this one yet. */
        if (contact_is_silence(p->contact))
                return (struct exit_observation){.exit = EXIT_HUNG,
                                                 .has_witness = p->host == HOST_FINDS_FROZEN};
        return (struct exit_observation){0};
}

static struct exit_terms terms_of(const struct stop_machine *d)
{
        return (struct exit_terms){.budgets = d->params.budgets,
                                   .only_dead = d->params.only_dead,
                                   .restarts = d->request.terms.intent == STOP_INTENT_RESTART};
}

enum exit_finding own_exit_judge(const struct stop_machine *d, int64_t now_ms)
{
        const struct exit_terms terms = terms_of(d);

        return exit_judge(&d->watch, &terms, now_ms);
}

void own_exit_explain(const struct stop_machine *d, int64_t now_ms, struct reason *ret)
{
        const struct exit_terms terms = terms_of(d);

        exit_explain(&d->watch, &terms, now_ms, ret);
}
