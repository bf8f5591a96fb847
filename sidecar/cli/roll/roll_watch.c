/* A look: /v1/cluster from the first endpoint that has it; then, all at once, /v1/brokers/{id} from the same
 * one and /v1/broker from the brokers themselves. It is over when the last of these has ended, one way or the
 * other. */
#include "cli/roll/roll_watch.h"

#include <errno.h>
#include <string.h>

#include "base/json_get.h"
#include "base/text.h"
#include "driver/outdated_core.h"

#define BODY_BYTES ((size_t)16 << 20)

struct known { /* a broker, as it was registered last */
        int32_t id;
        int64_t epoch, life;
        char host[256], rack[256];
};

struct detail { /* a call for one broker of the look */
        struct roll_watch *watch;
        struct roll_sight *sight;
};

struct roll_watch {
        struct querier *driver;
        char trouble[400];

        struct roll_look look;
        struct detail details[3 * ROLL_BROKERS_MAX];
        int32_t n_details, n_pending;
        int32_t closely[ROLL_BROKERS_MAX], n_closely;
        roll_look_fn fn;
        void *userdata;
        struct loop_timer *end; /* so that the user's function is called later in every case */

        struct query *get_call;
        roll_body_fn get_fn;
        void *get_userdata;

        struct known known[ROLL_BROKERS_MAX];
        int32_t n_known;
};

/* --- bodies --- */

int roll_read_cluster(const struct cluster_doc *c, struct roll_look *ret)
{
        if (c->brokers.n > ROLL_BROKERS_MAX || c->under_replicated == DOC_UNKNOWN ||
            c->offline == DOC_UNKNOWN)
                return -EBADMSG;
        for (size_t i = 0; i < c->brokers.n; i++)
                if (c->brokers.items[i].epoch == DOC_UNKNOWN)
                        return -EBADMSG;
        *ret = (struct roll_look){.answered = true,
                                  .under_replicated = c->under_replicated,
                                  .offline = c->offline,
                                  .reassigning = MAX(c->reassigning, 0),
                                  .outdated = cluster_is_outdated(c),
                                  .in_transit = MIN(MAX(c->in_transit, 0), c->under_replicated)};
        for (; (size_t)ret->n < c->brokers.n; ret->n++) {
                const struct doc_member *b = &c->brokers.items[ret->n];

                ret->brokers[ret->n] = (struct roll_sight){
                        .id = b->id,
                        .registered = true,
                        .controller = b->id == c->common.controller,
                        .draining = b->draining,
                        .behind = ROLL_UNKNOWN,
                        .epoch = b->epoch,
                        .life = ROLL_UNKNOWN,
                        .stepped_down = b->health.stepped_down,
                };
                text_copy(ret->brokers[ret->n].fault, sizeof(ret->brokers[0].fault), b->health.fault ?: "");
                for (size_t i = 0; i < c->common.holders.n; i++)
                        if (c->common.holders.items[i].broker == b->id)
                                ret->brokers[ret->n].back = c->common.holders.items[i].back;
        }
        return 0;
}

int roll_parse_life(const json_t *body, int32_t id, int64_t *ret)
{
        int64_t life = json_get_int(body, "started_ms", 0);

        if (life <= 0)
                life = json_get_int(body, "pid", 0);
        if (life <= 0 || json_get_int(body, "broker", -1) != id)
                return -EBADMSG;
        *ret = life;
        return 0;
}

/* If it is not, this notes why. */
static bool is_usable(struct roll_watch *w, const struct controller_result *r)
{
        if (json_is_false(json_object_get(r->json, "controller_available")))
                text_copy(w->trouble, sizeof(w->trouble), stop_cause_text(CAUSE_NO_CONTROLLER));
        else if (!r->doc)
                text_copy(w->trouble, sizeof(w->trouble), r->message);
        else
                return true;
        return false;
}

/* --- what is known from earlier looks --- */

