#include "drain/host_survey.h"

#include <glob.h>
#include <pthread.h>
#include <string.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/text.h"
#include "host/ensemble.h"
#include "host/neighbours_core.h"

#define SIDECAR_CONFIGS "/etc/stepdown/sidecar*.yaml"
#define LAYOUT_MS       30000 /* how long the lists of nodes and servers are reused */

struct layout {
        struct host_stop stop;
        struct ensemble ensemble;
        bool overflows, is_in_doubt;
};

/* The thread owns it. A name server can block it for long, so it is never joined. */
struct job {
        int fd; /* receives `layout` */
        int32_t broker;
        int kind;
        char addresses[4096];
        struct candidates nodes; /* empty if only the states of ZooKeeper's servers are due */
        struct layout layout;
};

struct host_survey {
        struct querier *client;
        const struct sidecar_config *config;
        host_survey_fn fn;
        void *userdata;
        int32_t broker;

        struct query *query;
        int fd;
        struct loop_fd *source;

        struct layout layout;
        int64_t listed_ms; /* when a cluster with a controller last responded; 0: never */
        bool has_no_zookeeper;
        struct reason failure;
};

/* --- the thread --- */

static const char *addresses_of(const struct sidecar_config *c)
{
        return c->broker_kind == BROKER_KAFKA ? c->bootstrap_servers : c->admin_endpoints;
}

/* It reads neither the environment, which is this sidecar's, nor the credentials that the file names. */
static void note_sidecar(struct job *j, const char *path)
{
        cleanup_with(sidecar_config_donep) struct sidecar_config c = {0};
        struct config_outcome outcome = {0};
        struct candidate *node;

        if (config_read(sidecar_config_rows, sidecar_config_n_rows, &(struct config_sources){.path = path},
                        &c, &outcome, NULL) < 0) {
                j->nodes.lacks_config = true;
                return;
        }
        if (c.broker_kind != j->kind || c.broker_id < 0 ||
            !candidates_share_cluster(&j->nodes, j->addresses, addresses_of(&c)))
                return;
        node = candidates_add(&j->nodes, c.broker_id, "", 0);
        if (node)
                node->configured = true;
}

static void find_neighbours(struct job *j)
{
        glob_t files = {0};

        if (glob(SIDECAR_CONFIGS, 0, NULL, &files) == 0)
                for (size_t i = 0; i < files.gl_pathc; i++)
                        note_sidecar(j, files.gl_pathv[i]);
        globfree(&files);
        for (int i = 0; i < j->nodes.n; i++)
                j->nodes.items[i].place = address_place(j->nodes.items[i].host);
        j->layout.overflows = !neighbours_choose(&j->nodes, j->broker, &j->layout.stop);
        j->layout.is_in_doubt = neighbours_are_in_doubt(&j->nodes, j->broker);
}

static void *work(void *userdata)
{
        struct job *j = userdata;

        if (j->nodes.n > 0)
                find_neighbours(j);
        ensemble_survey(&j->layout.ensemble, j->nodes.n > 0);
        (void)send(j->fd, &j->layout, sizeof(j->layout), MSG_NOSIGNAL); /* fails after a cancellation */
        closep(&j->fd);
        free(j);
        return NULL;
}

/* --- the loop --- */

static void report(struct host_survey *s, int error)
{
        struct host_report r = {.stop = s->layout.stop};

        if (!s->has_no_zookeeper)
                r.stop.ensemble = ensemble_judge(&s->layout.ensemble, &r.text);
        if (error == 0)
                ensemble_name_absent(&s->layout.ensemble, &r.absent);
        /* Without ZooKeeper there is no controller either, so waiting for its list would hide the cause. */
        if (error < 0 || (s->listed_ms == 0 && r.stop.ensemble != ENSEMBLE_STOPPED)) {
                s->listed_ms = 0;
                r.stop.ensemble = ENSEMBLE_PENDING;
                reason_format(&r.text, "cannot tell what else stops with this host: %.600s",
                              error < 0 ? strerrordesc_np(-error) : s->failure.text);
        } else if (s->layout.overflows && r.stop.ensemble != ENSEMBLE_AT_RISK) {
                r.stop.ensemble = ENSEMBLE_UNKNOWN;
                reason_format(&r.text, "only %d of this host's nodes can be judged together",
                              HOST_NEIGHBOURS_MAX + 1);
        } else if (s->layout.is_in_doubt &&
                   (r.stop.ensemble == ENSEMBLE_UNAFFECTED || r.stop.ensemble == ENSEMBLE_SURVIVES)) {
                r.stop.ensemble = ENSEMBLE_UNKNOWN;
                reason_format(&r.text, "cannot tell what else stops with this host: one of " SIDECAR_CONFIGS
                                       " is unreadable or invalid");
        }
        s->fn(&r, s->userdata);
}

static void forget_job(struct host_survey *s)
{
        s->source = loop_fd_remove(s->source);
        closep(&s->fd);
        s->fd = -1;
}

static int on_job_done(struct loop *l, int fd, uint32_t events, void *userdata)
{
        struct host_survey *s = userdata;
        bool complete = recv(fd, &s->layout, sizeof(s->layout), 0) == (ssize_t)sizeof(s->layout);

        (void)l;
        (void)events;
        forget_job(s);
        report(s, complete ? 0 : -EIO);
        return 0;
}

