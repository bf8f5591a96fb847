/* Replication: each follower has one fetch in flight with each of its leaders, which waits there for records.
 * A message on a broken link, or to a broker that is down, waits for lanes_resume(). */
#include "replica/follower_core.h"
#include "wire/error.h"
#include "world.h"

#define WAIT_MS  2000 /* of an idle session */
#define RETRY_MS 100

static void send_fetch(struct lane *lane);

/* The largest epoch up to @epoch in the log, and where it ends. As epoch_cache_end_offset() does, it returns
 * @epoch itself if the log has only later ones. */
static int32_t find_epoch(const struct replica *r, int32_t epoch, int32_t *ret_end)
{
        int32_t end = r->end;

        while (end > 0 && r->log[end - 1].epoch > epoch)
                end--;
        *ret_end = end;
        return end > 0 ? r->log[end - 1].epoch : epoch;
}

/* --- the follower --- */

static void truncate_log(struct replica *r, int32_t partition, const struct lane_entry *e)
{
        const struct follower_log log = {.end_offset = r->end, .hw = r->hw};
        int32_t own_end, own_epoch = find_epoch(r, e->diverging_epoch, &own_end);
        int64_t end =
                follower_truncation_offset(&log, e->diverging_epoch, e->diverging_end, own_epoch, own_end);

        if (!follower_may_truncate(&log, end, replica_last_epoch(r), r->m.unclean_epoch))
                judge_fail("committed-loss", "partition %d is to be truncated below its high watermark",
                           (int)partition);
        trace("truncates partition %d from %d to %d", (int)partition, (int)r->end, (int)end);
        r->end = (int32_t)end;
        r->hw = MIN(r->hw, end);
}

static void take_entry(const struct lane *lane, int32_t partition)
{
        const struct lane_entry *e = &lane->entries[partition];
        struct replica *r = &lane->follower->replicas[partition];
        enum follower_action action;

        if (!e->is_used || !r->m.fetches || r->m.leader_epoch != e->leader_epoch)
                return;
        action = follower_on_answer(
                &(struct follower_log){.end_offset = r->end, .hw = r->hw},
                &(struct follower_answer){e->error, e->diverging_epoch, e->diverging_end, e->offset});
        if (action == FOLLOWER_TRUNCATE)
                truncate_log(r, partition, e);
        if (action != FOLLOWER_APPEND)
                return;
        for (int32_t i = 0; i < e->n_records; i++) {
                r->log[r->end] = e->records[i];
                r->log[r->end++].stored_ms = time_ms;
        }
        r->hw = follower_high_watermark(&(struct follower_log){.end_offset = r->end, .hw = r->hw}, e->hw);
        r->m.copied_unprotected_end = e->has_unprotected ? r->end : 0;
}

static void on_response(struct event *event)
{
        struct lane *lane = container_of(event, struct lane, event);

        if (!link_works(lane->follower->id, lane->leader->id))
                return;
        for_each_partition (p)
                take_entry(lane, p);
        send_fetch(lane);
}

/* --- the leader --- */

static void check_entry(const struct lane *lane, int32_t partition, struct lane_entry *e)
{
        const struct replica *r = &lane->leader->replicas[partition];
        int32_t epoch;

        e->diverging_epoch = -1;
        if (e->leader_epoch != r->m.leader_epoch)
                e->error = e->leader_epoch < r->m.leader_epoch ? KAFKA_FENCED_LEADER_EPOCH
                                                               : KAFKA_UNKNOWN_LEADER_EPOCH;
        else if (r->m.role != ROLE_LEADER)
                e->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
        if (e->error != KAFKA_NONE || e->offset == 0)
                return;
        epoch = find_epoch(r, e->last_epoch, &e->diverging_end);
        if (epoch != e->last_epoch || e->diverging_end < e->offset)
                e->diverging_epoch = epoch;
}

static bool is_sound(const struct lane_entry *e)
{
        return e->is_used && e->error == KAFKA_NONE && e->diverging_epoch < 0;
}

/* Returns the number of large records, of which a response has one per partition. */
static int fill_entry(const struct lane *lane, int32_t partition, struct lane_entry *e)
{
        const struct replica *r = &lane->leader->replicas[partition];
        int n_large = 0;

        if (is_sound(e))
                check_entry(lane, partition, e);
        if (!is_sound(e))
                return 0;
        e->hw = r->hw;
        e->has_unprotected = leader_has_unprotected(&r->m.leader);
        while (e->offset + e->n_records < r->end && e->n_records < (int32_t)ARRAY_SIZE(e->records) &&
               n_large + r->log[e->offset + e->n_records].is_large <= 1) {
                e->records[e->n_records] = r->log[e->offset + e->n_records];
                n_large += e->records[e->n_records++].is_large;
        }
        return n_large;
}

static struct link *link_of(const struct lane *lane)
{
        return links_get(&lane->leader->links, lane->follower->id);
}

