/* Runs every caller of a stop under every policy, with the default, an explicit and a short deadline, and
 * compares the results with callers.tsv. Without an argument, it prints that table. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../sim/client.h"
#include "drain/sidecar_config.h"

#define START_MS INT64_C(1000)
#define END_MS   (START_MS + 7200000)

enum situation { UNSAFE, UNREACHABLE, DENIED, N_SITUATIONS };

static enum situation situation;
static struct stop_terms first; /* as the driver has received them */
static bool is_undone;

static struct drain_event respond(struct sim_client *c, const struct stop_request *ask,
                                  const struct stop_attempt *attempt)
{
        const struct stop_facts facts = {.cure[CAUSE_REPLICAS] = STOP_WAIT_CATCH_UP};
        struct drain_event ev = {.type = DRAIN_EV_REPLY,
                                 .reply.kind = RESPONSE_OK,
                                 .reply.epoch = DRAIN_UNKNOWN,
                                 .reply.generation = DRAIN_UNKNOWN};

        if (first.deadline_ms == 0)
                first = ask->terms;
        is_undone |= attempt->withdraws;
        if (situation == UNREACHABLE)
                return (struct drain_event){.type = DRAIN_EV_REPLY};
        if (situation == DENIED)
                return (struct drain_event){.type = DRAIN_EV_REPLY, .reply.kind = RESPONSE_DENIED};
        if (c->core.call == DRAIN_CALL_DELETE)
                return ev;
        ev.reply.ruling = stop_ruling(&facts, (struct stop_policy){.forced = ask->terms.force != FORCE_NONE});
        if (ev.reply.ruling.decision == RULING_GO) {
                ev.reply.state = CONTROLLER_CLEARED;
        } else {
                ev.reply.kind = RESPONSE_WAIT;
        }
        return ev;
}

static struct drain_event query_broker(struct sim_client *c)
{
        (void)c;
        return (struct drain_event){.type = DRAIN_EV_BROKER_ANSWER, .broker.epoch = DRAIN_UNKNOWN};
}

static void print_run(FILE *out, const struct stop_settings *settings, const struct stop_request *r)
{
        static const struct sim_cluster cluster = {.respond = respond, .query_broker = query_broker};
        struct sim_client c = {.cluster = &cluster, .settings = *settings, .is_kafka = true};

        first = (struct stop_terms){0};
        is_undone = false;
        client_request(&c, r, START_MS);
        while (drain_phase_is_active(c.core.state) && c.wake_ms < END_MS)
                client_tick(&c, c.wake_ms);
        if (situation == UNSAFE)
                (void)fprintf(out, "\t%s\t%" PRId64,
                              stop_deadline_forces(first.at_limit) ? "forces" : "declines",
                              first.deadline_ms / 1000);
        if (drain_phase_is_active(c.core.state))
                (void)fputs("\twaits", out);
        else
                (void)fprintf(out, "\t%s%s %" PRId64, drain_phase_name(c.core.state),
                              is_undone ? "+undo" : "", (c.core.ended_ms - START_MS) / 1000);
}

static void print_rows(FILE *out, enum stop_caller caller, const char *deadline_policy,
                       const char *unsafe_policy)
{
        static const int64_t deadlines_s[] = {0, 300, 20};
        cleanup_with(sidecar_config_donep) struct sidecar_config config = {0};
        char settings[2][64];

        (void)snprintf(settings[0], sizeof(settings[0]), "deadline.policy=%s", deadline_policy);
        (void)snprintf(settings[1], sizeof(settings[1]), "unsafe.policy=%s", unsafe_policy);
        if (sidecar_config_load(NULL, (const char *[]){settings[0], settings[1], NULL}, &config, NULL) < 0)
                abort();
        for (size_t i = 0; i < ARRAY_SIZE(deadlines_s); i++) {
                const struct stop_settings s = sidecar_config_settings(&config);
                /* A script without a deadline is one that does not wait. One that does is a supervisor. */
                const struct stop_options given = {.deadline_ms = deadlines_s[i] * 1000,
                                                   .returns_early = caller == BY_SCRIPT && i == 0};
                const struct stop_request r = stop_plan(caller, &given, &config.limits);

                if (caller == BY_SUPERVISOR && i > 0)
                        break;
                (void)fprintf(out, "%s\t%s\t%s\t%" PRId64, stop_caller_name(caller), deadline_policy,
                              unsafe_policy, deadlines_s[i]);
                for (situation = UNSAFE; situation < N_SITUATIONS; situation++)
                        print_run(out, &s, &r);
                (void)fputc('\n', out);
        }
}

static void print_table(FILE *out)
{
        static const char *const deadline_policies[] = {"block", "proceed"};
        static const char *const unsafe_policies[] = {"wait", "refuse", "force"};

        (void)fputs("caller\tdeadline.policy\tunsafe.policy\t--deadline\tat the deadline\tdeadline\tunsafe\t"
                    "unreachable\tdenied\n",
                    out);
        /* The gate runs no drain of its own. gate.txt has its scenarios. */
        for (enum stop_caller caller = BY_EVICTION + 1; caller < N_STOP_CALLERS; caller++)
                for (size_t d = 0; d < ARRAY_SIZE(deadline_policies); d++)
                        for (size_t u = 0; u < ARRAY_SIZE(unsafe_policies); u++)
                                print_rows(out, caller, deadline_policies[d], unsafe_policies[u]);
}

/* Returns the number of lines that differ. */
static int compare(FILE *recorded, FILE *actual)
{
        char was[256], is[256];
        int differences = 0;

        for (;;) {
                const char *a = fgets(was, sizeof(was), recorded), *b = fgets(is, sizeof(is), actual);

                if (!a && !b)
                        return differences;
                if (a && b && strcmp(a, b) == 0)
                        continue;
                printf("-%s+%s", a ?: "\n", b ?: "\n");
                differences++;
        }
}

int main(int argc, char **argv)
{
        FILE *recorded, *actual;
        int differences = 1;

        if (argc < 2) {
                print_table(stdout);
                return 0;
        }
        recorded = fopen(argv[1], "re");
        if (!recorded)
                return 1;
        actual = tmpfile();
        if (actual) {
                print_table(actual);
                if (fseek(actual, 0, SEEK_SET) == 0)
                        differences = compare(recorded, actual);
                (void)fclose(actual);
        }
        (void)fclose(recorded);
        return differences > 0;
}
