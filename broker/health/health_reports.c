#include "health/health_reports.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/parse.h"
#include "base/slog.h"
#include "zk/znode.h"

struct reading {
        struct health_member *members; /* with epoch 0 until the registration is read */
        size_t n;
        bool registered;  /* this broker is, in the current session */
        char *own_report; /* the text of its znode; NULL: there is none */
};

struct watch { /* the userdata of a listing and of its watch */
        struct health_reports *health_reports;
        const char *path;
        bool armed, arming;
};

struct member_read {
        struct health_reports *health_reports;
        struct health_member *member;
};

struct health_reports {
        struct zk *zk;
        struct loop *loop;
        int32_t self;
        const char *listener;
        loop_task_fn on_read;
        void *userdata;
        struct watch brokers, reports;
        struct reading last, next;
        size_t pending;  /* operations of the next reading */
        bool read_again; /* a watch fired during it */
        bool failed;     /* the last reading or write; only health_reports_retry() or a watch continues */
        bool writing, warned, closed;
        struct buf wanted; /* empty before the first report */
};

static void reading_done(struct reading *r)
{
        free(r->members);
        free(r->own_report);
        *r = (struct reading){0};
}

static void report_path(int32_t id, char out[ZNODE_PATH_SIZE])
{
        (void)snprintf(out, ZNODE_PATH_SIZE, ZNODE_HEALTH "/%d", id);
}

/* --- writing --- */

static void on_written(const struct zk_result *res, void *userdata)
{
        struct health_reports *b = userdata;
        bool rejected = res->r == -EPERM || res->r == -EIO;

        b->writing = false;
        if (res->r == 0)
                health_reports_read(b);
        else
                b->failed = true;
        if (rejected && !b->warned)
                slog_warning("health-not-published",
                             "ZooKeeper rejected this broker's health report; check the ACL of " ZNODE_HEALTH,
                             SL_ERR(res->r));
        b->warned = rejected;
}

static void write_report(struct health_reports *b)
{
        char path[ZNODE_PATH_SIZE];
        const char *text = b->wanted.len > 0 ? buf_cstr(&b->wanted) : NULL, *old = b->last.own_report;
        const struct zk_op ops[] = {{.type = ZK_OP_DELETE, .path = path, .version = -1},
                                    {.type = ZK_OP_CREATE_EPHEMERAL, .path = path, .data = text}};

        if (b->closed || b->writing || b->pending > 0 || b->failed || !b->last.registered || !text ||
            (old && strcmp(old, text) == 0))
                return;
        report_path(b->self, path);
        b->writing = zk_multi(b->zk, b->loop, ops + !old, ARRAY_SIZE(ops) - !old, on_written, b) == 0;
        b->failed = !b->writing;
}

void health_reports_publish(struct health_reports *b, const struct health_report *report)
{
        b->wanted.len = 0;
        if (znode_health_encode(report, &b->wanted) < 0)
                b->wanted.len = 0; /* the next tick publishes again */
        write_report(b);
}

/* --- reading --- */

static void finish_reading(struct health_reports *b)
{
        size_t n = 0;

        for (size_t i = 0; i < b->next.n; i++)
                if (b->next.members[i].epoch > 0)
                        b->next.members[n++] = b->next.members[i];
        b->next.n = n;
        reading_done(&b->last);
        b->last = b->next;
        b->next = (struct reading){0};
        b->on_read(b->userdata);
        write_report(b);
}

static void operation_done(struct health_reports *b, int r)
{
        b->failed |= r < 0;
        if (--b->pending > 0)
                return;
        if (!b->failed && !b->closed)
                finish_reading(b);
        reading_done(&b->next);
        if (b->read_again)
                health_reports_read(b);
}

static int by_id(const void *a, const void *b)
{
        const struct health_member *x = a, *y = b;

        return (x->id > y->id) - (x->id < y->id);
}

/* Each change of a report makes every broker read all registrations, which have rarely changed. */
static int take_address(const struct health_reports *b, struct health_member *m, const struct zk_result *res)
{
        cleanup_with(znode_broker_done) struct znode_broker info = {0};
        const struct health_member *known =
                b->last.n > 0 ? bsearch(m, b->last.members, b->last.n, sizeof(*m), by_id) : NULL;
        const struct znode_endpoint *e;
        int r;

        if (known && known->epoch == res->stat.czxid && res->stat.version == 0) {
                memcpy(m->host, known->host, sizeof(m->host));
                m->port = known->port;
                return 0;
        }
        r = znode_broker_decode(res->data ? res->data : "", res->data_len, &info);
        if (r < 0)
                return r;
        e = znode_broker_endpoint(&info, b->listener);
        (void)snprintf(m->host, sizeof(m->host), "%s", e->host);
        m->port = e->port;
        return 0;
}

static int take_registration(struct health_reports *b, struct health_member *m, const struct zk_result *res)
{
        int r = take_address(b, m, res);

        /* The controller ignores and reports the same registrations. */
        if (r < 0 || res->stat.ephemeral_owner == 0)
                return r == -ENOMEM ? r : 0;
        m->epoch = res->stat.czxid;
        b->next.registered |= m->id == b->self && res->stat.ephemeral_owner == zk_session_id(b->zk);
        return 0;
}

