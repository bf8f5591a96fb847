#include "cli/roll/roll_plan.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/parse.h"
#include "cli/common/admin_ask.h"
#include "cli/common/json_out.h"
#include "cli/roll/kube_api.h"
#include "cli/roll/pod_plan_core.h"
#include "cli/roll/roll_check.h"
#include "cli/roll/roll_run.h"
#include "cli/roll/roll_watch.h"
#include "driver/outdated_core.h"

#define HOSTS_FILE_BYTES (1 << 20)

struct planning {
        const struct roll_options *o;
        const struct sidecar_config *config;
        struct roll_record *record;
        struct loop *loop;
        struct roll_watch *watch;
        struct roll_look look;
        json_t *body;
        char message[400];
        /* asked for by the command line */
        int32_t ids[ROLL_BROKERS_MAX], n;
        char hosts[ROLL_BROKERS_MAX][256]; /* "": as the cluster says */
        char pods[ROLL_BROKERS_MAX][64];   /* their uids */
        bool awaited[ROLL_BROKERS_MAX];    /* POD_AWAIT */
        int64_t id_offset;                 /* broker ID minus ordinal, if `has_id_offset` */
        bool has_id_offset;
};

#define refuse(status, ...) cli_fail(status, "roll", __VA_ARGS__)

/* --- asking --- */

static void on_look(const struct roll_look *look, void *userdata)
{
        struct planning *p = userdata;

        p->look = *look;
        loop_stop(p->loop);
}

static void on_body(const json_t *body, const char *message, void *userdata)
{
        struct planning *p = userdata;

        p->body = body ? json_incref((json_t *)body) : NULL;
        text_copy(p->message, sizeof(p->message), message);
        loop_stop(p->loop);
}

static json_t *get(struct planning *p, struct driver_request request)
{
        p->body = NULL;
        if (roll_watch_get(p->watch, request, on_body, p) < 0 || loop_run(p->loop) < 0)
                return NULL;
        return p->body;
}

static int look(struct planning *p, const struct sidecar_config *config)
{
        const char *verb = p->o->is_local ? "restart" : "roll";
        int r;

        r = loop_new("roll", &p->loop);
        if (r == 0)
                r = roll_watch_new(p->loop, config, &p->watch);
        if (r == 0)
                r = roll_watch_look(p->watch, NULL, 0, on_look, p);
        if (r == 0)
                r = loop_run(p->loop);
        if (r < 0)
                return refuse(CLI_FAILED, "%s", strerrordesc_np(-r));
        if (!p->look.answered)
                return cli_fail(CLI_UNAVAILABLE, verb, "no response from a controller (last: %s)",
                                roll_watch_trouble(p->watch));
        /* Its brokers and this release's would not protect each other's stops. */
        if (config->broker_kind == BROKER_STEPDOWN && p->look.outdated)
                return cli_fail(CLI_RISK, verb, OUTDATED_TEXT "; " OUTDATED_FIX);
        return CLI_OK;
}

static void planning_done(struct planning *p)
{
        (void)roll_watch_free(p->watch);
        (void)loop_free(p->loop);
        free(p);
}

/* --- which brokers --- */

static int add(struct planning *p, const char *id_text, const char *host, const char *where)
{
        int32_t id;

        if (parse_int32(id_text, 0, INT32_MAX, &id) < 0)
                return refuse(CLI_USAGE, "%s: '%s' is not a broker ID", where, id_text);
        if (ids_contain(p->ids, p->n, id))
                return refuse(CLI_USAGE, "%s: broker %" PRId32 " is listed twice", where, id);
        if (p->n == ROLL_BROKERS_MAX)
                return refuse(CLI_USAGE, "%s: more than %d brokers", where, ROLL_BROKERS_MAX);
        text_copy(p->hosts[p->n], sizeof(p->hosts[0]), host);
        p->ids[p->n++] = id;
        return CLI_OK;
}

int roll_plan_read_hosts(const char *path, struct buf *ret)
{
        int r;

        buf_init(ret, HOSTS_FILE_BYTES + 1);
        r = fs_read_text(path, HOSTS_FILE_BYTES, ret);
        if (r < 0)
                return refuse(CLI_USAGE, "--hosts %s: %s", path, fs_text_error(r));
        return CLI_OK;
}

