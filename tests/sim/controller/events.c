#include "events.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/types.h>

#include "../search.h"
#include "base/arena.h"
#include "base/clock.h"
#include "base/metrics.h"
#include "base/slog.h"

#define HEAP_MAX      4096
#define START_MS      1000000
#define WALL_START_MS INT64_C(1700000000000)
#define SPIN_EVENTS   100000

int64_t time_ms;
struct process *current_process;
bool is_tracing;

static struct event *heap[HEAP_MAX + 1];
static size_t n_events, n_at_once;
static uint64_t next_order, random_state;
static struct arena memory;

/* --- the queue --- */

static bool is_earlier(const struct event *a, const struct event *b)
{
        return a->at_ms != b->at_ms ? a->at_ms < b->at_ms : a->order < b->order;
}

static void put(struct event *e, size_t at)
{
        heap[at] = e;
        e->heap_at = at;
}

static void settle(struct event *e, size_t at)
{
        for (; at > 1 && is_earlier(e, heap[at / 2]); at /= 2)
                put(heap[at / 2], at);
        for (size_t child = 2 * at; child <= n_events; child = 2 * at) {
                child += child < n_events && is_earlier(heap[child + 1], heap[child]);
                if (!is_earlier(heap[child], e))
                        break;
                put(heap[child], at);
                at = child;
        }
        put(e, at);
}

static bool is_deferred(const struct event *e)
{
        return e->deferred_node.next && list_linked(&e->deferred_node);
}

void event_cancel(struct event *e)
{
        size_t at = e->heap_at;

        if (is_deferred(e))
                list_remove(&e->deferred_node);
        if (at == 0)
                return;
        e->heap_at = 0;
        if (at != n_events--)
                settle(heap[n_events + 1], at);
}

void event_schedule(struct event *e, struct process *p, int64_t delay_ms, void (*fn)(struct event *e))
{
        event_cancel(e);
        assert(n_events < HEAP_MAX);
        e->at_ms = time_ms + MAX(delay_ms, INT64_C(0));
        e->order = next_order++;
        e->process = p;
        e->fn = fn;
        settle(e, ++n_events);
}

bool event_is_scheduled(const struct event *e)
{
        return e->heap_at > 0 || is_deferred(e);
}

bool events_step(void)
{
        struct event *e = heap[1];

        if (n_events == 0 || n_at_once > SPIN_EVENTS)
                return false;
        event_cancel(e);
        n_at_once = e->at_ms == time_ms ? n_at_once + 1 : 0;
        time_ms = e->at_ms;
        current_process = e->process;
        if (e->process && e->process->is_frozen)
                list_push_back(&e->process->deferred, &e->deferred_node);
        else
                e->fn(e);
        return true;
}

void events_reset(uint64_t seed)
{
        time_ms = START_MS;
        n_events = n_at_once = 0;
        next_order = 0;
        current_process = NULL;
        random_state = sim_seed(seed);
        arena_done(&memory);
        arena_init(&memory, 0);
}

void process_init(struct process *p, int32_t id)
{
        *p = (struct process){.id = id};
        list_init(&p->deferred);
}

void process_thaw(struct process *p)
{
        p->is_frozen = false;
        while (!list_empty(&p->deferred)) {
                struct event *e = list_entry(p->deferred.next, struct event, deferred_node);

                event_schedule(e, p, 0, e->fn);
        }
}

/* --- services --- */

int32_t draw(int32_t n)
{
        return sim_draw(&random_state, n);
}

void *scratch(size_t size)
{
        void *p = arena_alloc(&memory, 1, size);

        assert(p);
        return p;
}

static void begin_line(void)
{
        printf("%8.3f ", (double)(time_ms - START_MS) / 1000);
        if (current_process)
                printf("broker %d: ", (int)current_process->id);
}

void trace_line(const char *format, ...)
{
        va_list arguments;

        begin_line();
        va_start(arguments, format);
        (void)vprintf(format, arguments);
        va_end(arguments);
        printf("\n");
}

int64_t clock_mono_ms(void)
{
        return time_ms;
}

int64_t clock_mono_us(void)
{
        return time_ms * 1000;
}

int64_t clock_real_ms(void)
{
        return WALL_START_MS + time_ms;
}

/* The linker substitutes these. NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
enum slog_level __wrap_slog_level_now(void);
void __wrap_slog_emit(enum slog_level level, const char *event, const char *message,
                      const struct slog_field *f);
ssize_t __wrap_getrandom(void *out, size_t size, unsigned flags);
void __wrap_metrics_register(struct metric *m);
void __wrap_metrics_unregister(struct metric *m);

enum slog_level __wrap_slog_level_now(void)
{
        return is_tracing ? SLOG_INFO : SLOG_ERROR;
}

void __wrap_slog_emit(enum slog_level level, const char *event, const char *message,
                      const struct slog_field *f)
{
        (void)level;
        (void)message;
        if (!is_tracing)
                return;
        begin_line();
        printf("logs %s", event);
        for (; f->key; f++)
                if (f->type == SLOG_T_INT || f->type == SLOG_T_ERRNO)
                        printf(" %s=%" PRId64, f->key, f->num);
                else if (f->type == SLOG_T_STR && f->str && f->str[0])
                        printf(" %s=\"%.40s\"", f->key, f->str);
        printf("\n");
}

/* The maps request their hash seed once per program, so it must not depend on the first schedule. */
ssize_t __wrap_getrandom(void *out, size_t size, unsigned flags)
{
        for (size_t i = 0; i < size; i++)
                ((uint8_t *)out)[i] = flags ? 0 : (uint8_t)draw(256);
        return (ssize_t)size;
}

/* Several brokers share this program, and its one registry. */
void __wrap_metrics_register(struct metric *m)
{
        (void)m;
}

void __wrap_metrics_unregister(struct metric *m)
{
        (void)m;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
