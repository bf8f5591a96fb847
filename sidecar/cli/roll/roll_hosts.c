/* Brokers as services of hosts: a command a job, and after a stop one more that reads what the host recorded
 * of it. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "driver/query.h"
#include "base/fs.h"
#include "base/json_get.h"
#include "base/list.h"
#include "cli/roll/roll_backend.h"
#include "stop/drain_evidence_core.h"

#define RECORD_BYTES (1 << 20)

struct hosts {
        struct roll_backend base;
        struct loop *loop;
        const struct roll_options *options;
        struct roll_record *record;
        struct list jobs;
};

struct host_job {
        struct list node;
        struct hosts *hosts;
        struct command *command;
        int32_t id;
        enum roll_job job;
        bool reads_verdict; /* the job itself is done */
};

static struct host_job *job_free(struct host_job *j)
{
        if (!j)
                return NULL;
        list_remove(&j->node);
        (void)command_free(j->command);
        free(j);
        return NULL;
}
DEFINE_FREEP(struct host_job, job_free)

static const char *template_of(const struct roll_options *o, enum roll_job job)
{
        switch (job) {
        case ROLL_JOB_RESTART:
                return o->restart;
        case ROLL_JOB_STOP:
                return o->stop;
        case ROLL_JOB_CHANGE:
                return o->between;
        default:
                return o->start;
        }
}

static void on_end(int status, const char *output, void *userdata);

static int run_command(struct host_job *j, const char *template)
{
        struct roll_note *note = roll_record_note(j->hosts->record, j->id);
        const struct command_place place = {.host = note->host, .broker = j->id, .command = template};
        const struct roll_backend_events *ev = j->hosts->base.events;
        struct command_process p;
        int r = command_new(j->hosts->loop, &place, j->hosts->options->command_ms, on_end, j, &j->command);

        if (r < 0)
                return r;
        p = command_process(j->command);
        r = ev->running(j->id, &p, ev->userdata);
        if (r == 0)
                command_go(j->command);
        else
                j->command = command_free(j->command);
        return r;
}

static bool ends_roll(enum stop_ending ending, const char *result, enum stop_gap gap)
{
        bool was_killed = result && strcmp(result, "success") != 0 && strcmp(result, "exit-code") != 0;

        /* The next host's stop would probably fail in the same way. */
        if (ending == ENDING_FAILED || was_killed)
                return true;
        /* The host has not checked the stop, but the roll's own drain has. */
        if (ending == ENDING_UNKNOWN && gap == GAP_UNCHECKED)
                return false;
        /* No later moment would be safer, and such a cluster must still be able to restart. */
        return gap != GAP_NONE && !stop_gap_is_inherent(gap);
}

/* systemd's result and the drain's verdict. */
static void read_verdict(const struct host_job *j, const char *output)
{
        const struct roll_backend_events *ev = j->hosts->base.events;
        json_t *o = json_loads(output, JSON_DISABLE_EOF_CHECK, NULL);
        const char *verdict = json_string_value(json_object_get(o, "verdict"));
        const char *result = json_string_value(json_object_get(o, "service_result"));
        const json_t *epoch = json_object_get(o, "epoch");
        const struct roll_broker *b = roll_find(&j->hosts->record->roll, j->id);
        bool harm, older = json_is_integer(epoch) && b->epoch >= 0 && json_integer_value(epoch) < b->epoch;
        const struct stop_evidence evidence = drain_evidence_of_record(o);
        enum stop_gap gap = stop_outcome_of(&evidence).gap;
        /* The roll's own drain has left a verdict only if it was unprotected. */
        bool unprotected = gap != GAP_NONE || json_get_text(o, "unprotected")[0] ||
                           roll_record_note(j->hosts->record, j->id)->verdict[0];
        char text[64];

        if (!verdict || older) {
                ev->say(j->id,
                        j->hosts->options->record_file
                                ? "the result of the stop is unknown: result.file has no record of it"
                                : "the result of the stop is unknown: the --verdict command printed no "
                                  "record of it",
                        ev->userdata);
        } else {
                roll_record_note(j->hosts->record, j->id)->has_record = true;
                roll_record_note(j->hosts->record, j->id)->is_unprotected |= unprotected;
                harm = b->unclean || ends_roll(evidence.ending, result, gap);
                (void)snprintf(text, sizeof(text), "%.24s%s%.20s%s", verdict, harm && result ? ", " : "",
                               harm && result ? result : "", unprotected ? ", unprotected" : "");
                ev->verdict(j->id, text, !harm, ev->userdata);
        }
        json_decref(o);
}

