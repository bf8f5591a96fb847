#include "cli/drain/forecast_print.h"

#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "cli/common/terminal.h"

#define PATIENCE_MS (CATCH_UP_STALL_MS + 3000)

static void on_sample(void *loop)
{
        loop_stop(loop);
}

static bool is_measuring(const struct forecast *f)
{
        return f->phase == FORECAST_CATCHING_UP && f->catch_up.state == CATCH_UP_MEASURING;
}

static struct forecast watch(struct loop *loop, struct forecaster *forecaster, enum forecast_subject subject,
                             int32_t broker, bool patient)
{
        int64_t until_ms = clock_mono_ms() + PATIENCE_MS;
        struct forecast f = forecaster_ask(forecaster, subject, broker);
        bool live = terminal_is_live(STDOUT_FILENO);
        char text[FORECAST_TEXT_SIZE], line[FORECAST_TEXT_SIZE + 32];

        while (loop_run(loop) == 0) {
                f = forecaster_ask(forecaster, subject, broker);
                if (!(patient || live) || !is_measuring(&f) || clock_mono_ms() >= until_ms)
                        break;
                forecast_detail(&f, text);
                (void)snprintf(line, sizeof(line), "measuring the rate: %s", text);
                if (live)
                        printf("\r\033[K%.*s", terminal_fit(line, terminal_size(STDOUT_FILENO).ws_col), line);
                (void)fflush(stdout);
        }
        if (live)
                printf("\r\033[K");
        return f;
}

void print_forecast(const char *verb, const struct admin_options *o, enum forecast_subject subject,
                    int32_t broker, bool patient, int64_t deadline_ms)
{
        cleanup_with(target_done) struct target t = {0};
        cleanup_with(loop_freep) struct loop *loop = NULL;
        cleanup_with(forecaster_freep) struct forecaster *forecaster = NULL;
        char text[FORECAST_TEXT_SIZE], deadline[32];
        struct forecast f;

        if (o->json || target_open(verb, &o->target, TARGET_QUERY, &t) < 0)
                return;
        t.config.request_ms = o->timeout_ms;
        if (!driver_has(t.config.broker_kind, DRIVER_FORECASTS) || loop_new("forecast", &loop) < 0 ||
            forecaster_new(loop, &t.config, on_sample, loop, &forecaster) < 0)
                return;
        f = watch(loop, forecaster, subject, broker, patient);
        if (f.phase == FORECAST_NONE)
                return;
        if (subject == FORECAST_FOR_BROKER) {
                forecast_detail(&f, text);
                printf("  forecast: %s\n", text);
                return;
        }
        forecast_text(&f, text);
        catch_up_time_text(deadline_ms, deadline);
        printf("%s%s%s\n", text, deadline_ms > 0 ? "; a stop would be forced in " : "",
               deadline_ms > 0 ? deadline : "");
}
