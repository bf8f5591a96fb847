/* The controller: the rules of controller/writer.c, brokers.c, alter.c and drain.c around election_core,
 * isr_core and drain_core. One write at a time; a write is decided at one step and reaches ZooKeeper at
 * another. */
#include <string.h>

#include "controller/model/drain_core.h"
#include "controller/model/isr_core.h"
#include "controller/model/recovery_core.h"
#include "sim.h"
#include "wire/error.h"

#define ID(s, c) (SIM_BROKERS + (int)((c) - (s)->controllers))

const struct znode_eligible *eligible_find(const struct znode_eligibility *e, int id)
{
        for (size_t i = 0; i < e->n; i++)
                if (e->replicas[i].id == id)
                        return &e->replicas[i];
        return NULL;
}

static int64_t in_sync_epoch(const struct sim_controller *c, int id)
{
        const struct znode_eligible *e = eligible_find(&c->eligibility, id);

        return e ? e->broker_epoch : 0;
}

/* --- telling brokers --- */

static void tell(struct sim *s, struct sim_controller *c, int id)
{
        struct message m = {.kind = MSG_LEADER_AND_ISR,
                            .from = ID(s, c),
                            .to = id,
                            .controller_epoch = c->epoch,
                            .broker_epoch = c->brokers[id].epoch,
                            .leader = c->leader,
                            .leader_epoch = c->leader_epoch,
                            .partition_epoch = c->version,
                            .in_sync_epoch = in_sync_epoch(c, id),
                            .isr = c->isr};

        if (!c->has_state || !c->brokers[id].alive ||
            (c->brokers[id].stop_sent && c->leader >= 0 && c->leader != id))
                return;
        if (c->brokers[id].bounced && c->leader >= 0 && c->isr & SIM_ID(id) &&
            sim_guarded(s, GUARD_NEW_EPOCH))
                return; /* it hears of its next epoch */
        c->brokers[id].stop_sent = c->brokers[id].stopped = false;
        sim_send(s, &m);
}

static void tell_all(struct sim *s, struct sim_controller *c)
{
        for (int i = 0; i < s->n; i++)
                tell(s, c, i);
}

/* --- who lives --- */

static void look_at_brokers(struct sim *s, struct sim_controller *c)
{
        for (int i = 0; i < s->n; i++) {
                int64_t found = s->zk.registered[i];

                if (c->brokers[i].alive &&
                    found != c->brokers[i].epoch) { /* a bounce is a death and a birth */
                        c->brokers[i].alive = c->brokers[i].drains = false;
                        c->brokers[i].stop_sent = c->brokers[i].stopped = false;
                        c->brokers[i].bounced = true;
                        c->bounces++;
                        c->brokers[i].report.integrity = LOG_UNREPORTED;
                        s->zk.drains &= ~SIM_ID(i);
                }
                if (!c->brokers[i].alive && found) {
                        c->brokers[i].alive = true;
                        c->brokers[i].epoch = found;
                        tell(s, c, i);
                }
        }
}

/* --- deciding --- */

static void read_state(const struct sim *s, struct sim_controller *c)
{
        c->has_state = s->zk.exists;
        c->leader = s->zk.leader;
        c->leader_epoch = s->zk.leader_epoch;
        c->version = s->zk.version;
        c->isr = s->zk.isr;
        c->eligibility = s->zk.eligibility;
        for (int i = 0; i < s->n; i++)
                c->brokers[i].report.integrity = LOG_UNREPORTED;
}

struct input {
        int32_t isr[SIM_BROKERS];
        struct election_replica replicas[SIM_BROKERS];
        struct election_input in;
};

