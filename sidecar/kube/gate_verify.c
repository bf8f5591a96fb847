#include "kube/gate_verify.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "kube/gate_doctor.h"
#include "kube/gate_doctor_core.h"

#define PAUSE_MS 1000

struct verification {
        struct loop *loop;
        struct loop_timer *timer;
        struct gate_doctor *doctor;
        int64_t until_ms;
        bool tests_webhook, passed;
};

static void print_faults(const struct findings *f)
{
        for (const struct finding *item = f->items; item < f->items + f->n; item++)
                if (item->result != FINDING_OK)
                        printf("%s %s: %s%s%s\n", finding_result_name(item->result), item->name,
                               item->message, item->fix[0] ? "\n  fix: " : "", item->fix);
}

static void on_examined(const struct findings *f, void *userdata)
{
        struct verification *v = userdata;

        v->passed = gate_doctor_proves_installation(f, v->tests_webhook);
        if (!v->passed && clock_mono_ms() < v->until_ms) {
                loop_timer_arm(v->timer, PAUSE_MS, 0);
                return;
        }
        if (!v->passed)
                print_faults(f);
        loop_stop(v->loop);
}

static int on_timer(struct loop *l, void *userdata)
{
        (void)l;
        return gate_doctor_start(((struct verification *)userdata)->doctor);
}

int gate_verify(const struct sidecar_config *config, int64_t limit_ms)
{
        struct verification v = {.until_ms = clock_mono_ms() + limit_ms,
                                 .tests_webhook = config->gate_probe_pod[0]};
        int r = loop_new("verification", &v.loop);

        if (r == 0)
                r = loop_add_timer(v.loop, on_timer, &v, &v.timer);
        if (r == 0)
                r = gate_doctor_new(v.loop, config, on_examined, &v, &v.doctor);
        if (r == 0) {
                loop_timer_arm(v.timer, 0, 0);
                r = loop_run(v.loop);
        }
        if (r < 0)
                printf("Cannot examine the gate: %s. Run this command in a pod of the chart.\n",
                       strerrordesc_np(-r));
        else if (v.passed)
                printf("The gate's configuration is verified.\n");
        else
                printf("The gate's configuration is NOT verified. If Kafka is down, set mode=warn, or give "
                       "helm the option --no-hooks.\n");
        (void)gate_doctor_free(v.doctor);
        (void)loop_timer_remove(v.timer);
        (void)loop_free(v.loop);
        return v.passed ? 0 : 1;
}
