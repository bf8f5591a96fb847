#include "cli/reassign/reassign_list.h"

#include <errno.h>

#include "cli/common/json_out.h"
#include "cli/common/table.h"
#include "cli/kafka/log_dirs.h"
#include "cli/reassign/reassign_kafka.h"

static json_t *row_of(const struct reassign_moving *x, const struct metadata_response *m,
                      const struct log_dirs *dirs)
{
        const struct metadata_response_topic *t = cluster_topic(m, x->topic);
        const struct metadata_response_partition *p = t ? cluster_partition(t, x->partition) : NULL;
        int64_t size = p ? log_dirs_size(dirs, t->name, x->partition, p->leader_id) : -1;
        int64_t remaining = size < 0 ? -1 : 0;

        for (size_t i = 0; remaining >= 0 && i < x->n_adding; i++) {
                int64_t copied = log_dirs_size(dirs, wire_str(x->topic), x->partition, x->adding[i]);

                remaining = copied < 0 ? -1 : remaining + MAX(size - copied, INT64_C(0));
        }
        return json_pack("{s:o, s:i, s:o, s:o, s:o, s:o, s:o}", "topic", json_out_str(wire_str(x->topic)),
                         "partition", x->partition, "replicas",
                         json_of_ids(x->replicas, (int32_t)x->n_replicas), "adding",
                         json_of_ids(x->adding, (int32_t)x->n_adding), "removing",
                         json_of_ids(x->removing, (int32_t)x->n_removing), "size_bytes", json_out_count(size),
                         "remaining_bytes", json_out_count(remaining));
}

int reassign_list(struct cluster *c)
{
        cleanup_with(log_dirs_done) struct log_dirs dirs = {0};
        json_auto_t *rows = json_array();
        struct metadata_response *m = NULL;
        struct reassign_moving *moving;
        size_t n = 0;
        int r = cluster_moving(c, &moving, &n);

        if (r == 0 && n > 0)
                r = cluster_metadata(c, NULL, &m);
        if (r == 0 && n > 0)
                r = log_dirs_ask(c, m, NULL, &dirs);
        for (size_t i = 0; r == 0 && i < n; i++)
                r = json_array_append_new(rows, row_of(&moving[i], m, &dirs)) < 0 ? -ENOMEM : 0;
        if (r < 0) /* a rejection is not an unavailable cluster */
                return cluster_fail(c, r == -EPROTO ? -EPERM : r);
        if (c->o->json)
                json_out_print(json_pack("{s:O}", "reassignments", rows));
        else if (n == 0)
                puts("no reassignment is in progress");
        else
                TABLE_PRINT(rows, "topic", "partition", "replicas", "adding", "removing", "size_bytes",
                            "remaining_bytes");
        return CLI_OK;
}
