/* stepdown demote: keeps leadership off a broker that stays in service. */
#include <pwd.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json_get.h"
#include "cli/common/admin_ask.h"
#include "cli/common/json_out.h"
#include "cli/common/verbs.h"
#include "cli/drain/document_print.h"
#include "cli/kafka/cluster.h"

#define POLL_US  250000
#define STALL_MS 1000
#define ATTEMPTS 3
#define UNSET    (-1)

struct options {
        struct admin_options where;
        int32_t broker;
        int64_t for_ms, deadline_ms;
        const char *reason;
        bool undo, leaving, force;
};

static const struct cli_option options[] = {
        {"for", CLI_DURATION_MS, offsetof(struct options, for_ms), "TIME",
         "end the demotion after this time, e.g. 48h (default: only with --undo)", 0, 0},
        {"reason", CLI_STRING, offsetof(struct options, reason), "TEXT", "shown with the demotion", 0, 0},
        {"leaving", CLI_FLAG, offsetof(struct options, leaving), NULL,
         "its host is about to go away: other stops count it as gone, and its own stop does not queue", 0, 0},
        {"undo", CLI_FLAG, offsetof(struct options, undo), NULL,
         "end the demotion and return the leaders; with --leaving, withdraw only that notice", 0, 0},
        FORCE_MOVE_OPTION(offsetof(struct options, force)),
        {"deadline", CLI_DURATION_MS, offsetof(struct options, deadline_ms), "TIME",
         "how long to wait for the leaders to move (default 2min)", 0, 0},
        {"broker", CLI_INT32, offsetof(struct options, broker), "N", NULL, 0, INT32_MAX},
        ADMIN_OPTIONS(struct options, where),
};

static const struct cli_exit_row exits[] = {
        {CLI_OK, "the broker leads only partitions that cannot move now, or its demotion is undone"},
        {CLI_FAILED, "no such broker, or the request was rejected"},
        {CLI_USAGE, ""},
        {CLI_UNAVAILABLE, ""},
        {CLI_INCOMPLETE, "the change is recorded, but leaders were still moving at the deadline"},
        {0, NULL},
};

static void warn_of_forced_moves(const char *verb, const json_t *response)
{
        long long moves = json_get_int(response, "forced_moves", 0);
        const struct record_count lacking = unreplicated_from_json(response);
        char records[32] = "unknown";

        if (lacking.known)
                (void)snprintf(records, sizeof(records), "at least %lld", (long long)lacking.n);
        if (moves > 0)
                (void)cli_fail(
                        0, verb,
                        "warning: forced %lld election%s; records at risk, unless written with acks=all: %s",
                        moves, moves == 1 ? "" : "s", records);
}

static bool has_cause(const struct document *response)
{
        return json_get_text(response->json, "cause")[0];
}

/* Returns an exit status. *@last is the last response, or zeroed. */
static int request_and_wait(const char *verb, const struct options *o, struct document *last)
{
        const struct passwd *user = getpwuid(getuid());
        struct stop_request ask = {.terms.lease_ms = MAX(o->for_ms, INT64_C(0))};
        struct driver_request request = {.op = o->undo ? DRIVER_DEMOTE_UNDO : DRIVER_DEMOTE,
                                         .broker = o->broker,
                                         .ask = &ask,
                                         .leaving = o->leaving,
                                         .forces_moves = o->force};
        int64_t until_ms = clock_mono_ms() + o->deadline_ms;
        struct admin_options quiet = o->where;
        bool awaits_successor = o->force;

        stop_request_describe(&ask, o->reason, getenv("SUDO_USER") ?: user ? user->pw_name : "");
        quiet.json = false;
        for (int failures = 0;; (void)usleep(POLL_US)) {
                int64_t began_ms = clock_mono_ms();
                struct document d = {0};
                int r = admin_ask_document(verb, &quiet, request, &d);

                if (r == CLI_OK) {
                        document_move(last, &d);
                        warn_of_forced_moves(verb, last->json);
                        request.op = DRIVER_DEMOTE_POLL;
                        /* A successor that falls out of the ISR during the wait does not complete it. */
                        awaits_successor |= last->progress.pending && has_cause(last);
                        if (!last->progress.pending && !(awaits_successor && has_cause(last)))
                                return CLI_OK;
                } else if (r != CLI_UNAVAILABLE) {
                        return r;
                } else if (!last->json && clock_mono_ms() - began_ms < STALL_MS) {
                        /* The broker that is the controller or has the slot's topic may just be stopping. A
                         * stall is retried for longer, because it lasts until the cluster replaces that
                         * broker. */
                        if (++failures == ATTEMPTS)
                                return r;
                        (void)sleep(1);
                }
                if (clock_mono_ms() >= until_ms)
                        return last->json ? CLI_INCOMPLETE : r;
        }
}

static void print_progress(int32_t broker, const struct progress_doc *p)
{
        long long leaders = p->leaders;

        print_demotions(p->demotions, broker);
        if (demotions_rank(p->demotions, broker, 0) == RANK_NORMAL)
                printf("broker %d is not demoted; its leaders return while it is in sync\n", broker);
        else if (leaders == 0)
                printf("it leads no partition\n");
        else
                printf("it still leads %lld partition%s%s\n", leaders, leaders == 1 ? "" : "s",
                       p->pending
                               ? "; leaders are still moving, or wait for their followers: see stepdown check"
                               : " that no other replica can take now");
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        struct options o = {.where = ADMIN_DEFAULTS, .broker = -1, .for_ms = UNSET, .deadline_ms = 120000};
        cleanup_with(document_done) struct document last = {0};
        int r;

        if (!cli_begin_broker(self, argc, argv, &o, &o.broker, &r))
                return r;
        if (o.undo && (o.for_ms != UNSET || o.reason))
                return cli_usage(self, "--undo cannot be combined with --for or --reason");
        if (o.for_ms != UNSET && (o.for_ms < 1000 || o.for_ms > DEMOTION_MAX_MS))
                return cli_usage(self, "--for must be between one second and 365 days");
        if (o.reason && strlen(o.reason) >= DEMOTION_TEXT_SIZE)
                return cli_usage(self, "--reason must be at most 255 bytes");
        r = request_and_wait(self->name, &o, &last);
        if (r != CLI_OK && r != CLI_INCOMPLETE)
                return r;
        if (r == CLI_INCOMPLETE && has_cause(&last))
                (void)cli_fail(
                        r, self->name,
                        "%s; wait until it has caught up, or accept a loss of acks=1 records with --force",
                        json_get_text(last.json, "cause"));
        if (o.where.json)
                json_out_print(json_incref(last.json));
        else
                print_progress(o.broker, &last.progress);
        return r;
}

const struct cli_verb cli_verb_demote = {
        .name = "demote",
        .synopsis = "BROKER [--for TIME] [--reason TEXT] [--leaving] [--undo]\n       [--force] [--json] "
                    "[--endpoints "
                    "URL,… | --bootstrap-server HOST:PORT,…]",
        .summary = "keep leadership off a broker that stays in service",
        .details = "The broker leads only what no other replica can. It stays in its ISRs, holds no drain "
                   "slot,\n"
                   "and remains demoted across restarts. It need not respond.",
        .examples = "stepdown demote 2 --for 2h --reason 'slow disk'\n"
                    "stepdown demote 2 --undo",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
