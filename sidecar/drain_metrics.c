#include "drain_metrics.h"

#include <stdio.h>

#include "base/metrics.h"
#include "drain/drain_record.h"

static struct metric state[N_DRAIN_PHASES], ended[N_DRAIN_PHASES];
static char state_labels[N_DRAIN_PHASES][40], ended_labels[N_DRAIN_PHASES][40];

METRIC_GAUGE(stalled, "stepdown_drain_stalled",
             "1 while an active drain has made no progress for stall.timeout");
METRIC_GAUGE(failures, "stepdown_drain_failed_calls", "Consecutive failed controller requests");
METRIC_GAUGE(deadline, "stepdown_drain_deadline_seconds",
             "Seconds until the active drain's deadline; 0 if none is active");
METRIC_GAUGE(started, "stepdown_drain_start_time_seconds",
             "Unix time when the last drain started; 0 if none has");
METRIC_GAUGE(finished, "stepdown_drain_end_time_seconds",
             "Unix time when the last drain ended; 0 until then");
METRIC_GAUGE(moved, "stepdown_drain_moved_partitions", "Partition leaders moved by the last drain");
METRIC_GAUGE(blocked, "stepdown_drain_blocked_partitions",
             "Partitions that the active drain cannot move at present");
METRIC_GAUGE(
        stop_blocked, "stepdown_stop_blocked_seconds",
        "Seconds for which deadline.policy block has held a stop while nothing ahead of it made progress");
METRIC_GAUGE(open_ended, "stepdown_drain_deadline_extends",
             "1 if progress extends the drain's deadline without a limit");
METRIC_GAUGE(position, "stepdown_drain_queue_position",
             "Position of the waiting stop in the queue, from 1; 0 if it has none");
METRIC_COUNTER(unprotected, "stepdown_unprotected_stops_total", "Stops that went ahead without protection");
METRIC_GAUGE(unprotected_at, "stepdown_unprotected_stop_time_seconds",
             "Unix time of the last stop that went ahead without protection; 0 if none is on record");

/* Counts that may be unknown: registered only while they are known. */
METRIC_GAUGE(remaining, "stepdown_drain_leaders_remaining",
             "Partitions that the broker leads, as reported by the controller; absent if unknown");
METRIC_GAUGE(leaders, "stepdown_drain_broker_leaders",
             "Partitions that the broker leads, as reported by the broker; absent if unknown");

METRIC_GAUGE(forecast, "stepdown_drain_forecast_seconds",
             "Seconds until the broker that a stop waits for will be back; absent if unknown");
METRIC_GAUGE(forecast_stalled, "stepdown_drain_forecast_stalled",
             "1 while the broker that a stop waits for is not catching up");

static void set_known(struct metric *m, int64_t v)
{
        metric_set(m, v);
        if (v == DRAIN_UNKNOWN)
                metrics_unregister(m);
        else
                metrics_register(m);
}

static void add_row(struct metric *m, char labels[40], const char *label, enum drain_phase phase)
{
        (void)snprintf(labels, 40, "%s=\"%s\"", label, drain_phase_name(phase));
        m->labels = labels;
        metrics_register(m);
}

void drain_metrics_init(void)
{
        static struct metric *const plain[] = {
                &stalled,      &failures,   &deadline,    &started,        &finished,
                &moved,        &blocked,    &unprotected, &unprotected_at, &forecast_stalled,
                &stop_blocked, &open_ended, &position};

        for (int i = 0; i < N_DRAIN_PHASES; i++) {
                enum drain_phase phase = (enum drain_phase)i;

                state[i] = (struct metric){.type = METRIC_T_GAUGE,
                                           .name = "stepdown_drain_state",
                                           .help = "1 for the current drain state"};
                add_row(&state[i], state_labels[i], "state", phase);
                if (!drain_phase_is_ended(phase))
                        continue;
                ended[i] = (struct metric){.type = METRIC_T_COUNTER,
                                           .name = "stepdown_drains_total",
                                           .help = "Finished drains, by verdict"};
                add_row(&ended[i], ended_labels[i], "verdict", phase);
        }
        metric_set(&state[DRAIN_IDLE], 1);
        for (size_t i = 0; i < ARRAY_SIZE(plain); i++)
                metrics_register(plain[i]);
}

static void note_unprotected(int64_t ended_real_ms)
{
        static int64_t last_ms;

        last_ms = MAX(last_ms, ended_real_ms);
        metric_set(&unprotected_at, last_ms / 1000);
}

void drain_metrics_recall(const char *path)
{
        note_unprotected(drain_record_unprotected_ms(path));
}

void drain_metrics_note(const struct stop_status *s, enum drain_phase from)
{
        int64_t left_ms = forecast_left_ms(&s->forecast);

        for (int i = 0; i < N_DRAIN_PHASES; i++)
                metric_set(&state[i], i == (int)s->state);
        if (s->state != from && drain_phase_is_ended(s->state))
                metric_add(&ended[s->state], 1);
        if (s->state != from && drain_status_unprotected(s))
                metric_add(&unprotected, 1);
        note_unprotected(drain_status_unprotected(s) ? s->ended_real_ms : 0);
        metric_set(&stalled, s->stalled);
        metric_set(&stop_blocked, s->blocked_ms / 1000);
        metric_set(&open_ended, drain_status_is_open(s));
        metric_set(&position, drain_phase_is_waiting(s->state) ? s->queue.position : 0);
        metric_set(&failures, s->failures);
        metric_set(&deadline, MAX(s->deadline_in_ms, INT64_C(0)) / 1000);
        metric_set(&started, s->started_real_ms / 1000);
        metric_set(&finished, s->ended_real_ms / 1000);
        metric_set(&moved, s->moved);
        metric_set(&blocked, s->blocked_total);
        metric_set(&forecast_stalled, forecast_is_stalled(&s->forecast));
        set_known(&forecast, left_ms == CATCH_UP_UNKNOWN ? DRAIN_UNKNOWN : left_ms / 1000);
        set_known(&remaining, s->remaining);
        set_known(&leaders, s->leaders);
}
