/* The loads that a partition's fetches wait for. The end of a load counts as a change of the partition, so
 * it wakes those fetches as an append would. The load stays listed until its records have been read. */
#include "base/clock.h"
#include "log/cache_load.h"
#include "replica/partition_internal.h"

#define MAX_LOADS 8   /* a further reader retries when one of them ends */
#define PROMPT_MS 100 /* a reader that misses again so soon needs more, and has lost nothing */

/* A cold read may need each of these, in this order. */
enum load_step { STEP_NAME, STEP_INDEX, STEP_HEADERS, STEP_RECORDS };

struct fetch_load {
        struct list node;    /* the partition's lock */
        struct partition *p; /* a reference while it is under way; otherwise NULL */
        int64_t offset;
        int64_t bytes; /* of records */
        int64_t done_ms;
        enum load_step step;
};

static enum load_step step_of(const struct cache_miss *miss)
{
        if (miss->only_name)
                return STEP_NAME;
        if (miss->file != SEGMENT_FILE_LOG)
                return STEP_INDEX;
        return miss->streams ? STEP_RECORDS : STEP_HEADERS;
}

static struct fetch_load *find_load(const struct partition *p, int64_t offset)
{
        list_for_each (it, &p->loads)
                if (list_entry(it, struct fetch_load, node)->offset == offset)
                        return list_entry(it, struct fetch_load, node);
        return NULL;
}

static void load_free(struct fetch_load *load)
{
        list_remove(&load->node);
        free(load);
}

static void on_loaded(void *userdata)
{
        struct fetch_load *load = userdata;
        cleanup_with(partition_unrefp) struct partition *p = load->p;

        pthread_mutex_lock(&p->lock);
        load->p = NULL;
        load->done_ms = clock_mono_ms();
        partition_changed(p);
        pthread_mutex_unlock(&p->lock);
        (void)purgatory_check(&p->fetch_key);
}

void partition_load_state(const struct partition *p, int64_t offset, struct partition_fetch_state *ret)
{
        const struct fetch_load *load = find_load(p, offset);

        ret->load = !load ? LOAD_NONE : load->p ? LOAD_UNDER_WAY : LOAD_DONE;
        ret->load_bytes = load ? load->bytes : 0;
}

bool partition_load_was_in_vain(const struct partition *p, int64_t offset, const struct cache_miss *miss)
{
        const struct fetch_load *load = find_load(p, offset);

        if (!load || load->p || clock_mono_ms() - load->done_ms < PROMPT_MS)
                return false;
        return step_of(miss) <= load->step;
}

void partition_use_load(struct partition *p, int64_t offset)
{
        struct fetch_load *load = find_load(p, offset);

        if (load && !load->p)
                load_free(load);
}

/* The oldest load that is done may be for a reader that has gone. */
static bool make_room(struct partition *p)
{
        struct fetch_load *oldest_done = NULL;
        size_t n = 0;

        list_for_each (it, &p->loads) {
                struct fetch_load *load = list_entry(it, struct fetch_load, node);

                n++;
                if (!oldest_done && !load->p)
                        oldest_done = load;
        }
        if (n >= MAX_LOADS && oldest_done)
                load_free(oldest_done);
        return n < MAX_LOADS || oldest_done;
}

void partition_start_load(struct partition *p, int64_t offset, struct cache_miss *miss)
{
        struct fetch_load *load = NULL;

        partition_use_load(p, offset);
        if (!find_load(p, offset) && make_room(p))
                load = malloc(sizeof(*load));
        if (!load) {
                cache_miss_done(miss);
                return;
        }
        *load = (struct fetch_load){.p = partition_ref(p),
                                    .offset = offset,
                                    .bytes = miss->streams ? miss->len : 0,
                                    .step = step_of(miss)};
        if (cache_load_start(miss, on_loaded, load) < 0) {
                (void)partition_unref(p); /* not the last: the caller has one */
                free(load);
                return;
        }
        list_push_back(&p->loads, &load->node);
}

void partition_forget_loads(struct partition *p)
{
        list_for_each_safe (it, tmp, &p->loads)
                load_free(list_entry(it, struct fetch_load, node));
}