static void read_record_file(const struct host_job *j)
{
        cleanup_with(buf_donep) struct buf text = {0};
        int r;

        buf_init(&text, RECORD_BYTES + 1);
        r = fs_read_file(j->hosts->options->record_file, RECORD_BYTES, &text);
        read_verdict(j, r >= 0 && buf_cstr(&text) ? buf_cstr(&text) : "");
}

/* A stop that was not clean ends the roll (L9). Where nobody can tell, it must be said that this is not so.
 */
static void say_no_verdict(const struct host_job *j, int status, const char *output)
{
        const struct roll_backend_events *ev = j->hosts->base.events;
        char why[400], text[500];

        command_describe(status, output, why, sizeof(why));
        (void)snprintf(text, sizeof(text),
                       "the result of the stop is unknown: the --verdict command failed: %s", why);
        ev->say(j->id, text, ev->userdata);
}

/* What ssh ends with when it does not get there, or is cut off. */
#define SSH_FAILED 255

static void on_end(int status, const char *output, void *userdata)
{
        cleanup_with(job_freep) struct host_job *j = userdata;
        const struct roll_backend_events *ev = j->hosts->base.events;
        const char *verdict = j->hosts->options->verdict;
        bool stops = j->job == ROLL_JOB_RESTART || j->job == ROLL_JOB_STOP;
        char text[400] = "";

        (void)ev->running(j->id, &(struct command_process){0},
                          ev->userdata); /* at worst it is waited for in vain */
        if (j->reads_verdict) {
                if (status == 0)
                        read_verdict(j, output);
                else
                        say_no_verdict(j, status, output);
        } else if (status != 0) {
                command_describe(status, output, text, sizeof(text));
        } else if (stops && roll_find(&j->hosts->record->roll, j->id)->epoch == ROLL_UNKNOWN) {
                /* Without an epoch, the record of the crash that the roll repairs would pass for this stop's.
                 */
                ev->verdict(j->id, "not drained", true, ev->userdata);
        } else if (stops && j->hosts->options->record_file) {
                read_record_file(j);
        } else if (stops && verdict[0]) {
                j->reads_verdict = true;
                j->command = command_free(j->command);
                if (run_command(j, verdict) == 0) {
                        j = NULL; /* it goes on */
                        return;
                }
        }
        if (status == SSH_FAILED && j->job == ROLL_JOB_START) {
                ev->say(j->id, text, ev->userdata); /* once, however often it is tried */
                ev->done(j->id, j->job, ROLL_NOT_YET, "", ev->userdata);
                return;
        }
        ev->done(j->id, j->job, text[0] ? ROLL_FAILED : ROLL_OK, text, ev->userdata);
}

static int begin(struct roll_backend *backend, int32_t id, enum roll_job job)
{
        struct hosts *h = container_of(backend, struct hosts, base);
        cleanup_with(job_freep) struct host_job *j = calloc(1, sizeof(*j));
        int r;

        if (!j)
                return -ENOMEM;
        *j = (struct host_job){.hosts = h, .id = id, .job = job};
        list_push_back(&h->jobs, &j->node);
        r = run_command(j, template_of(h->options, job));
        if (r < 0)
                return r;
        j = NULL;
        return 0;
}

static struct roll_backend *hosts_free(struct roll_backend *backend)
{
        struct hosts *h = container_of(backend, struct hosts, base);

        list_for_each_safe (it, tmp, &h->jobs)
                (void)job_free(list_entry(it, struct host_job, node));
        free(h);
        return NULL;
}

static const struct roll_backend_ops ops = {begin, hosts_free};

/* Only the run that ordered a stop reads its record, and silence would pass for a clean stop. */
static void say_unread_stops(const struct hosts *h)
{
        const struct roll_backend_events *ev = h->base.events;
        const struct roll *roll = &h->record->roll;

        for (const struct roll_broker *b = roll->brokers; b < roll->brokers + roll->n; b++)
                if (b->phase == ROLL_RESTARTING || b->phase == ROLL_STOPPING)
                        ev->say(b->id,
                                "the result of the stop is unknown: the previous run did not read it; check "
                                "the stop record on the broker's host",
                                ev->userdata);
}

int roll_hosts_new(struct loop *loop, const struct roll_options *options, struct roll_record *record,
                   const struct roll_backend_events *events, struct roll_backend **ret)
{
        struct hosts *h = calloc(1, sizeof(*h));

        if (!h)
                return -ENOMEM;
        *h = (struct hosts){
                .base = {.ops = &ops, .events = events}, .loop = loop, .options = options, .record = record};
        list_init(&h->jobs);
        if (options->verdict[0])
                say_unread_stops(h);
        *ret = &h->base;
        return 0;
}
