/* The loads that a partition's fetches wait for. The end of a load counts as a change of the partition, so
 * it wakes those fetches as an append would. */
#include "log/cache_load.h"
#include "replica/partition_internal.h"

#define MAX_LOADS 8 /* a further reader retries when one of them ends */

struct fetch_load {
        struct list node;    /* the partition's lock */
        struct partition *p; /* a reference */
        int64_t offset;
};

static void on_loaded(void *userdata)
{
        cleanup_with(freep) struct fetch_load *load = userdata;
        cleanup_with(partition_unrefp) struct partition *p = load->p;

        pthread_mutex_lock(&p->lock);
        list_remove(&load->node);
        partition_changed(p);
        pthread_mutex_unlock(&p->lock);
        (void)purgatory_check(&p->fetch_key);
}

bool partition_awaits_disk(const struct partition *p, int64_t offset)
{
        list_for_each (it, &p->loads)
                if (list_entry(it, struct fetch_load, node)->offset == offset)
                        return true;
        return false;
}

void partition_start_load(struct partition *p, int64_t offset, struct cache_miss *miss)
{
        struct fetch_load *load = NULL;
        size_t n = 0;

        list_for_each (it, &p->loads)
                n++;
        if (n < MAX_LOADS && !partition_awaits_disk(p, offset))
                load = malloc(sizeof(*load));
        if (!load) {
                cache_miss_done(miss);
                return;
        }
        *load = (struct fetch_load){.p = partition_ref(p), .offset = offset};
        if (cache_load_start(miss, on_loaded, load) < 0) {
                (void)partition_unref(p); /* not the last: the caller has one */
                free(load);
                return;
        }
        list_push_back(&p->loads, &load->node);
}
