#include "doctor/doctor.h"

#include <limits.h>
#include <pthread.h>
#include <string.h>
#include <sys/eventfd.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/json_get.h"
#include "doctor/host_facts.h"
#include "doctor/production_core.h"
#include "doctor/shutdown_core.h"
#include "driver/check_facts_core.h"

#define UNREACHABLE_FIX "check admin.endpoints, the admin.tls settings and the brokers' logs"

struct doctor {
        const struct sidecar_config *config;
        struct sidecar_source from;
        struct sidecar_config fresh; /* the file as the hook would read it now */
        bool has_fresh;
        struct querier *client;
        doctor_fn fn;
        void *userdata;

        bool running, has_thread;
        pthread_t thread;
        int done_fd; /* the thread signals it */
        struct loop_fd *done;
        char unit[256];          /* the thread's copy, because a reload replaces the configuration */
        struct doctor_host host; /* the thread's until it is joined */

        struct host_survey *survey;
        struct host_report shared;

        struct findings findings;
};

static void finish(struct doctor *d)
{
        d->running = false;
        d->findings.checked_real_ms = clock_real_ms();
        d->fn(&d->findings, d->userdata);
}

/* --- what else stops with the host --- */

static void on_host_checked(const struct controller_result *reply, void *userdata)
{
        const struct stop_facts facts = reply->doc ? check_facts(&reply->doc->check) : (struct stop_facts){0};
        struct doctor *d = userdata;

        doctor_judge_shared_host(&d->shared, reply->doc ? &facts : NULL, &d->findings);
        finish(d);
}

static void on_surveyed(const struct host_report *report, void *userdata)
{
        struct doctor *d = userdata;
        struct driver_request request = {
                .op = DRIVER_CHECK, .broker = d->findings.broker, .host = report->stop};

        if (d->config->broker_kind == BROKER_STEPDOWN)
                doctor_judge_voters(report->absent.text, &d->findings);
        /* Only a hook under systemd notices a reboot. */
        if (!d->host.unit) {
                finish(d);
                return;
        }
        d->shared = *report;
        request.host.scope = HOST_GOES_DOWN;
        if (report->stop.n_neighbours == 0 || query_send(d->client, &request, on_host_checked, d, NULL) < 0)
                on_host_checked(&(struct controller_result){0}, d);
}

static bool identity_failed(const struct findings *f)
{
        for (const struct finding *item = f->items; item < f->items + f->n; item++)
                if (strcmp(item->name, "identity") == 0)
                        return item->result == FINDING_FAILED;
        return false;
}

/* With a wrong ID, the real node would seem to be a second. */
static void survey_host(struct doctor *d)
{
        bool is_needed = d->host.unit || d->config->broker_kind == BROKER_STEPDOWN;

        if (!is_needed || d->findings.broker < 0 || identity_failed(&d->findings)) {
                finish(d);
                return;
        }
        d->survey = host_survey_new(d->client, d->config, on_surveyed, d);
        if (!d->survey || host_survey_start(d->survey, d->findings.broker) < 0)
                on_surveyed(
                        &(struct host_report){.stop.ensemble = ENSEMBLE_PENDING, .text = {"out of memory"}},
                        d);
}

/* --- the cluster --- */

static void send_request(struct doctor *d, enum driver_op op, const struct stop_request *ask, query_fn fn)
{
        const struct driver_request request = {.op = op, .broker = d->findings.broker, .ask = ask};
        const struct query_policy policy = {.rejection_is_final = op == DRIVER_DRAIN_START};

        if (query_walk(d->client, &request, policy, fn, d, NULL) == 0)
                return;
        findings_add(&d->findings, "controller", FINDING_FAILED, "free some memory", "cannot send a request");
        finish(d);
}

static void judge_queue(struct doctor *d, const json_t *document)
{
        doctor_judge_queue(d->has_fresh ? &d->fresh : d->config, &d->host,
                           queue_from_json(json_object_get(document, "queue")), &d->findings);
        doctor_judge_cluster_shutdown(d->config->broker_kind, json_get_flag(document, "cluster_shutdown"),
                                      &d->findings);
        doctor_judge_override(json_get_flag(document, "forced"), false, d->config->path, &d->findings);
}

static void on_examined(const struct controller_result *reply, void *userdata)
{
        struct doctor *d = userdata;

        if (findings_merge(&d->findings, reply->json) < 0) {
                findings_add(&d->findings, "controller", FINDING_FAILED,
                             "check bootstrap.servers and the brokers' logs", "%s", reply->message);
        }
        judge_queue(d, reply->json);
        /* A cluster that cannot report its queue would only let more requests time out. */
        if (queue_from_json(json_object_get(reply->json, "queue")).known)
                survey_host(d);
        else
                finish(d);
}