static void add_recovery_input(const struct sim *s, const struct sim_controller *c,
                               struct election_replica *r)
{
        r->eligible = eligible_find(&c->eligibility, r->id);
        r->reports = r->alive && !s->old_controller;
        r->min_isr = s->old_controller || !sim_guarded(s, GUARD_ELIGIBLE) ? 0 : s->min_isr;
        r->broker_epoch = c->brokers[r->id].epoch;
        r->in_sync_epoch = in_sync_epoch(c, r->id);
        r->report = c->brokers[r->id].report;
        r->sick = c->brokers[r->id].sick;
        r->health = r->sick ? HEALTH_ISOLATED : HEALTH_HEALTHY;
        if (!sim_guarded(s, GUARD_SAME_PROCESS) && c->leader >= 0 && !(c->isr & SIM_ID(r->id)))
                r->in_sync_epoch = r->broker_epoch;
        if (!sim_guarded(s, GUARD_ELIGIBLE_RESET))
                r->min_isr = s->n;
        if (!sim_guarded(s, GUARD_WAIT) && c->leader < 0)
                r->assigned = r->alive;
        if (!sim_guarded(s, GUARD_COMPARE))
                r->report = (struct log_report){.integrity = r->report.integrity, .end_offset = 1};
}

static void make_input(const struct sim *s, const struct sim_controller *c, struct input *ret)
{
        ret->in = (struct election_input){.has_state = c->has_state,
                                          .unclean = !sim_guarded(s, GUARD_ISR_ELECTION),
                                          .prefer = c->prefer,
                                          .renew = c->renew,
                                          .leader = c->leader,
                                          .leader_epoch = c->leader_epoch,
                                          .min_isr = s->min_isr,
                                          .isr = ret->isr,
                                          .replicas = ret->replicas,
                                          .n_replicas = s->n};
        for (int i = 0; i < s->n; i++) {
                int id = (s->first + i) % s->n;

                if (c->isr & SIM_ID(id))
                        ret->isr[ret->in.n_isr++] = id;
                ret->replicas[i] = (struct election_replica){.id = id,
                                                             .assigned = true,
                                                             .alive = c->brokers[id].alive,
                                                             .draining = c->brokers[id].drains,
                                                             .stopped = c->brokers[id].stopped,
                                                             .rank = s->zk.ranks[id],
                                                             .bounced = c->brokers[id].bounced};
                add_recovery_input(s, c, &ret->replicas[i]);
        }
}

static void settle(const struct sim *s, struct sim_controller *c, bool all)
{
        for (int i = 0; i < s->n; i++)
                if (all || !(c->isr & SIM_ID(i)))
                        c->brokers[i].bounced = false;
}

static void answer_alter(struct sim *s, struct sim_controller *c, int16_t error)
{
        struct message m = c->alter;

        c->alters = false;
        m.kind = MSG_ALTERED;
        m.to = m.from;
        m.from = ID(s, c);
        m.error = error;
        m.leader_epoch = c->leader_epoch;
        m.partition_epoch = c->version;
        m.isr = c->isr;
        sim_send(s, &m);
}

static int16_t check_alter(const struct sim *s, const struct sim_controller *c, const struct input *in,
                           struct election_result *ret, bool *ret_unchanged)
{
        const struct message *m = &c->alter;
        struct isr_member members[SIM_BROKERS];
        int64_t epochs[SIM_BROKERS];
        struct isr_current cur = {.leader = c->leader,
                                  .leader_epoch = c->leader_epoch,
                                  .partition_epoch = c->version,
                                  .isr = in->isr,
                                  .n_isr = in->in.n_isr,
                                  .members = members,
                                  .n_members = s->n};
        struct isr_proposal p = {.broker_id = m->from,
                                 .leader_epoch = m->leader_epoch,
                                 .partition_epoch =
                                         sim_guarded(s, GUARD_VERSION) ? m->partition_epoch : c->version,
                                 .isr = ret->isr,
                                 .epochs = epochs,
                                 .version = 3};

        ret->n_isr = 0;
        for (int i = 0; i < s->n; i++) {
                members[i] = (struct isr_member){.id = i,
                                                 .epoch = c->brokers[i].epoch,
                                                 .conditions = (c->brokers[i].alive ? 0U : IS_OFFLINE) |
                                                               (c->brokers[i].drains ? IS_DRAINING : 0U) |
                                                               (c->brokers[i].sick ? IS_SICK : 0U)};
                if (!(m->isr & SIM_ID(i)))
                        continue;
                epochs[ret->n_isr] = m->isr_epochs[i];
                ret->isr[ret->n_isr++] = i;
        }
        p.n_isr = ret->n_isr;
        return isr_proposal_check(&cur, &p, ret_unchanged);
}