/* A line a broker: "ID HOST"; # begins a comment. */
static int read_hosts(struct planning *p, const char *file)
{
        cleanup_with(freep) char *text = strdup(file);
        char *save = NULL, where[400];
        int r, number = 0;

        if (!text)
                return refuse(CLI_FAILED, "out of memory");
        for (char *line = text, *next; line; line = next) {
                char *id, *host;

                next = strpbrk(line, "\r\n");
                if (next && next[0] == '\r' && next[1] == '\n')
                        *next++ = '\0';
                if (next)
                        *next++ = '\0';
                number++;
                line[strcspn(line, "#")] = '\0';
                (void)snprintf(where, sizeof(where), "%.300s line %d", p->o->hosts, number);
                id = strtok_r(line, " \t\r", &save);
                if (!id)
                        continue;
                host = strtok_r(NULL, " \t\r", &save);
                if (!host || strtok_r(NULL, " \t\r", &save))
                        return refuse(CLI_USAGE, "%s: expected a broker ID and a host", where);
                r = add(p, id, host, where);
                if (r != CLI_OK)
                        return r;
        }
        return CLI_OK;
}

/* With --hosts, --brokers chooses among its lines. */
static int read_brokers(struct planning *p)
{
        cleanup_with(freep) char *list = strdup(p->o->brokers);
        int32_t known[ROLL_BROKERS_MAX], n_known = p->n;
        cleanup_with(freep) char *hosts = malloc(sizeof(p->hosts));
        char *save = NULL;

        if (!list || !hosts)
                return refuse(CLI_FAILED, "out of memory");
        memcpy(known, p->ids, sizeof(known));
        memcpy(hosts, p->hosts, sizeof(p->hosts));
        p->n = 0;
        for (char *id = strtok_r(list, ", ", &save); id; id = strtok_r(NULL, ", ", &save)) {
                int r = add(p, id, "", "--brokers");

                if (r != CLI_OK)
                        return r;
                for (int32_t i = 0; i < n_known; i++)
                        if (known[i] == p->ids[p->n - 1])
                                memcpy(p->hosts[p->n - 1], hosts + (size_t)i * sizeof(p->hosts[0]),
                                       sizeof(p->hosts[0]));
        }
        return p->n > 0 ? CLI_OK : refuse(CLI_USAGE, "--brokers is empty");
}

/* A pod that needs a restart but is not part of the roll; NULL: none. */
static const struct pod *find_skipped_pod(const struct planning *p, const struct kube_set *set,
                                          const struct pod *pods, int32_t n_pods)
{
        for (int32_t k = 0; k < n_pods; k++) {
                bool skipped = p->o->all_pods || strcmp(pods[k].revision, set->revision) != 0;

                for (int32_t i = 0; skipped && i < p->n; i++)
                        skipped = strcmp(p->pods[i], pods[k].uid) != 0;
                if (skipped)
                        return &pods[k];
        }
        return NULL;
}

static int check_coverage(const struct planning *p, const struct kube_set *set, const struct pod *pods,
                          int32_t n_pods)
{
        const struct pod *skipped = find_skipped_pod(p, set, pods, n_pods);

        if (skipped && !p->o->brokers && !p->o->hosts)
                return refuse(CLI_FAILED,
                              "pod %s/%s needs a restart, but no registered broker matches it: "
                              "check --endpoints and "
                              "--namespace, or list \"ID POD\" lines in a --hosts file",
                              skipped->namespace, skipped->name);
        if (skipped)
                return refuse(CLI_OK,
                              "%" PRId32
                              " selected pod(s) need a restart; pod %s needs one but is not selected",
                              p->n, skipped->name);
        if (p->n > 0)
                return CLI_OK;
        return refuse(CLI_OK, "all brokers already have revision %s; use --all-pods to restart them anyway",
                      set->revision);
}