static struct known *find_known(const struct roll_watch *w, int32_t id)
{
        for (int32_t i = 0; i < w->n_known; i++)
                if (w->known[i].id == id)
                        return (struct known *)&w->known[i];
        return NULL;
}

static void learn_broker(struct roll_watch *w, const struct doc_member *b)
{
        struct known *k = find_known(w, b->id);

        if (!k && w->n_known == ROLL_BROKERS_MAX)
                return;
        if (!k) {
                k = &w->known[w->n_known++];
                *k = (struct known){.id = b->id, .epoch = ROLL_UNKNOWN, .life = ROLL_UNKNOWN};
        }
        if (k->epoch != b->epoch)
                k->life = ROLL_UNKNOWN;
        k->epoch = b->epoch;
        text_copy(k->host, sizeof(k->host), b->host);
        text_copy(k->rack, sizeof(k->rack), b->rack);
        if (b->admin && b->admin[0])
                endpoints_set_broker(&w->driver->endpoints, endpoints_add(&w->driver->endpoints, b->admin),
                                     b->id);
}

const char *roll_watch_host(const struct roll_watch *w, int32_t id)
{
        const struct known *k = find_known(w, id);

        return k ? k->host : "";
}

const char *roll_watch_rack(const struct roll_watch *w, int32_t id)
{
        const struct known *k = find_known(w, id);

        return k ? k->rack : "";
}

const char *roll_watch_trouble(const struct roll_watch *w)
{
        return w->trouble;
}

/* --- a look --- */

static int on_end(struct loop *l, void *userdata)
{
        struct roll_watch *w = userdata;
        roll_look_fn fn = TAKE_PTR(w->fn);

        (void)l;
        for (int32_t i = 0; i < w->look.n; i++) {
                const struct known *k = find_known(w, w->look.brokers[i].id);

                if (k)
                        w->look.brokers[i].life = k->life;
        }
        if (fn)
                fn(&w->look, w->userdata);
        return 0;
}

static void detail_over(struct detail *d)
{
        if (--d->watch->n_pending == 0)
                loop_timer_arm(d->watch->end, 0, 0);
}

static void on_replicas(const struct controller_result *r, void *userdata)
{
        struct detail *d = userdata;
        const struct broker_doc *b = is_usable(d->watch, r) ? &r->doc->broker : NULL;

        /* What is not known is not in sync. */
        if (b && b->broker == d->sight->id && b->behind != DOC_UNKNOWN) {
                d->sight->caught_up = b->caught_up;
                d->sight->behind = b->behind;
        }
        detail_over(d);
}

static void on_life(const struct controller_result *r, void *userdata)
{
        struct detail *d = userdata;
        struct known *k = find_known(d->watch, d->sight->id);

        if (k && r->http_status == DRIVER_OK)
                (void)!roll_parse_life(r->json, k->id, &k->life); /* the next look retries */
        detail_over(d);
}

static void on_registrations(const struct controller_result *r, void *userdata)
{
        struct detail *d = userdata;

        d->sight->has_reregistered = r->reply.first_epoch > 0;
        detail_over(d);
}

static void ask_detail(struct roll_watch *w, struct roll_sight *sight, int endpoint, enum driver_op op,
                       query_fn fn)
{
        const struct driver_request request = {.op = op,
                                               .endpoint = endpoints_get(&w->driver->endpoints, endpoint),
                                               .broker = sight->id,
                                               .upkeep = w->n_closely > 0};
        struct detail *d = &w->details[w->n_details++];

        *d = (struct detail){.watch = w, .sight = sight};
        if (query_send(w->driver, &request, fn, d, NULL) == 0)
                w->n_pending++;
}