static void decide(struct sim *s, struct sim_controller *c)
{
        bool unchanged;
        struct input in;
        int16_t error;

        make_input(s, c, &in);
        c->planned_bounces = c->bounces;
        election_decide(&in.in, &c->plan);
        c->in_flight = c->plan.kind != ELECTION_NONE;
        c->prefer = c->renew = false;
        if (c->in_flight)
                return;
        settle(s, c, false);
        if (!c->alters || !c->has_state)
                return;
        error = check_alter(s, c, &in, &c->plan, &unchanged);
        eligibility_update(&in.in, &c->plan);
        c->in_flight = error == KAFKA_NONE && !unchanged;
        if (c->in_flight)
                return;
        if (error == KAFKA_FENCED_LEADER_EPOCH || error == KAFKA_INVALID_UPDATE_VERSION)
                tell(s, c, c->alter.from);
        answer_alter(s, c, error);
}

/* --- writing --- */

/* One multi: the controller epoch first, then the state over the version that was decided from. */
static void write_state(struct sim *s, struct sim_controller *c)
{
        struct sim_zookeeper *zk = &s->zk;
        bool alter = c->plan.kind == ELECTION_NONE;

        c->in_flight = false;
        if (c->epoch != zk->controller_epoch && sim_guarded(s, GUARD_FENCE)) {
                sim_say(s, "the controller of epoch %d is fenced", c->epoch);
                c->active = false;
                return;
        }
        if (zk->version != c->version) {
                read_state(s, c); /* and decide anew */
                return;
        }
        check_that(s, c->epoch >= zk->state_controller_epoch,
                   "I8: a controller writes after its successor has");
        zk->exists = true;
        zk->leader = c->plan.leader;
        zk->leader_epoch = c->plan.leader_epoch;
        zk->state_controller_epoch = c->epoch;
        zk->version++;
        zk->written_zxid = ++zk->zxid;
        zk->eligibility = c->plan.eligibility;
        zk->isr = 0;
        for (int i = 0; i < c->plan.n_isr; i++)
                zk->isr |= SIM_ID(c->plan.isr[i]);
        read_state(s, c);
        sim_say(s, "controller %d: %s, leader B%d, epoch %d, ISR %x, version %d", c->epoch,
                alter ? "alter" : election_kind_name(c->plan.kind), zk->leader, zk->leader_epoch, zk->isr,
                zk->version);
        settle(s, c, c->leader >= 0 && c->bounces == c->planned_bounces);
        s->elected += !alter;
        s->joined += alter;
        s->compared += c->plan.kind == ELECTION_RECOVERY;
        if (alter)
                answer_alter(s, c, KAFKA_NONE);
        else
                tell_all(s, c);
}

/* --- drains --- */

void controller_drain(struct sim *s, struct sim_controller *c, int id)
{
        if (!c->active || !c->brokers[id].alive)
                return;
        sim_say(s, "B%d is to drain", id);
        c->brokers[id].drains = true;
        s->zk.drains |= SIM_ID(id);
}

static void stop_replica(struct sim *s, struct sim_controller *c, int id)
{
        struct message m = {.kind = MSG_STOP_REPLICA,
                            .from = ID(s, c),
                            .to = id,
                            .controller_epoch = c->epoch,
                            .broker_epoch = c->brokers[id].epoch,
                            .leader_epoch = c->leader_epoch};

        c->brokers[id].stop_sent = true;
        sim_send(s, &m);
}

/* Nothing left to do: the broker is told so, and ends. */
static void finish_drain(struct sim *s, struct sim_controller *c, int id)
{
        struct sim_broker *b = &s->brokers[id];

        if (c->epoch != s->zk.controller_epoch || !b->up || b->epoch != c->brokers[id].epoch)
                return;
        check_that(s, s->zk.leader != id, "I16: a drain is called done while the broker leads");
        check_that(s, !(s->zk.isr & SIM_ID(id)) || s->zk.isr == SIM_ID(id),
                   "I16: a drain is called done while others count on the broker");
        s->drained++;
        process_stop(s, b);
}