static void choose_pod(struct planning *p, int32_t id, const char *name, const struct pod *pod,
                       enum pod_step step)
{
        if (step == POD_KEEP || step == POD_UNMATCHED || p->n == ROLL_BROKERS_MAX)
                return;
        p->ids[p->n] = id;
        p->awaited[p->n] = step == POD_AWAIT;
        text_copy(p->pods[p->n], sizeof(p->pods[0]), pod ? pod->uid : "");
        text_copy(p->hosts[p->n++], sizeof(p->hosts[0]), name);
}

static bool is_registered(const struct planning *p, int64_t id)
{
        for (int32_t i = 0; i < p->look.n; i++)
                if (p->look.brokers[i].id == id)
                        return true;
        return false;
}

/* A broker that is down has no address, so its ID follows from those of the other pods. */
static void add_down_brokers(struct planning *p, const struct kube_set *set, const struct pod *pods,
                             int32_t n_pods)
{
        const int32_t end = MIN(set->ordinals.end, set->ordinals.first + KUBE_PODS_MAX);

        for (int32_t ordinal = set->ordinals.first; ordinal < end; ordinal++) {
                const int64_t id = ordinal + p->id_offset;
                const struct pod *pod = NULL;
                char name[sizeof(p->hosts[0])];

                if (id < 0 || id > INT32_MAX || is_registered(p, id))
                        continue;
                for (int32_t k = 0; k < n_pods; k++)
                        if (pod_ordinal(pods[k].name) == ordinal)
                                pod = &pods[k];
                (void)snprintf(name, sizeof(name), "%.240s-%" PRId32, p->o->statefulset, ordinal);
                choose_pod(p, (int32_t)id, name, pod, pod_plan_step(set, pod, false, p->o->all_pods));
        }
}

/* Keep of those chosen the ones whose pod is to be replaced, and name it. */
static int match_pods(struct planning *p, const struct kube_set *set, const struct pod *pods, int32_t n_pods)
{
        const int32_t n_named = p->n;
        bool ids_follow_ordinals = !p->o->brokers && !p->o->hosts;

        p->n = 0;
        for (int32_t i = 0; i < n_named; i++) {
                const char *host = p->hosts[i][0] ? p->hosts[i] : roll_watch_host(p->watch, p->ids[i]);
                int64_t id_offset;
                int32_t k = 0;

                while (k < n_pods && !pod_is_at(&pods[k], host))
                        k++;
                if (k == n_pods && !p->o->brokers && !p->o->hosts)
                        continue; /* a broker outside this StatefulSet */
                if (k == n_pods)
                        return refuse(CLI_FAILED,
                                      "broker %" PRId32 " is at '%s', which is not a pod of %s: list \"ID "
                                      "POD\" lines in a --hosts file",
                                      p->ids[i], host, p->o->statefulset);
                host = roll_watch_host(p->watch, p->ids[i]);
                if (pod_is_foreign_host(&pods[k], host))
                        return refuse(CLI_FAILED,
                                      "broker %" PRId32
                                      " is at '%s', outside namespace %s: check --endpoints and --namespace",
                                      p->ids[i], host, pods[k].namespace);
                id_offset = (int64_t)p->ids[i] - pod_ordinal(pods[k].name);
                ids_follow_ordinals &= !p->has_id_offset || id_offset == p->id_offset;
                p->id_offset = id_offset;
                p->has_id_offset = true;
                choose_pod(p, p->ids[i], pods[k].name, &pods[k],
                           pod_plan_step(set, &pods[k], true, p->o->all_pods));
        }
        if (ids_follow_ordinals && p->has_id_offset)
                add_down_brokers(p, set, pods, n_pods);
        return check_coverage(p, set, pods, n_pods);
}

/* The first revision that a roll reads is its own. */
static int pin_revision(struct roll_record *record, const struct kube_set *set)
{
        if (record->revision[0] && strcmp(record->revision, set->revision) != 0)
                return refuse(CLI_INCOMPLETE, "the StatefulSet has just changed to revision %s",
                              set->revision);
        memcpy(record->revision, set->revision, sizeof(record->revision));
        return CLI_OK;
}

static int find_pods(const struct roll_options *o, struct roll_record *record, struct kube_set *ret_set,
                     struct kube_pods *ret_pods)
{
        char error[400] = "out of memory";
        cleanup_with(kube_target_done) struct kube_target target = {0};
        int r = kube_target_init(&target, o, error);