static void on_wait_over(struct event *event)
{
        struct lane *lane = container_of(event, struct lane, event);
        int n_large = 0;

        for_each_partition (p)
                n_large += fill_entry(lane, p, &lane->entries[p]);
        lane->state = LANE_TO_FOLLOWER;
        lane->response_life = lane->leader->life;
        lane->response = link_on_send(link_of(lane), (int64_t)n_large * LARGE_BYTES, time_ms * 1000);
        event_schedule(event, &lane->follower->process,
                       1 + n_large * link_ms_per_large_record(lane->follower->id), on_response);
}

/* Returns how long the fetch may wait for the sake of this partition. */
static int64_t note_fetch(const struct lane *lane, int32_t partition, struct lane_entry *e)
{
        struct broker *b = lane->leader;
        struct replica *r = &b->replicas[partition];
        struct leader_effects effects;

        check_entry(lane, partition, e);
        if (!is_sound(e))
                return e->error != KAFKA_NONE ? RETRY_MS : 0;
        r->m.leader.may_commit = zk_lease_valid(b->zk);
        if (leader_on_fetch(&r->m.leader,
                            &(struct leader_fetch){.follower_id = lane->follower->id,
                                                   .offset = e->offset,
                                                   .broker_epoch = lane->follower_epoch,
                                                   .now_ms = time_ms,
                                                   .draining = b->draining[lane->follower->id],
                                                   .pressure = write_window_pressure(&r->m.window, time_ms)},
                            &effects) < 0) {
                e->error = KAFKA_UNKNOWN_LEADER_EPOCH;
                return RETRY_MS;
        }
        write_window_on_lap(&r->m.window, &r->m.leader, lane->follower->id, &effects.lap, time_ms);
        replica_perform(b, partition, &effects);
        return e->offset < r->end ? 0 : WAIT_MS;
}

static void on_request(struct event *event)
{
        struct lane *lane = container_of(event, struct lane, event);
        int64_t wait_ms = WAIT_MS;

        if (!lane->leader->runs || !link_works(lane->follower->id, lane->leader->id))
                return;
        link_of(lane)->fetched_ms = time_ms;
        if (lane->response_life == lane->leader->life)
                link_on_fetch(link_of(lane), &lane->response, (struct link_limits){.lag_max_ms = LAG_MAX_MS},
                              time_ms * 1000);
        lane->response = (struct link_response){0};
        for_each_partition (p)
                if (lane->entries[p].is_used)
                        wait_ms = MIN(wait_ms, note_fetch(lane, p, &lane->entries[p]));
        lane->state = LANE_HELD;
        event_schedule(event, &lane->leader->process, wait_ms, on_wait_over);
}

/* --- sessions --- */

static void send_fetch(struct lane *lane)
{
        lane->state = LANE_IDLE;
        lane->follower_epoch = lane->follower->epoch;
        event_cancel(&lane->event);
        for_each_partition (p) {
                const struct replica *r = &lane->follower->replicas[p];
                struct lane_entry *e = &lane->entries[p];

                e->is_used = r->m.fetches && r->m.leader_id == lane->leader->id;
                e->leader_epoch = r->m.leader_epoch;
                e->offset = r->end;
                e->last_epoch = replica_last_epoch(r);
                e->error = KAFKA_NONE;
                e->n_records = 0;
                if (e->is_used)
                        lane->state = LANE_TO_LEADER;
        }
        if (lane->state == LANE_TO_LEADER)
                event_schedule(&lane->event, &lane->leader->process, 1, on_request);
}

void lanes_update(struct broker *follower)
{
        for_each_broker (leader) {
                struct lane *lane = &follower->lanes[leader->id];

                lane->follower = follower;
                lane->leader = leader;
                /* A response that is on its way must arrive first, which takes long on a slow link. */
                if (lane->state != LANE_TO_FOLLOWER)
                        send_fetch(lane);
        }
}

void lanes_wake(struct broker *leader)
{
        for_each_broker (follower)
                if (follower->lanes[leader->id].state == LANE_HELD)
                        event_schedule(&follower->lanes[leader->id].event, &leader->process, 0, on_wait_over);
}

void lanes_resume(void)
{
        for_each_broker (follower)
                for_each_broker (leader) {
                        struct lane *lane = &follower->lanes[leader->id];

                        if (lane->state == LANE_TO_LEADER && !event_is_scheduled(&lane->event))
                                event_schedule(&lane->event, &leader->process, 1, on_request);
                        else if (lane->state == LANE_TO_FOLLOWER && !event_is_scheduled(&lane->event))
                                event_schedule(&lane->event, &follower->process, 1, on_response);
                }
}

void lanes_forget(struct broker *b)
{
        for_each_broker (other) {
                struct lane *own = &b->lanes[other->id], *served = &other->lanes[b->id];

                event_cancel(&own->event);
                own->state = LANE_IDLE;
                if (served->state == LANE_HELD) {
                        event_cancel(&served->event);
                        served->state = LANE_TO_LEADER;
                }
        }
}
