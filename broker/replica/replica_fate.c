#include "replica/replica_fate.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "base/slog.h"
#include "replica/stale.h"
#include "wire/error.h"

static int16_t delete_log(struct replica_manager *m, struct wire_str topic, int32_t index)
{
        char name[TOPIC_NAME_SIZE];
        int r;

        if (topic.len < 1 || topic.len >= TOPIC_NAME_SIZE)
                return KAFKA_INVALID_TOPIC_EXCEPTION;
        memcpy(name, topic.data, (size_t)topic.len);
        name[topic.len] = '\0';
        r = log_manager_delete(m->logs, name, index);
        if (r == 0 || r == -ENOENT)
                return KAFKA_NONE;
        slog_error("replica-not-deleted", "cannot remove the log of a deleted replica", SL_STR("topic", name),
                   SL_INT("partition", index), SL_ERR(r));
        return KAFKA_STORAGE_ERROR;
}

/* The fetcher first, then the state, then those who wait (KAFKA-10371, 9198). */
static int16_t carry_out(struct replica_manager *m, struct partition *p, enum fate fate, int32_t leader_epoch)
{
        bool deletes = fate == FATE_DELETE;
        int16_t error;

        assert(fate != FATE_SET_ASIDE); /* only LeaderAndIsr leads to that */
        if (fate == FATE_UNCHANGED)
                return KAFKA_NONE;
        error = partition_stop(p, leader_epoch);
        if (error == KAFKA_FENCED_LEADER_EPOCH)
                stale_refused(STALE_OF_LEADER);
        if (error == KAFKA_FENCED_LEADER_EPOCH || (error != KAFKA_NONE && !deletes))
                return error; /* I12: a late request never deletes a newer replica (KAFKA-9539) */
        fetchers_want(fetchers_of(m->fetchers, p), p, -1, leader_epoch);
        if (deletes) {
                replica_remove(m, p);
                partition_detach_log(p);
        }
        replica_check_waiting(p);
        return deletes ? delete_log(m, wire_str(p->topic), p->index) : KAFKA_NONE;
}

int16_t replica_settle(struct replica_manager *m, struct wire_str topic, int32_t index, int32_t leader_epoch,
                       const struct fate_evidence *e)
{
        cleanup_with(partition_unrefp) struct partition *p = replica_find(m, topic, index);

        if (p)
                return carry_out(m, p, partition_fate(p, e), leader_epoch);
        /* An earlier attempt may have removed the partition, and failed to delete its log. */
        return e->news == NEWS_DELETION_ORDERED ? delete_log(m, topic, index) : KAFKA_NONE;
}

int replica_settle_topic(struct replica_manager *m, struct wire_str topic, const struct fate_evidence *e)
{
        struct replica_snapshot s;
        int r = replica_snapshot(m, &s);

        if (r < 0)
                return r;
        for (size_t i = 0; i < s.n; i++) {
                enum fate fate = wire_str_equal(topic, s.items[i]->topic) ? partition_fate(s.items[i], e)
                                                                          : FATE_UNCHANGED;

                if (carry_out(m, s.items[i], fate, -1) != KAFKA_NONE && fate == FATE_DELETE)
                        r = -EIO;
        }
        replica_snapshot_free(&s);
        return r;
}

int replica_manager_delete_topic(struct replica_manager *m, const char *topic, const struct uuid *id)
{
        int r = replica_settle_topic(m, wire_str(topic),
                                     &(struct fate_evidence){.news = NEWS_TOPIC_DELETED, .topic_id = *id});

        return log_manager_lost_logs(m->logs) ? -EIO : r;
}

int replica_manager_retain(struct replica_manager *m, const struct map *topics)
{
        struct replica_snapshot s;
        int r = replica_snapshot(m, &s);

        if (r < 0)
                return r;
        for (size_t i = 0; i < s.n; i++)
                if (!map_get_str(topics, s.items[i]->topic))
                        (void)carry_out(m, s.items[i],
                                        partition_fate(s.items[i],
                                                       &(struct fate_evidence){.news = NEWS_NAME_UNLISTED}),
                                        -1);
        replica_snapshot_free(&s);
        return 0;
}

void replica_settle_stray(struct replica_manager *m, const struct update_metadata_request_topic_state *t,
                          const struct update_metadata_request_partition_state *s)
{
        bool is_unassigned =
                s->leader >= 0 && !ids_contain(s->replicas.items, s->replicas.n, m->options.broker_id);
        cleanup_with(partition_unrefp) struct partition *p =
                is_unassigned ? replica_find(m, t->topic_name, s->partition_index) : NULL;

        if (!p)
                return;

        enum fate fate = partition_fate(
                p, &(struct fate_evidence){NEWS_UNASSIGNED, t->topic_id, s->leader_epoch, s->was_removed});
        int16_t error = carry_out(m, p, fate, -1);

        if (fate == FATE_DELETE)
                slog_notice("stray-replica", "deleting a replica that was reassigned to other brokers",
                            SL_STR("topic", p->topic), SL_INT("partition", p->index),
                            SL_STR("code", kafka_error_name(error)));
        if (fate == FATE_STOP && p->log && !p->is_reported_stray) {
                p->is_reported_stray = true;
                slog_warning("stray-replica-kept",
                             "this broker is no replica of the partition, but no reassignment records its "
                             "removal. "
                             "If the assignment is right, delete the directory while the broker is stopped",
                             SL_STR("topic", p->topic), SL_INT("partition", p->index),
                             SL_STR("dir", partition_log_dir(p->log)));
        }
}