        if (r == 0)
                r = kube_find_pods(&target, ret_set, ret_pods, error);
        return r < 0 ? refuse(r == -EINVAL ? CLI_USAGE : CLI_UNAVAILABLE, "%s", error)
                     : pin_revision(record, ret_set);
}

static int choose_pods(struct planning *p)
{
        cleanup_with(kube_pods_done) struct kube_pods pods = {0};
        struct kube_set set;
        int r = find_pods(p->o, p->record, &set, &pods);

        if (r != CLI_OK)
                return r;
        if (!set.on_delete)
                return refuse(CLI_FAILED,
                              "the update strategy of %s is not OnDelete: Kubernetes replaces its pods "
                              "automatically. Change spec.updateStrategy.type first, then the template",
                              p->o->statefulset);
        /* The roll would wait for the return of a broker that is leaving for good. */
        for (int32_t k = 0; k < pods.n; k++)
                if (!ordinals_contain(set.ordinals, pod_ordinal(pods.items[k].name)))
                        return refuse(CLI_INCOMPLETE,
                                      "a scale-down is removing pod %s: retry when it is gone",
                                      pods.items[k].name);
        return match_pods(p, &set, pods.items, pods.n);
}

int roll_plan_delete_broken(const struct kube_target *t, const struct kube_set *set,
                            const struct kube_pods *pods, char error[400])
{
        for (const struct pod *pod = pods->items; pod < pods->items + pods->n; pod++) {
                if (!pod_plan_is_broken(pod) || strcmp(pod->revision, set->revision) == 0)
                        continue;
                (void)refuse(CLI_OK, "deleting the outdated pod %s, which is not running: %s", pod->name,
                             pod->stuck);
                if (kube_delete_pod(t, pod, error) < 0)
                        return -EIO;
        }
        return 0;
}

/* There may be no controller, or no leader to copy from, until all such pods have been replaced. */
static int delete_broken_pods(const struct roll_options *o, struct roll_record *record)
{
        cleanup_with(kube_target_done) struct kube_target target = {0};
        cleanup_with(kube_pods_done) struct kube_pods pods = {0};
        struct kube_set set;
        char error[400];
        int r = kube_target_init(&target, o, error) ?: kube_find_pods(&target, &set, &pods, error);

        if (r == 0 && pin_revision(record, &set) != CLI_OK)
                return CLI_INCOMPLETE;
        if (r == 0 && set.on_delete)
                r = roll_plan_delete_broken(&target, &set, &pods, error);
        return r < 0 ? refuse(r == -EINVAL ? CLI_USAGE : CLI_UNAVAILABLE, "%s", error) : CLI_OK;
}

/* That a host could not be reached may be why the roll ended, and the file may say another one now. */
static int move_hosts(const struct roll_options *o, struct roll_record *record)
{
        cleanup_with(buf_donep) struct buf file = {0};
        struct planning *p = calloc(1, sizeof(*p));
        int r;

        if (!p)
                return refuse(CLI_FAILED, "out of memory");
        p->o = o;
        r = roll_plan_read_hosts(o->hosts, &file) ?: read_hosts(p, buf_cstr(&file));
        for (int32_t i = 0; r == CLI_OK && i < p->n; i++) {
                struct roll_note *note = roll_record_note(record, p->ids[i]);

                if (!command_host_is_sane(p->hosts[i]))
                        r = refuse(CLI_USAGE, "broker %" PRId32 ": '%s' is not a valid host name", p->ids[i],
                                   p->hosts[i]);
                else if (note)
                        memcpy(note->host, p->hosts[i], sizeof(note->host));
        }
        planning_done(p);
        return r;
}