static void list_nodes(const struct cluster_doc *c, struct candidates *ret)
{
        for (size_t i = 0; i < c->brokers.n; i++)
                candidates_add(ret, c->brokers.items[i].id, c->brokers.items[i].host,
                               c->brokers.items[i].port);
        for (size_t i = 0; i < c->common.holders.n; i++)
                candidates_add(ret, c->common.holders.items[i].broker, c->common.holders.items[i].host, 0);
}

/* @cluster may be NULL. */
static int start_job(struct host_survey *s, const struct cluster_doc *cluster)
{
        struct job *j = calloc(1, sizeof(*j));
        pthread_t thread;
        int fds[2], r;

        if (!j || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0) {
                r = j ? -errno : -ENOMEM;
                free(j);
                return r;
        }
        s->fd = fds[0];
        j->fd = fds[1];
        j->broker = s->broker;
        j->kind = s->config->broker_kind;
        j->layout = s->layout;
        text_copy(j->addresses, sizeof(j->addresses), addresses_of(s->config));
        if (cluster)
                list_nodes(cluster, &j->nodes);
        r = loop_add_fd(s->client->loop, s->fd, EPOLLIN, on_job_done, s, &s->source);
        if (r == 0)
                r = -pthread_create(&thread, NULL, work, j);
        if (r == 0)
                return -pthread_detach(thread);
        forget_job(s);
        closep(&j->fd);
        free(j);
        return r;
}

static void on_cluster(const struct controller_result *res, void *userdata)
{
        const struct cluster_doc *c = res->doc ? &res->doc->cluster : NULL;
        struct host_survey *s = userdata;
        int r;

        reason_format(&s->failure, "%s", c ? stop_cause_text(CAUSE_NO_CONTROLLER) : res->message);
        /* Only the active controller lists the dedicated controllers. */
        if (c && c->common.freshness != DOC_NO_CONTROLLER)
                s->listed_ms = clock_mono_ms();
        if (c && c->zookeeper_connect) {
                s->has_no_zookeeper = !c->zookeeper_connect[0];
                ensemble_parse_connect(c->zookeeper_connect, &s->layout.ensemble);
        }
        r = start_job(s, c);
        if (r < 0)
                report(s, r);
}

int host_survey_start(struct host_survey *s, int32_t broker)
{
        const struct driver_request request = {
                .op = DRIVER_CLUSTER, .broker = broker, .background = true, .host.scope = HOST_GOES_DOWN};

        if (s->query || s->source)
                return 0;
        s->broker = broker;
        if (s->listed_ms > 0 && clock_mono_ms() - s->listed_ms < LAYOUT_MS)
                return start_job(s, NULL);
        return query_send(s->client, &request, on_cluster, s, &s->query);
}

struct host_survey *host_survey_new(struct querier *client, const struct sidecar_config *config,
                                    host_survey_fn fn, void *userdata)
{
        struct host_survey *s = malloc(sizeof(*s));

        if (s)
                *s = (struct host_survey){
                        .client = client, .config = config, .fn = fn, .userdata = userdata, .fd = -1};
        return s;
}

struct host_survey *host_survey_free(struct host_survey *s)
{
        if (!s)
                return NULL;
        (void)query_cancel(s->query);
        forget_job(s);
        free(s);
        return NULL;
}

/* --- messages --- */

void host_report_name_nodes(const struct host_report *r, int32_t broker, struct reason *ret)
{
        reason_format(ret, "nodes %d", (int)broker);
        for (int32_t i = 0; i < r->stop.n_neighbours; i++)
                (void)snprintf(ret->text + strlen(ret->text), sizeof(ret->text) - strlen(ret->text), ", %d",
                               (int)r->stop.neighbours[i]);
}

bool host_report_explain(const struct host_report *r, int32_t broker, enum stop_cause cause,
                         struct reason *ret)
{
        struct reason nodes;

        host_report_name_nodes(r, broker, &nodes);
        switch (cause) {
        case CAUSE_ZOOKEEPER_QUORUM:
        case CAUSE_ZOOKEEPER_STOPPED:
        case CAUSE_TOO_FEW_ZOOKEEPERS:
        case CAUSE_HOST_UNKNOWN:
                *ret = r->text;
                return ret->text[0];
        case CAUSE_TOO_FEW_REPLICAS:
        case CAUSE_TOO_FEW_VOTERS:
                reason_format(ret, "%.200s stop together in a reboot, and %s on other hosts", nodes.text,
                              cause == CAUSE_TOO_FEW_VOTERS
                                      ? "the controller quorum has no majority"
                                      : "some partitions have fewer than min.insync.replicas replicas");
                return r->stop.n_neighbours > 0;
        default:
                return false;
        }
}

bool host_report_warn(const struct host_report *r, const struct stop_request *request, struct ruling ruling,
                      struct reason *ret)
{
        /* A hook knows whether its host goes down, and a gap or an exit has a message of its own. */
        if (request->host != HOST_MAY_GO_DOWN || stop_is_local(request) || ruling.decision != RULING_GO ||
            ruling.gap != GAP_NONE || stop_cause_is_exit(ruling.cause))
                return false;
        if (r->stop.ensemble != ENSEMBLE_TOO_SMALL && r->stop.ensemble != ENSEMBLE_UNKNOWN)
                return false;
        reason_format(ret, "a reboot of this host would be UNPROTECTED: %.600s", r->text.text);
        return true;
}