/* A report that cannot be parsed leaves the broker's health unknown. */
static int take_report(struct health_reports *b, struct health_member *m, const struct zk_result *res)
{
        const char *text = res->data ? res->data : "";

        if (m->id == b->self) {
                free(b->next.own_report);
                b->next.own_report = strdup(text);
                if (!b->next.own_report)
                        return -ENOMEM;
        }
        return znode_health_decode(text, res->data_len, &m->report) == -ENOMEM ? -ENOMEM : 0;
}

static void settle_read(const struct zk_result *res, struct member_read *q,
                        int (*take)(struct health_reports *b, struct health_member *m,
                                    const struct zk_result *res))
{
        struct health_reports *b = q->health_reports;
        int r = res->r == 0 && !b->closed ? take(b, q->member, res) : res->r;

        free(q);
        operation_done(b, r == -ENOENT ? 0 : r); /* a deletion also fires the watch */
}

static void on_registration(const struct zk_result *res, void *userdata)
{
        settle_read(res, userdata, take_registration);
}

static void on_report(const struct zk_result *res, void *userdata)
{
        settle_read(res, userdata, take_report);
}

static int read_member(struct health_reports *b, struct health_member *m, const char *path, zk_fn fn)
{
        struct member_read *q = malloc(sizeof(*q));
        int r = -ENOMEM;

        if (q) {
                *q = (struct member_read){.health_reports = b, .member = m};
                r = zk_get(b->zk, b->loop, path, NULL, fn, q);
        }
        if (r < 0)
                free(q);
        else
                b->pending++;
        return r;
}

static int read_members(struct health_reports *b, const struct zk_result *res)
{
        struct reading *next = &b->next;
        char path[ZNODE_PATH_SIZE];
        int r = 0;

        next->members = calloc(res->n_children + 1, sizeof(*next->members));
        if (!next->members)
                return -ENOMEM;
        for (size_t i = 0; i < res->n_children; i++)
                next->n += parse_int32(res->children[i], 0, INT32_MAX, &next->members[next->n].id) == 0;
        qsort(next->members, next->n, sizeof(*next->members), by_id);
        for (size_t i = 0; r == 0 && i < next->n; i++) {
                znode_path_broker(next->members[i].id, path);
                r = read_member(b, &next->members[i], path, on_registration);
                report_path(next->members[i].id, path);
                if (r == 0)
                        r = read_member(b, &next->members[i], path, on_report);
        }
        return r;
}

static void on_listed(const struct zk_result *res, void *userdata)
{
        struct watch *w = userdata;
        struct health_reports *b = w->health_reports;

        if (w->arming && res->r < 0)
                w->armed = false;
        operation_done(b, res->r == 0 && w == &b->brokers && !b->closed ? read_members(b, res) : res->r);
}

static void on_watch(const char *path, void *userdata)
{
        struct watch *w = userdata;

        (void)path;
        w->armed = false;
        health_reports_read(w->health_reports);
}

static void list_children(struct watch *w)
{
        struct health_reports *b = w->health_reports;

        w->arming = !w->armed;
        if (zk_children(b->zk, b->loop, w->path, w->arming ? on_watch : NULL, on_listed, w) < 0) {
                b->failed = true;
                return;
        }
        w->armed = true;
        b->pending++;
}

void health_reports_read(struct health_reports *b)
{
        b->read_again = b->pending > 0;
        if (b->read_again || b->closed)
                return;
        b->failed = false;
        list_children(&b->reports); /* only for its watch, which must be armed before any report is read */
        list_children(&b->brokers);
}

void health_reports_retry(struct health_reports *b)
{
        if (b->failed && b->pending == 0)
                health_reports_read(b);
}

const struct health_member *health_reports_members(const struct health_reports *b, size_t *ret_n)
{
        *ret_n = b->last.n;
        return b->last.members;
}

int health_reports_new(struct zk *zk, struct loop *loop, int32_t self, const char *listener,
                       loop_task_fn on_read, void *userdata, struct health_reports **ret)
{
        struct health_reports *b = malloc(sizeof(*b));

        if (!b)
                return -ENOMEM;
        *b = (struct health_reports){.zk = zk,
                                     .loop = loop,
                                     .self = self,
                                     .listener = listener,
                                     .on_read = on_read,
                                     .userdata = userdata,
                                     .brokers = {.health_reports = b, .path = ZNODE_BROKER_IDS},
                                     .reports = {.health_reports = b, .path = ZNODE_HEALTH}};
        *ret = b;
        return 0;
}

void health_reports_close(struct health_reports *b)
{
        b->closed = true;
}

struct health_reports *health_reports_free(struct health_reports *b)
{
        if (!b)
                return NULL;
        reading_done(&b->last);
        reading_done(&b->next);
        buf_done(&b->wanted);
        free(b);
        return NULL;
}