/* A new process in an old pod is no new pod: what the cluster's look cannot tell, the pods do. */
static int match_phases(const struct roll_options *o, struct roll_record *record)
{
        cleanup_with(kube_pods_done) struct kube_pods pods = {0};
        struct kube_set set;
        int r = find_pods(o, record, &set, &pods);

        for (int32_t i = 0; r == CLI_OK && i < record->roll.n; i++) {
                struct roll_broker *b = &record->roll.brokers[i];
                const struct pod *pod = NULL;
                bool replaced;

                for (int32_t k = 0; k < pods.n; k++)
                        if (strcmp(pods.items[k].name, record->notes[i].host) == 0)
                                pod = &pods.items[k];
                replaced = !pod || pod->terminating || strcmp(pod->uid, record->notes[i].pod) != 0;
                if (b->phase == ROLL_RESTARTING) {
                        b->phase = replaced ? ROLL_STARTING : ROLL_DRAINING;
                } else if (b->ours && b->phase == ROLL_WAITING && replaced && pod && !pod->terminating) {
                        b->phase = ROLL_DONE;
                        b->elsewhere = true;
                }
        }
        return r;
}

int roll_plan_resume(const struct roll_options *o, struct roll_record *record)
{
        if (o->statefulset)
                return match_phases(o, record);
        return o->hosts ? move_hosts(o, record) : CLI_OK;
}

static int choose(struct planning *p)
{
        int r = p->o->hosts ? read_hosts(p, p->o->hosts_text) : CLI_OK;

        if (r == CLI_OK && p->o->brokers)
                r = read_brokers(p);
        if (r != CLI_OK)
                return r;
        for (int32_t i = 0; !p->o->brokers && !p->o->hosts && i < p->look.n; i++)
                p->ids[p->n++] = p->look.brokers[i].id;
        if (p->n == 0)
                return refuse(CLI_FAILED, "there is no broker to restart");
        return p->o->statefulset ? choose_pods(p) : CLI_OK;
}

/* --- in what order, and where --- */

static int rank(const struct planning *p, int32_t id)
{
        for (int32_t i = 0; i < p->look.n; i++)
                if (p->look.brokers[i].id == id)
                        return p->look.brokers[i].controller ? 2 : 1;
        return 0;
}

static void add_rack(const struct planning *p, const char *rack, int32_t *ids, int32_t *n)
{
        for (int32_t i = 0; i < p->n; i++)
                if (rank(p, p->ids[i]) == 1 && !ids_contain(ids, *n, p->ids[i]) &&
                    strcmp(roll_watch_rack(p->watch, p->ids[i]), rack) == 0)
                        ids[(*n)++] = p->ids[i];
}

/* As roll_core.h takes them: who is down, the others rack by rack as they were named, the controller. Its
 * rack comes last, so that a faulty release is confined to as few racks as possible. */
static void sort(const struct planning *p, int32_t *ret)
{
        int32_t n = 0, controller = -1;

        for (int32_t i = 0; i < p->n; i++) {
                if (rank(p, p->ids[i]) == 0)
                        ret[n++] = p->ids[i];
                if (rank(p, p->ids[i]) == 2)
                        controller = p->ids[i];
        }
        for (int32_t i = 0; i < p->n; i++) {
                const char *rack = roll_watch_rack(p->watch, p->ids[i]);

                if (controller < 0 || strcmp(rack, roll_watch_rack(p->watch, controller)) != 0)
                        add_rack(p, rack, ret, &n);
        }
        add_rack(p, roll_watch_rack(p->watch, controller), ret, &n);
        for (int32_t i = 0; i < p->n; i++)
                if (rank(p, p->ids[i]) == 2)
                        ret[n++] = p->ids[i];
}

static int place(const struct planning *p, struct roll_record *record)
{
        for (int32_t i = 0; i < record->roll.n; i++) {
                struct roll_note *note = &record->notes[i];
                int32_t id = record->roll.brokers[i].id;

                *note = (struct roll_note){
                        .drain_ms = ROLL_UNKNOWN, .away_ms = ROLL_UNKNOWN, .behind_ms = ROLL_UNKNOWN};
                text_copy(note->host, sizeof(note->host), roll_watch_host(p->watch, id));
                for (int32_t k = 0; k < p->n; k++) {
                        if (p->ids[k] != id)
                                continue;
                        if (p->hosts[k][0])
                                memcpy(note->host, p->hosts[k], sizeof(note->host));
                        memcpy(note->pod, p->pods[k], sizeof(note->pod));
                }
                if (!record->roll.brokers[i].ours || command_host_is_sane(note->host))
                        continue;
                if (note->host[0] == '\0')
                        return refuse(CLI_FAILED,
                                      "broker %" PRId32
                                      " is not registered, so its host is unknown: list it in a --hosts file",
                                      id);
                return refuse(CLI_FAILED, "broker %" PRId32 ": '%s' is not a valid host name", id,
                              note->host);
        }
        return CLI_OK;
}

