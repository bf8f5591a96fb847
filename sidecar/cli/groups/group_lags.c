#include "cli/groups/group_lags.h"

#include "wire/error.h"
#include "wire/offset_fetch.h"

#define GROUPS_PER_REQUEST 500

struct commit {
        struct offset_lookup at; /* first, so that commits sort like lookups */
        struct group_lag *owner;
};

static int compare_names(const void *name, const void *group)
{
        return wire_str_compare(*(const struct wire_str *)name, ((const struct group_lag *)group)->group);
}

static int take_commits(struct cluster *c, const struct offset_fetch_response_group *g,
                        struct group_lag *owner, struct buf *out)
{
        for (int32_t i = 0; owner && g->error_code == KAFKA_NONE && i < g->topics.n; i++) {
                const struct offset_fetch_response_topic *t = &g->topics.items[i];
                const struct wire_str name =
                        wire_str(arena_strndup(&c->arena, t->name.data, (size_t)t->name.len));

                for (int32_t k = 0; k < t->partitions.n; k++) {
                        const struct offset_fetch_response_partition *p = &t->partitions.items[k];
                        const struct commit one = {
                                {name, p->partition_index, p->error_code == KAFKA_NONE, p->committed_offset},
                                owner};

                        if ((one.at.offset >= 0 || !one.at.answered) &&
                            (!name.data || buf_append(out, &one, sizeof(one)) < 0))
                                return -ENOMEM;
                }
        }
        return 0;
}

/* A coordinator that fails leaves its groups without commits, and so with an unknown lag. */
static int ask_coordinator(struct cluster *c, const struct metadata_response_broker *b,
                           struct group_lag *groups, size_t n, struct buf *out)
{
        struct offset_fetch_request req = {
                .groups.items = WIRE_NEW(&c->arena, offset_fetch_request_group, GROUPS_PER_REQUEST)};
        int r = req.groups.items ? 0 : -ENOMEM;

        for (size_t i = 0; r == 0 && i < n;) {
                struct offset_fetch_response *res;

                for (req.groups.n = 0; i < n && req.groups.n < GROUPS_PER_REQUEST; i++)
                        if (groups[i].coordinator == b->node_id) {
                                req.groups.items[req.groups.n].group_id = groups[i].group;
                                req.groups.items[req.groups.n++].topics.n = -1;
                        }
                if (req.groups.n == 0 || kafka_admin_ask_broker(&c->kafka, b, wire_api_find(KEY_OFFSET_FETCH),
                                                                8, &req, (void **)&res) < 0)
                        break;
                for (int32_t k = 0; r == 0 && k < res->groups.n; k++)
                        r = take_commits(c, &res->groups.items[k],
                                         bsearch(&res->groups.items[k].group_id, groups, n, sizeof(*groups),
                                                 compare_names),
                                         out);
        }
        return r;
}

static int add_up(struct cluster *c, struct commit *commits, size_t n)
{
        struct offset_lookup *ends = arena_alloc(&c->arena, n, sizeof(*ends));
        size_t n_ends = 0;

        if (!ends)
                return -ENOMEM;
        qsort(commits, n, sizeof(*commits), group_compare_partitions);
        for (size_t i = 0; i < n; i++) {
                commits[i].owner->lag = 0;
                if (i == 0 || group_compare_partitions(&commits[i], &commits[i - 1]) != 0)
                        ends[n_ends++] = (struct offset_lookup){commits[i].at.topic, commits[i].at.partition,
                                                                false, OFFSET_UNKNOWN};
        }
        (void)!group_look_up_offsets(c, TIMESTAMP_LATEST, ends, n_ends); /* what it misses stays unknown */
        for (size_t i = 0; i < n; i++) {
                int64_t *total = &commits[i].owner->lag, lag;

                ends += group_compare_partitions(&commits[i], ends) != 0;
                lag = lag_between(commits[i].at.offset, ends->offset);
                *total = *total < 0 || lag < 0 ? OFFSET_UNKNOWN : *total + MIN(lag, INT64_MAX - *total);
        }
        return 0;
}

int group_lags_find(struct cluster *c, const struct metadata_response *m, struct group_lag *groups, size_t n)
{
        cleanup_with(buf_donep) struct buf commits = {0};
        int r = 0;

        for (size_t i = 0; i < n; i++)
                groups[i].lag = OFFSET_UNKNOWN;
        for (int32_t i = 0; r == 0 && i < m->brokers.n; i++)
                r = ask_coordinator(c, &m->brokers.items[i], groups, n, &commits);
        return r < 0 || commits.len == 0
                       ? r
                       : add_up(c, (struct commit *)commits.data, commits.len / sizeof(struct commit));
}
