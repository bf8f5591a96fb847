#include "txn/partitions.h"

#include <errno.h>

int txn_list_from_topics(const struct txn_topic *topics, int32_t n, struct arena *a,
                         struct txn_partition_list *ret)
{
        struct txn_partition_list l = {0};
        size_t total = 0;

        for (int32_t i = 0; i < n; i++)
                total += (size_t)topics[i].partitions.n;
        l.items = arena_alloc(a, total + 1, sizeof(*l.items));
        if (!l.items)
                return -ENOMEM;
        for (int32_t i = 0; i < n; i++)
                for (int32_t k = 0; k < topics[i].partitions.n; k++)
                        l.items[l.n++] = (struct txn_partition){.topic = topics[i].name,
                                                                .index = topics[i].partitions.items[k]};
        *ret = l;
        return 0;
}

static bool begins_topic(struct txn_partition_list l, int32_t i)
{
        return i == 0 || !wire_str_same(l.items[i].topic, l.items[i - 1].topic);
}

static size_t count_topics(struct txn_partition_list l)
{
        size_t n = 0;

        for (int32_t i = 0; i < l.n; i++)
                n += begins_topic(l, i);
        return n;
}

int txn_list_to_topics(struct txn_partition_list l, struct arena *a, struct txn_topic **ret, int32_t *ret_n)
{
        struct txn_topic *topics = WIRE_NEW(a, txn_topic, count_topics(l));
        int32_t *indexes = arena_alloc(a, (size_t)l.n + 1, sizeof(*indexes)), n = 0;

        if (!topics || !indexes)
                return -ENOMEM;
        for (int32_t i = 0; i < l.n; i++) {
                if (begins_topic(l, i))
                        topics[n++] = (struct txn_topic){l.items[i].topic, {&indexes[i], 0}};
                indexes[i] = l.items[i].index;
                topics[n - 1].partitions.n++;
        }
        *ret = topics;
        *ret_n = n;
        return 0;
}

int txn_list_to_results(struct txn_partition_list l, struct arena *a, struct txn_topic_result **ret,
                        int32_t *ret_n)
{
        struct txn_topic_result *topics = WIRE_NEW(a, txn_topic_result, count_topics(l));
        struct txn_partition_result *results = WIRE_NEW(a, txn_partition_result, (size_t)l.n);
        int32_t n = 0;

        if (!topics || !results)
                return -ENOMEM;
        for (int32_t i = 0; i < l.n; i++) {
                if (begins_topic(l, i))
                        topics[n++] = (struct txn_topic_result){l.items[i].topic, {&results[i], 0}};
                results[i] = (struct txn_partition_result){l.items[i].index, l.items[i].error};
                topics[n - 1].partitions.n++;
        }
        *ret = topics;
        *ret_n = n;
        return 0;
}

int txn_list_suspects_to_topics(struct txn_partition_list l, struct arena *a, struct txn_topic **ret,
                                int32_t *ret_n)
{
        struct txn_partition_list suspects = {arena_alloc(a, (size_t)l.n + 1, sizeof(*l.items)), 0};

        if (!suspects.items)
                return -ENOMEM;
        for (int32_t i = 0; i < l.n; i++)
                if (l.items[i].is_suspect)
                        suspects.items[suspects.n++] = l.items[i];
        return txn_list_to_topics(suspects, a, ret, ret_n);
}

int txn_list_mark_suspects(struct txn_partition_list l, const struct txn_topic *topics, int32_t n,
                           struct arena *a)
{
        struct txn_partition_list suspects;

        if (n <= 0)
                return 0;
        if (txn_list_from_topics(topics, n, a, &suspects) < 0)
                return -ENOMEM;
        txn_list_sort(suspects);
        for (int32_t i = 0; i < l.n; i++)
                l.items[i].is_suspect = txn_list_find(suspects, l.items[i].topic, l.items[i].index);
        return 0;
}

void txn_list_set_error(struct txn_partition_list l, int16_t error)
{
        for (int32_t i = 0; i < l.n; i++)
                l.items[i].error = error;
}

static int compare(const void *a, const void *b)
{
        const struct txn_partition *x = a, *y = b;
        int order = wire_str_compare(x->topic, y->topic);

        return order != 0 ? order : (x->index > y->index) - (x->index < y->index);
}

void txn_list_sort(struct txn_partition_list l)
{
        if (l.n > 0)
                qsort(l.items, (size_t)l.n, sizeof(*l.items), compare);
}

struct txn_partition *txn_list_find(struct txn_partition_list sorted, struct wire_str topic, int32_t index)
{
        const struct txn_partition key = {.topic = topic, .index = index};

        return sorted.n > 0 ? bsearch(&key, sorted.items, (size_t)sorted.n, sizeof(key), compare) : NULL;
}

/* Copies the names of the items from @first on, and drops the repeated items among them. */
static int adopt(struct txn_partition_set *s, int32_t first)
{
        struct txn_partition *items = s->list.items;
        int32_t n = first;

        txn_list_sort((struct txn_partition_list){items + first, s->list.n - first});
        for (int32_t i = first; i < s->list.n; i++) {
                struct txn_partition p = items[i];
                bool same_topic = n > first && wire_str_same(items[n - 1].topic, p.topic);

                if (same_topic && items[n - 1].index == p.index)
                        continue;
                p.topic.data = same_topic ? items[n - 1].topic.data
                                          : arena_strndup(&s->names, p.topic.data, (size_t)p.topic.len);
                if (!p.topic.data)
                        return -ENOMEM;
                items[n++] = p;
        }
        s->list.n = n;
        return 0;
}

int txn_set_add(struct txn_partition_set *s, struct txn_partition_list more)
{
        struct txn_partition_list before = {NULL, s->list.n};
        int r;

        if (more.n == 0)
                return 0;
        before.items = reallocarray(s->list.items, (size_t)before.n + (size_t)more.n, sizeof(*before.items));
        if (!before.items)
                return -ENOMEM;
        s->list.items = before.items;
        for (int32_t i = 0; i < more.n; i++)
                if (!txn_list_find(before, more.items[i].topic, more.items[i].index))
                        s->list.items[s->list.n++] =
                                (struct txn_partition){.topic = more.items[i].topic,
                                                       .index = more.items[i].index,
                                                       .is_unwritten = !more.items[i].skips_verification};
        r = adopt(s, before.n);
        if (r < 0)
                return r;
        txn_list_sort(s->list);
        /* The request may have repeated one partition a million times. */
        before.items = reallocarray(s->list.items, (size_t)s->list.n, sizeof(*before.items));
        if (before.items)
                s->list.items = before.items;
        return s->list.n - before.n;
}

void txn_set_done(struct txn_partition_set *s)
{
        free(s->list.items);
        s->list = (struct txn_partition_list){0};
        arena_done(&s->names);
}