/* Partitions that miss a replica on a broker that is not there: somebody has to bring it back first. It
 * cannot be told from the list of brokers, which has only those that are registered. */
static int find_absent(struct planning *p, const struct roll_record *record)
{
        json_t *body, *item, *id;
        int64_t absent = ROLL_UNKNOWN, n = 0;
        size_t i, k;

        if (roll_count_degraded(&p->look) == 0 || p->o->degraded)
                return CLI_OK;
        body = get(p, (struct driver_request){.op = DRIVER_UNDER_REPLICATED, .broker = -1});
        if (!body)
                return refuse(CLI_UNAVAILABLE, "cannot list under-replicated partitions: %s", p->message);
        json_array_foreach(json_object_get(body, "partition_list"), i, item)
                json_array_foreach(json_object_get(item, "replicas"), k, id)
        {
                int64_t v = json_integer_value(id);

                if (ids_contain(p->ids, p->n, (int32_t)v) || rank(p, (int32_t)v) > 0)
                        continue;
                absent = absent == ROLL_UNKNOWN ? v : absent;
                n += absent == v;
        }
        json_decref(body);
        (void)record;
        if (absent == ROLL_UNKNOWN)
                return CLI_OK; /* they catch up: that is waited for */
        return refuse(CLI_RISK,
                      "broker %" PRId64 " is down and not part of this rolling restart, and %" PRId64
                      " partitions have a replica on it: start it, add it to --brokers, or use --degraded",
                      absent, n);
}

static int begin(struct planning *p, struct roll_record *record)
{
        struct roll_params params;
        int32_t ids[ROLL_BROKERS_MAX];
        struct uuid id;
        int r;

        sort(p, ids);
        roll_fill_params(p->o, &params);
        params.epoch_needs_slot = params.takes_turn && p->config->broker_kind == BROKER_KAFKA;
        r = uuid_random(&id);
        if (r == 0)
                r = roll_begin(&record->roll, &params, ids, p->n, &p->look, clock_mono_ms());
        if (r < 0)
                return refuse(CLI_FAILED, "%s", strerrordesc_np(-r));
        for (int32_t i = 0; i < p->n; i++)
                if (p->awaited[i])
                        roll_await(&record->roll, p->ids[i], clock_mono_ms());
        uuid_format(&id, record->id);
        record->started_real_ms = clock_real_ms();
        r = place(p, record);
        return r == CLI_OK ? find_absent(p, record) : r;
}

int roll_plan(const struct roll_options *o, const struct sidecar_config *config, struct roll_record *record)
{
        struct planning *p = calloc(1, sizeof(*p));
        int r;

        if (!p)
                return refuse(CLI_FAILED, "out of memory");
        p->o = o;
        p->config = config;
        p->record = record;
        r = o->statefulset && o->delete &&!o->dry_run && !o->brokers ? delete_broken_pods(o, record) : CLI_OK;
        if (r == CLI_OK)
                r = look(p, config);
        if (r == CLI_OK)
                r = choose(p);
        if (r == CLI_OK && p->n > 0)
                r = begin(p, record);
        planning_done(p);
        return r;
}

/* --- the dry run --- */

static void print_forecast(const struct roll_broker *b, const char *host, const struct roll_forecast *f)
{
        char time[32];

        admin_format_ms(f->drain_ms, time);
        printf("  %4" PRId32 "  %-24.60s  ", b->id, host);
        if (b->was_down)
                printf("is down: restarted first\n");
        else
                printf("%" PRId32 " leadership%s to move, about %s%s\n", f->leaders,
                       f->leaders == 1 ? "" : "s", time, b->now.controller ? "; the controller: last" : "");
        if (f->single > 0 && !b->was_down)
                printf("        %" PRId32 " partition%s no other replica: offline during the restart\n",
                       f->single, f->single == 1 ? " has" : "s have");
        if (f->never > 0)
                printf("        %" PRId32
                       " partition%s too few replicas: acks=all is rejected during the restart\n",
                       f->never, f->never == 1 ? " has" : "s have");
        if (f->why[0])
                printf("        %s: %s\n", f->result == ROLL_HARM ? "harm" : "not now", f->why);
}