static void go_on_draining(struct sim *s, struct sim_controller *c, int id)
{
        struct drain_partition p = {.broker_id = id,
                                    .factor = s->n,
                                    .min_isr = s->min_isr,
                                    .busy = c->in_flight,
                                    .zk_available = true,
                                    .stop_sent = c->brokers[id].stop_sent,
                                    .stopped = c->brokers[id].stopped};
        struct drain_verdict v;
        struct input in;

        make_input(s, c, &in);
        p.state = in.in;
        drain_partition_judge(&p, &v);
        if (v.need == DRAIN_NEED_STOP || (v.need == DRAIN_NEED_WAIT && p.stop_sent && !p.stopped)) {
                stop_replica(s, c, id);
        } else if (v.need == DRAIN_NEED_FOLLOW) {
                c->brokers[id].stop_sent = c->brokers[id].stopped = false;
                tell(s, c, id);
        } else if (v.need == DRAIN_NEED_NOTHING) {
                finish_drain(s, c, id);
        }
}

/* --- events --- */

void controller_on_stopped(struct sim *s, struct sim_controller *c, const struct message *m)
{
        (void)s;
        if (c->active && c->brokers[m->from].stop_sent && c->brokers[m->from].epoch == m->broker_epoch)
                c->brokers[m->from].stopped = true;
}

void controller_on_report(struct sim *s, struct sim_controller *c, const struct message *m)
{
        if (!c->active || !c->brokers[m->from].alive || c->brokers[m->from].epoch != m->broker_epoch ||
            c->leader >= 0 || c->leader_epoch != m->leader_epoch)
                return;
        c->brokers[m->from].report = m->report;
        sim_say(s, "B%d reports integrity %d, epoch %d, end %lld", m->from, m->report.integrity,
                m->report.last_epoch, (long long)m->report.end_offset);
}

void controller_on_alter(struct sim *s, struct sim_controller *c, const struct message *m)
{
        if (!c->active || !c->brokers[m->from].alive || c->brokers[m->from].epoch != m->broker_epoch)
                return; /* refused; tried again */
        if (c->alters && c->in_flight)
                return; /* behind what is being written; it comes again */
        if (c->alters)
                answer_alter(s, c, KAFKA_REQUEST_TIMED_OUT);
        c->alter = *m;
        c->alters = true;
}

/* As recovery.c does: who is away, or has registered since the state was written. */
static void find_bounced(const struct sim *s, struct sim_controller *c)
{
        for (int i = 0; i < s->n; i++)
                c->brokers[i].bounced =
                        c->isr & SIM_ID(i) &&
                        (!s->zk.registered[i] ||
                         s->zk.registered[i] > (sim_guarded(s, GUARD_RECORDED_EPOCH) ? in_sync_epoch(c, i)
                                                                                     : s->zk.written_zxid));
}

/* The next one reads all there is. The old one has not heard. */
void controller_replace(struct sim *s)
{
        struct sim_controller *c;

        s->active = !s->active;
        c = &s->controllers[s->active];
        memset(c, 0, sizeof(*c));
        c->active = true;
        c->epoch = ++s->zk.controller_epoch;
        read_state(s, c);
        find_bounced(s, c);
        look_at_brokers(s, c);
        for (int i = 0; i < s->n; i++)
                c->brokers[i].drains = c->brokers[i].alive && s->zk.drains & SIM_ID(i);
        sim_say(s, "a controller of epoch %d begins", c->epoch);
}

void controller_step(struct sim *s, struct sim_controller *c)
{
        int id = (int)sim_random(s, (uint32_t)s->n);

        if (!c->active)
                return;
        if (c->epoch == s->zk.controller_epoch && sim_one_in(s, 2))
                look_at_brokers(s, c);
        if (c->in_flight)
                write_state(s, c);
        else
                decide(s, c);
        if (c->brokers[id].drains && c->brokers[id].alive && !c->in_flight)
                go_on_draining(s, c, id);
        else if (sim_one_in(s, 4))
                tell(s, c, id); /* until it is acknowledged */
}
