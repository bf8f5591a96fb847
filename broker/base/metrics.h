/* Process-wide metrics, printed in Prometheus' text format. Registration happens at start-up on one thread;
 * updates come from any thread and are lock-free.
 *
 * A metric is a static variable: METRIC_COUNTER(name_c, "stepdown_x_total", "What it counts"), made known by
 * metrics_register(&name_c). Names follow Prometheus' rules; units are in names, and histograms print
 * seconds. */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/util.h"

enum metric_type {
        METRIC_T_COUNTER,
        METRIC_T_GAUGE,
        METRIC_T_HISTOGRAM,
        METRIC_T_CALLBACK, /* a gauge */
        METRIC_T_SECONDS,  /* a counter that is read, in microseconds, and printed in seconds */
        METRIC_T_TABLE,    /* gauges whose labels change; see metric_set_rows() */
};

#define METRIC_BUCKETS 20 /* histogram: powers of two of 100 µs … 52 s, in microseconds, and +Inf */

struct metric {
        enum metric_type type;
        const char *name, *help, *labels; /* labels: "api=\"Produce\"" or NULL */
        _Atomic int64_t value;            /* counter, gauge; histogram: sum */
        _Atomic int64_t bucket[METRIC_BUCKETS + 1];
        int64_t (*read)(void *userdata); /* the last two: safe on any thread; must not call into metrics */
        void *userdata;
        struct buf rows;
        bool has_names;     /* the rows name topics or groups */
        struct buf summary; /* replaces such rows for a client that may not read them */
        struct metric *next;
};

#define METRIC_COUNTER(var, metric_name, metric_help)                                                        \
        static struct metric var = {.type = METRIC_T_COUNTER, .name = metric_name, .help = metric_help}
#define METRIC_GAUGE(var, metric_name, metric_help)                                                          \
        static struct metric var = {.type = METRIC_T_GAUGE, .name = metric_name, .help = metric_help}
#define METRIC_HISTOGRAM(var, metric_name, metric_help)                                                      \
        static struct metric var = {.type = METRIC_T_HISTOGRAM, .name = metric_name, .help = metric_help}
#define METRIC_TABLE(var, metric_name, metric_help)                                                          \
        static struct metric var = {.type = METRIC_T_TABLE, .name = metric_name, .help = metric_help}

/* Rows with the same name are printed together. @m must outlive its registration; registering twice is
 * harmless. */
void metrics_register(struct metric *m);
void metrics_unregister(struct metric *m);
static inline void metric_add(struct metric *m, int64_t n)
{
        atomic_fetch_add_explicit(&m->value, n, memory_order_relaxed);
}
static inline void metric_set(struct metric *m, int64_t v)
{
        atomic_store_explicit(&m->value, v, memory_order_relaxed);
}
void metric_observe_us(struct metric *m, int64_t us);
/* Replaces all sample lines of a table. Takes over @rows. */
void metric_set_rows(struct metric *m, struct buf *rows);
/* The same for rows that name topics or groups. @summary names none, and is taken over too. */
void metric_set_named_rows(struct metric *m, struct buf *rows, struct buf *summary);
/* Appends @text as a label value. -EINVAL: it is not printable UTF-8; -ENOMEM. */
int metrics_escape_label(const char *text, size_t len, struct buf *out) must_check;
int metrics_print(bool with_names, struct buf *out) must_check; /* [any thread] */