static void on_cluster(const struct controller_result *reply, void *userdata)
{
        struct doctor *d = userdata;

        doctor_judge_redundancy(reply->doc ? &reply->doc->cluster : NULL, reply->message, &d->findings);
        survey_host(d);
}

static void check_redundancy(struct doctor *d)
{
        send_request(d, DRIVER_CLUSTER, NULL, on_cluster);
}

/* A broker authorizes a request before it reads the body, and rejects `force` without a reason. So this
 * request tests the token and starts nothing. */
static const struct stop_request invalid_ask = {
        .drain_id = "",
        .reason = "",
        .requested_by = "stepdown doctor",
        .epoch = DRAIN_UNKNOWN,
        .terms = {.at_limit = LIMIT_REPORTS, .force = FORCE_BY_POLICY}};

static bool is_authorized(const struct controller_result *reply)
{
        return reply->reply.kind == RESPONSE_INVALID;
}

static void on_loaded_token(const struct controller_result *reply, void *userdata)
{
        struct doctor *d = userdata;

        if (!is_authorized(reply))
                findings_add(&d->findings, "rights", FINDING_FAILED, "run: systemctl reload stepdown-sidecar",
                             "the sidecar still uses the previous token: %s", reply->message);
        check_redundancy(d);
}

/* The hook reads the token's file in a reboot, but other stops go through the sidecar, so both must work. */
static void test_loaded_token(struct doctor *d)
{
        struct http_identity who = sidecar_config_identity(d->config);

        if (querier_identify(d->client, &who) < 0)
                on_loaded_token(&(struct controller_result){.message = "out of memory"}, d);
        else
                send_request(d, DRIVER_DRAIN_START, &invalid_ask, on_loaded_token);
}

static void on_rights(const struct controller_result *reply, void *userdata)
{
        struct doctor *d = userdata;
        const struct http_identity who = sidecar_config_identity(d->has_fresh ? &d->fresh : d->config);

        if (is_authorized(reply)) {
                findings_add(&d->findings, "rights", FINDING_OK, "",
                             "the admin API accepts drain requests from this host");
                doctor_judge_admin_access(&who, &d->findings);
        } else {
                findings_add(&d->findings, "rights", FINDING_FAILED,
                             "set admin.token.file to the brokers' token, and check the admin.tls settings",
                             "%s", reply->message);
        }
        if (is_authorized(reply) && d->has_fresh && strcmp(d->fresh.token ?: "", d->config->token ?: "") != 0)
                test_loaded_token(d);
        else
                check_redundancy(d);
}

static void test_rights(struct doctor *d)
{
        if (d->config->broker_kind == BROKER_STEPDOWN)
                send_request(d, DRIVER_DRAIN_START, &invalid_ask, on_rights);
        else
                finish(d);
}

static void on_checked(const struct controller_result *reply, void *userdata)
{
        struct doctor *d = userdata;

        if (reply->doc) {
                doctor_judge_check(&reply->doc->check, &d->findings);
                judge_queue(d, reply->json);
                test_rights(d);
        } else {
                findings_add(&d->findings, "controller", FINDING_FAILED, UNREACHABLE_FIX, "%s",
                             reply->message);
                finish(d);
        }
}

static void on_local_broker(const struct controller_result *res, void *userdata)
{
        struct doctor *d = userdata;

        doctor_judge_identity(d->config, &d->host, res->broker, res->message, &d->findings);
        if (driver_has(d->config->broker_kind, DRIVER_EXAMINES))
                send_request(d, DRIVER_EXAMINE, NULL, on_examined);
        else if (d->findings.broker >= 0)
                send_request(d, DRIVER_CHECK, NULL, on_checked);
        else
                finish(d);
}

/* --- the host --- */

static void marker_path(const struct sidecar_config *config, char out[PATH_MAX])
{
        (void)snprintf(out, PATH_MAX, "%s/hook-seen", config->state_dir);
}

static enum doctor_platform platform_of(const struct sidecar_config *config)
{
        if (getenv("KUBERNETES_SERVICE_HOST") && config->broker_name[0])
                return PLATFORM_POD;
        return config->broker_unit[0] ? PLATFORM_SYSTEMD : PLATFORM_OTHER;
}

void doctor_note_hook(const struct sidecar_config *config)
{
        char path[PATH_MAX];

        marker_path(config, path);
        if (platform_of(config) == PLATFORM_POD)
                (void)!fs_write_atomic(path, "", 0); /* without it the check fails, and names the hook */
}