static json_t *forecast_json(const struct roll_broker *b, const char *host, const struct roll_forecast *f)
{
        static const char *const results[] = {[ROLL_OK] = "ok",
                                              [ROLL_FAILED] = "unknown",
                                              [ROLL_NOT_YET] = "not_yet",
                                              [ROLL_HARM] = "harm"};

        return json_pack("{s:i, s:s, s:b, s:b, s:s, s:i, s:i, s:i, s:i, s:I, s:s}", "broker", (int)b->id,
                         "host", host, "down", (int)b->was_down, "controller", (int)b->now.controller,
                         "result", results[f->result], "leaders", (int)f->leaders, "replicas",
                         (int)f->replicas, "single_replica", (int)f->single, "below_min_isr_always",
                         (int)f->never, "drain_ms", (json_int_t)f->drain_ms, "why", f->why);
}

static int forecast(struct planning *p, const struct roll_broker *b, struct roll_forecast *ret)
{
        json_t *body;
        int r;

        *ret = (struct roll_forecast){0};
        if (b->was_down)
                return CLI_OK;
        body = get(p, (struct driver_request){
                              .op = DRIVER_CHECK, .broker = b->id, .budget_ms = p->o->deadline_ms});
        r = body ? roll_forecast_parse(body, roll_single_policy(p->o->refuse_rf1, p->config->single_policy),
                                       ret)
                 : -EIO;
        json_decref(body);
        return r < 0 ? refuse(CLI_UNAVAILABLE, "cannot check broker %" PRId32 ": %s", b->id, p->message)
                     : CLI_OK;
}

static int show(struct planning *p, struct roll_record *record)
{
        json_t *list = json_array();
        int status = CLI_OK;
        int64_t total_ms = 0;
        char time[32];

        if (!p->o->json)
                printf("this would restart, in this order:\n");
        for (int32_t i = 0; i < record->roll.n; i++) {
                const struct roll_broker *b = &record->roll.brokers[i];
                struct roll_forecast f;
                int r;

                if (!b->ours)
                        continue;
                r = forecast(p, b, &f);
                if (r != CLI_OK) {
                        json_decref(list);
                        return r;
                }
                total_ms += f.drain_ms;
                if (f.result != ROLL_OK)
                        status = MAX(status, f.result == ROLL_HARM ? (int)CLI_RISK : (int)CLI_INCOMPLETE);
                if (p->o->json)
                        (void)json_array_append_new(list, forecast_json(b, record->notes[i].host, &f));
                else
                        print_forecast(b, record->notes[i].host, &f);
        }
        if (p->o->json) {
                json_out_print(json_pack("{s:o, s:I, s:i}", "brokers", list, "drains_ms",
                                         (json_int_t)total_ms, "under_replicated",
                                         (int)p->look.under_replicated));
                return status;
        }
        json_decref(list);
        admin_format_ms(total_ms, time);
        printf("total drain time: about %s, plus each broker's restart and catch-up\n", time);
        if (roll_count_degraded(&p->look) > 0)
                printf("%" PRId32
                       " partitions are under-replicated: the rolling restart would wait for them\n",
                       roll_count_degraded(&p->look));
        if (p->look.reassigning > 0)
                printf("a reassignment of %" PRId32
                       " partition%s is running: the rolling restart would wait for it "
                       "only where a stop needs a new replica\n",
                       p->look.reassigning, p->look.reassigning == 1 ? "" : "s");
        return status;
}

int roll_plan_show(const struct roll_options *o, const struct sidecar_config *config,
                   struct roll_record *record)
{
        struct planning *p = calloc(1, sizeof(*p));
        int r;

        if (!p)
                return refuse(CLI_FAILED, "out of memory");
        p->o = o;
        p->config = config;
        r = look(p, config);
        if (r == CLI_OK)
                r = show(p, record);
        planning_done(p);
        return r;
}