static void ask_details(struct roll_watch *w)
{
        w->n_details = 0;
        w->n_pending = 1; /* until all have been asked */
        for (int32_t i = 0; i < w->look.n; i++) {
                int32_t id = w->look.brokers[i].id;
                bool closely = ids_contain(w->closely, w->n_closely, id);
                const struct known *k = find_known(w, id);
                int own = endpoints_of_broker(&w->driver->endpoints, id);

                if (closely)
                        ask_detail(w, &w->look.brokers[i], w->driver->first, DRIVER_BROKER, on_replicas);
                if (closely && own >= 0)
                        ask_detail(w, &w->look.brokers[i], w->driver->first, DRIVER_DRAIN_POLL,
                                   on_registrations);
                if (own >= 0 && k && (closely || k->life == ROLL_UNKNOWN))
                        ask_detail(w, &w->look.brokers[i], own, DRIVER_OWN_STATUS, on_life);
        }
        if (--w->n_pending == 0)
                loop_timer_arm(w->end, 0, 0);
}

static bool take_look(const struct document *d, void *userdata)
{
        struct roll_watch *w = userdata;

        return roll_read_cluster(&d->cluster, &w->look) == 0;
}

static void on_cluster(const struct controller_result *r, void *userdata)
{
        struct roll_watch *w = userdata;

        if (!is_usable(w, r)) {
                w->look = (struct roll_look){0};
                loop_timer_arm(w->end, 0, 0);
                return;
        }
        for (size_t i = 0; i < r->doc->cluster.brokers.n; i++)
                learn_broker(w, &r->doc->cluster.brokers.items[i]);
        ask_details(w);
}

int roll_watch_look(struct roll_watch *w, const int32_t *closely, int32_t n, roll_look_fn fn, void *userdata)
{
        /* While a broker of the roll is away, the roll may be the only client that can advance its drain. */
        const struct driver_request request = {
                .op = DRIVER_CLUSTER, .broker = -1, .upkeep = n > 0, .with_reassignments = true};

        if (w->fn)
                return -EBUSY;
        w->fn = fn;
        w->userdata = userdata;
        w->n_closely = MIN(n, ROLL_BROKERS_MAX);
        if (n > 0)
                memcpy(w->closely, closely, (size_t)w->n_closely * sizeof(closely[0]));
        w->trouble[0] = '\0';
        if (query_walk(w->driver, &request, (struct query_policy){.accept = take_look}, on_cluster, w, NULL) <
            0)
                on_cluster(&(struct controller_result){.message = "out of memory"}, w);
        return 0;
}

/* --- anything else --- */

static void on_get(const struct controller_result *r, void *userdata)
{
        struct roll_watch *w = userdata;
        const json_t *body = is_usable(w, r) ? r->json : NULL;
        char message[sizeof(w->trouble)];

        memcpy(message, w->trouble, sizeof(message));
        w->get_fn(body, message, w->get_userdata);
}

int roll_watch_get(struct roll_watch *w, struct driver_request request, roll_body_fn fn, void *userdata)
{
        if (w->get_call)
                return -EBUSY;
        w->get_fn = fn;
        w->get_userdata = userdata;
        return query_send(w->driver, &request, on_get, w, &w->get_call);
}

/* --- life --- */

int roll_watch_new(struct loop *loop, const struct sidecar_config *config, struct roll_watch **ret)
{
        cleanup_with(roll_watch_freep) struct roll_watch *w = calloc(1, sizeof(*w));
        struct driver_config driver = sidecar_config_driver(config);
        int r;

        if (!w)
                return -ENOMEM;
        driver.limits.body_bytes = BODY_BYTES;
        r = querier_new(loop, &driver, &w->driver);
        if (r == 0)
                r = loop_add_timer(loop, on_end, w, &w->end);
        if (r < 0)
                return r;
        *ret = TAKE_PTR(w);
        return 0;
}

struct roll_watch *roll_watch_free(struct roll_watch *w)
{
        if (!w)
                return NULL;
        (void)querier_free(w->driver); /* cancels what is in flight */
        (void)loop_timer_remove(w->end);
        free(w);
        return NULL;
}