static void *inspect_host(void *userdata)
{
        struct doctor *d = userdata;

        if (d->host.platform == PLATFORM_SYSTEMD)
                host_facts_collect(d->unit, d->from.path ? d->from.path : "", &d->host);
        (void)eventfd_write(d->done_fd, 1); /* it cannot overflow */
        return NULL;
}

static void join(struct doctor *d)
{
        if (d->has_thread)
                (void)pthread_join(d->thread, NULL);
        d->has_thread = false;
}

static int on_host_inspected(struct loop *l, int fd, uint32_t events, void *userdata)
{
        struct doctor *d = userdata;
        const struct driver_request request = {
                .op = DRIVER_OWN_STATUS, .endpoint = endpoints_get(&d->client->endpoints, 0), .broker = -1};
        eventfd_t count;

        (void)l;
        (void)events;
        (void)eventfd_read(fd, &count);
        join(d);
        doctor_judge_host(d->config, &d->host, &d->findings);
        if (d->has_fresh)
                doctor_judge_host(&d->fresh, &d->host, &d->findings); /* the worse result stays */
        if (d->host.platform == PLATFORM_SYSTEMD)
                doctor_judge_habits(d->has_fresh ? &d->fresh : d->config, &d->findings);
        if (query_send(d->client, &request, on_local_broker, d, NULL) < 0)
                on_local_broker(&(struct controller_result){.message = "out of memory"}, d);
        return 0;
}

/* The stop hook reads the file anew, so a later edit counts although the sidecar has not read it. */
static void check_configuration(struct doctor *d)
{
        cleanup_with(freep) char *error = NULL;
        const char *path = d->from.path ? d->from.path : "the configuration";
        char was[512], is[512];

        sidecar_config_done(&d->fresh);
        d->fresh = (struct sidecar_config){0};
        d->has_fresh = sidecar_config_load(d->from.path, d->from.overrides, &d->fresh, &error) == 0;
        if (!d->has_fresh) {
                findings_add(&d->findings, "configuration", FINDING_FAILED, "correct the file", "%s",
                             error ? error : "out of memory");
                return;
        }
        findings_add(&d->findings, "configuration", FINDING_OK, "", "%s is valid", path);
        for (const struct config_row *row = sidecar_config_rows;
             row < sidecar_config_rows + sidecar_config_n_rows; row++) {
                (void)config_row_text(row, d->config, was, sizeof(was));
                (void)config_row_text(row, &d->fresh, is, sizeof(is));
                if (strcmp(was, is) != 0)
                        findings_add(&d->findings, "configuration", FINDING_WARNING, "restart the sidecar",
                                     "%s has changed since the sidecar read %s", row->key, path);
        }
}

int doctor_start(struct doctor *d)
{
        struct http_identity who;
        char marker[PATH_MAX];
        int r;

        if (d->running)
                return -EBUSY;
        marker_path(d->config, marker);
        json_decref(d->host.unit);
        d->host = (struct doctor_host){
                .platform = platform_of(d->config), .hook_seen = access(marker, F_OK) == 0, .node_id = -1};
        (void)snprintf(d->unit, sizeof(d->unit), "%s", d->config->broker_unit);
        d->survey = host_survey_free(d->survey);
        d->findings.n = 0;
        check_configuration(d);
        who = sidecar_config_identity(d->has_fresh ? &d->fresh : d->config);
        r = querier_identify(d->client, &who);
        if (r < 0)
                return r;
        r = -pthread_create(&d->thread, NULL, inspect_host, d);
        d->running = d->has_thread = r == 0;
        return r;
}

int doctor_new(struct loop *loop, const struct sidecar_config *config, const struct sidecar_source *from,
               doctor_fn fn, void *userdata, struct doctor **ret)
{
        cleanup_with(doctor_freep) struct doctor *d = calloc(1, sizeof(*d));
        const struct driver_config driver = sidecar_config_driver(config);
        int r;

        if (!d)
                return -ENOMEM;
        d->config = config;
        d->from = *from;
        d->fn = fn;
        d->userdata = userdata;
        d->done_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
        r = d->done_fd < 0 ? -errno : querier_new(loop, &driver, &d->client);
        if (r == 0)
                r = loop_add_fd(loop, d->done_fd, EPOLLIN, on_host_inspected, d, &d->done);
        if (r == 0)
                *ret = TAKE_PTR(d);
        return r;
}

struct doctor *doctor_free(struct doctor *d)
{
        if (!d)
                return NULL;
        join(d);
        (void)host_survey_free(d->survey);
        (void)querier_free(d->client);
        (void)loop_fd_remove(d->done);
        closep(&d->done_fd);
        json_decref(d->host.unit);
        sidecar_config_done(&d->fresh);
        free(d);
        return NULL;
}
