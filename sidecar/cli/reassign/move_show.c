#include "cli/reassign/move_show.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "cli/common/json_out.h"
#include "cli/common/table.h"
#include "cli/common/terminal.h"

#define BAR_CELLS 20
#define STALL_MS  20000
#define REPEAT_MS 30000 /* a log gets an unchanged line again at this interval */

static void print_replicas(const char *label, const struct znode_partition *p)
{
        for (size_t i = 0; i < p->n_replicas; i++)
                printf("%s%d", i > 0 ? "," : label, p->replicas[i]);
}

void move_show_plan(const struct decommission_plan *p)
{
        for (size_t i = 0; i < p->moves.n; i++) {
                printf("%s-%d", p->moves.items[i].topic, p->moves.items[i].partition);
                print_replicas(": ", &p->before.items[i]);
                print_replicas(" -> ", &p->moves.items[i]);
                putchar('\n');
        }
}

json_t *move_show_plan_json(json_t *j, const struct decommission_plan *p, const struct reassign_size *size,
                            int64_t rate)
{
        json_t *list = json_array();

        for (size_t i = 0; i < p->moves.n; i++) {
                const struct znode_partition *from = &p->before.items[i], *to = &p->moves.items[i];

                (void)json_array_append_new(
                        list,
                        json_pack("{s:s, s:i, s:o, s:o}", "topic", to->topic, "partition", to->partition,
                                  "before", json_of_ids(from->replicas, (int32_t)from->n_replicas),
                                  "replicas", json_of_ids(to->replicas, (int32_t)to->n_replicas)));
        }
        (void)json_object_set_new(j, "partitions", list);
        (void)json_object_set_new(j, "copies", reassign_size_json(size, rate));
        return j;
}

/* By bytes where they are known, because one large partition may be most of the work. */
static double fraction_done(struct move_progress *s, size_t remaining)
{
        s->peak_bytes = MAX(s->peak_bytes, s->bytes);
        s->peak_partitions = MAX(s->peak_partitions, remaining);
        if (remaining == 0)
                return 1;
        return 1 - (s->bytes > 0 ? (double)s->bytes / (double)s->peak_bytes
                                 : (double)remaining / (double)s->peak_partitions);
}

/* Kafka's protocol does not tell why a replica stays out of the ISR, so the text has the usual causes. */
static void explain_stall(struct move_progress *s, const struct decommission_plan *p, double fraction,
                          char *out, size_t size)
{
        if (s->best_ms == 0 || fraction > s->best_fraction || p->awaited < 0) {
                s->best_fraction = fraction;
                s->best_ms = clock_mono_ms();
        }
        if (clock_mono_ms() - s->best_ms >= STALL_MS)
                (void)snprintf(
                        out, size,
                        "no progress on broker %d: if stepdown cluster shows it as drained or unhealthy, "
                        "undo the drain, or repair or decommission it; otherwise raise --throttle above the "
                        "write rate",
                        p->awaited);
}

void move_progress_show(struct move_progress *s, const struct decommission_plan *p, size_t n_moving)
{
        char line[sizeof(s->line)], bar[BAR_CELLS + 1] = "", bytes[32], to_copy[48] = "", waiting[80] = "";
        double fraction = fraction_done(s, p->remaining);
        char stall[256] = "";
        const char *problem = p->problem[0] ? p->problem : stall;

        explain_stall(s, p, fraction, stall, sizeof(stall));
        memset(bar, '-', BAR_CELLS);
        memset(bar, '#', (size_t)(fraction * BAR_CELLS));
        format_bytes(s->bytes, bytes);
        if (s->bytes > 0 && p->remaining > 0)
                (void)snprintf(to_copy, sizeof(to_copy), ", %s to copy", bytes);
        if (p->unrelated > 0)
                (void)snprintf(waiting, sizeof(waiting), "; waiting for %zu other reassignment(s)",
                               p->unrelated);
        (void)snprintf(line, sizeof(line), "[%s] partitions remaining: %zu (%zu moving)%s%s%s%s", bar,
                       p->remaining, n_moving - p->unrelated, to_copy, waiting, problem[0] ? "; " : "",
                       problem);
        if (strcmp(line, s->line) == 0 && clock_mono_ms() - s->line_ms < REPEAT_MS)
                return;
        memcpy(s->line, line, sizeof(line));
        s->line_ms = clock_mono_ms();
        (void)fflush(stdout);
        /* The cause of a wait must not be truncated, so it gets a line of its own. */
        if (terminal_is_live(s->fd) && !problem[0] && p->unrelated == 0) {
                (void)dprintf(s->fd, "\r\033[K%.*s", terminal_fit(line, terminal_size(s->fd).ws_col), line);
                s->is_open = true;
                return;
        }
        move_progress_close(s);
        (void)dprintf(s->fd, "%s\n", line);
}

void move_progress_close(struct move_progress *s)
{
        if (s->is_open)
                (void)dprintf(s->fd, "\n");
        s->is_open = false;
}
