#include "driver/documents.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/json_get.h"
#include "base/text.h"

#define MAX_WALL_MS INT64_C(100000000000000) /* some thousand years */

/* An error is sticky, so the functions below return values and the caller checks once. */
struct reader {
        struct arena *arena;
        bool bad;
};

typedef void (*item_fn)(struct reader *r, const json_t *o, void *ret);

/* NULL if the member is missing or null. */
static const json_t *member(struct reader *r, const json_t *o, const char *key, json_type type)
{
        const json_t *v = json_object_get(o, key);

        if (!v || json_is_null(v))
                return NULL;
        if (json_typeof(v) == type || (type == JSON_TRUE && json_is_false(v)))
                return v;
        r->bad = true;
        return NULL;
}

static const json_t *required(struct reader *r, const json_t *o, const char *key, json_type type)
{
        const json_t *v = member(r, o, key, type);

        r->bad |= !v;
        return v;
}

static int64_t number_or(struct reader *r, const json_t *o, const char *key, int64_t least, int64_t max)
{
        const json_t *v = member(r, o, key, JSON_INTEGER);
        int64_t n = v ? json_integer_value(v) : least;

        if (n >= least && n <= max)
                return n;
        r->bad = true;
        return least;
}

static int64_t number(struct reader *r, const json_t *o, const char *key, int64_t max)
{
        return number_or(r, o, key, DOC_UNKNOWN, max);
}

/* For the counts that a driver omits when they are zero. */
static int32_t count_or_zero(struct reader *r, const json_t *o, const char *key)
{
        return (int32_t)number_or(r, o, key, 0, INT32_MAX);
}

static int32_t count(struct reader *r, const json_t *o, const char *key)
{
        return (int32_t)number(r, o, key, INT32_MAX);
}

static int32_t known_count(struct reader *r, const json_t *o, const char *key)
{
        int32_t n = count(r, o, key);

        r->bad |= n == DOC_UNKNOWN;
        return n;
}

static const char *text_or_null(struct reader *r, const json_t *o, const char *key)
{
        return json_string_value(member(r, o, key, JSON_STRING));
}

static const char *text(struct reader *r, const json_t *o, const char *key)
{
        return text_or_null(r, o, key) ?: "";
}

static bool flag(struct reader *r, const json_t *o, const char *key)
{
        const json_t *v = member(r, o, key, JSON_TRUE);

        return json_is_true(v);
}

static void *read_items(struct reader *r, const json_t *array, item_fn fn, size_t size, size_t *ret_n)
{
        char *items = arena_alloc(r->arena, json_array_size(array) + 1, size);

        r->bad |= !items;
        *ret_n = items ? json_array_size(array) : 0;
        for (size_t i = 0; i < *ret_n; i++)
                fn(r, json_array_get(array, i), items + i * size);
        return items;
}
#define READ_LIST(r, o, key, fn, list)                                                                       \
        ((list).items = read_items(r, member(r, o, key, JSON_ARRAY), fn, sizeof(*(list).items), &(list).n))

static void read_id(struct reader *r, const json_t *v, void *ret)
{
        r->bad |= !json_is_integer(v) || json_integer_value(v) < -1 || json_integer_value(v) > INT32_MAX;
        *(int32_t *)ret = (int32_t)json_integer_value(v);
}

/* A name from a newer broker promises neither that waiting helps nor that it is in vain. */
static enum stop_wait read_wait(struct reader *r, const json_t *o)
{
        for (enum stop_wait w = STOP_WAIT_CATCH_UP; w < N_STOP_WAITS; w++)
                if (strcmp(text(r, o, "goes_away"), stop_wait_name(w)) == 0)
                        return w;
        return STOP_WAIT_OFFLINE;
}

static struct doc_health read_health(struct reader *r, const json_t *parent)
{
        const json_t *o = member(r, parent, "health", JSON_OBJECT);
        const char *state = text(r, o, "state");
        bool faulty = state[0] && strcmp(state, "healthy") != 0 && strcmp(state, "unknown") != 0;
        struct doc_health h = {.fault = faulty ? state : NULL,
                               .cause = text(r, o, "cause"),
                               .stepped_down = flag(r, o, "stepped_down")};

        READ_LIST(r, o, "slow_followers", read_id, h.slow_followers);
        return h;
}

static void read_partition(struct reader *r, const json_t *o, void *ret)
{
        struct doc_partition *p = ret;

        p->topic = text(r, o, "topic");
        p->partition = known_count(r, o, "partition");
        p->leader = count(r, o, "leader");
        p->min_isr = count(r, o, "min_isr");
        p->already = flag(r, o, "already");
        p->wait = read_wait(r, o);
        READ_LIST(r, o, "isr", read_id, p->isr);
        READ_LIST(r, o, "replicas", read_id, p->replicas);
        READ_LIST(r, o, "awaited_brokers", read_id, p->awaited);
        p->logs_missing = flag(r, o, "logs_missing");
}

static struct return_progress read_return(struct reader *r, const json_t *o)
{
        for (enum return_wait w = RETURN_DONE + 1; w < N_RETURN_WAITS; w++)
                if (strcmp(text(r, o, "waits_for"), return_wait_name(w)) == 0)
                        return (struct return_progress){w, number(r, o, "settle_left_ms", INT32_MAX),
                                                        count(r, o, "leaders_owed")};
        return (struct return_progress){.wait = RETURN_DONE};
}

static void read_drain(struct reader *r, const json_t *o, void *ret)
{
        *(struct doc_drain *)ret = (struct doc_drain){.broker = count(r, o, "broker"),
                                                      .moved = count(r, o, "moved"),
                                                      .state = text(r, o, "state"),
                                                      .id = text(r, o, "drain_id"),
                                                      .requested_by = text(r, o, "requested_by"),
                                                      .reason = text(r, o, "reason"),
                                                      .host = text(r, o, "host"),
                                                      .back = read_return(r, o),
                                                      .expires_ms = number(r, o, "expires_ms", INT64_MAX)};
}

static const struct demotions *read_demotions(struct reader *r, const json_t *o)
{
        const json_t *array = member(r, o, "demotions", JSON_ARRAY);
        struct demotions *list = array ? arena_alloc(r->arena, 1, sizeof(*list)) : NULL;

        r->bad |= array && (!list || demotions_from_json(array, list) < 0);
        return list;
}

static void read_common(struct reader *r, const json_t *o, struct doc_common *c)
{
        const json_t *controller = member(r, o, "controller_available", JSON_TRUE);
        const json_t *zookeeper = member(r, o, "zookeeper_available", JSON_TRUE);

        c->controller = count(r, o, "controller");
        c->freshness = json_is_false(controller)  ? DOC_NO_CONTROLLER
                       : json_is_false(zookeeper) ? DOC_NO_ZOOKEEPER
                       : controller || zookeeper  ? DOC_CURRENT
                                                  : DOC_UNSTATED;
        c->cluster_shutdown = flag(r, o, "cluster_shutdown");
        c->slot_unreadable = json_is_null(json_object_get(o, "slot_holders"));
        READ_LIST(r, o, "slot_holders", read_drain, c->holders);
        c->demotions = read_demotions(r, o);
        c->queue = queue_from_json(json_object_get(o, "queue"));
}

static void read_risk(struct reader *r, const json_t *o, struct doc_risk *risk)
{
        const json_t *waits = required(r, o, "goes_away", JSON_OBJECT);
        int64_t total = 0;

        risk->partitions = known_count(r, o, "partitions");
        risk->already = known_count(r, o, "already");
        risk->explanation = text(r, o, "explanation");
        /* This object lists only the counts that are not zero. */
        for (enum stop_wait w = STOP_WAIT_CATCH_UP; w < N_STOP_WAITS; w++) {
                risk->by_wait[w] = MAX(count(r, waits, stop_wait_name(w)), 0);
                total += risk->by_wait[w];
        }
        READ_LIST(r, o, "list", read_partition, risk->listed);
        r->bad |= MAX(MAX(total, (int64_t)risk->already), (int64_t)risk->listed.n) > risk->partitions;
}

static void read_risks(struct reader *r, const json_t *risks, struct check_doc *c)
{
        size_t found = 0;

        for (enum stop_risk k = STOP_SAFE + 1; k < N_STOP_RISKS; k++) {
                const json_t *risk = member(r, risks, stop_risk_name(k), JSON_OBJECT);

                if (risk)
                        read_risk(r, risk, &c->risks[k]);
                found += risk != NULL;
        }
        /* Skipping a risk that this version does not know would call the stop safe. */
        r->bad |= found != json_object_size(risks);
}

static void read_condition(struct reader *r, const json_t *o, void *ret)
{
        *(struct doc_condition *)ret =
                (struct doc_condition){text(r, o, "name"), text(r, o, "message"), read_wait(r, o),
                                       stop_cause_parse(text(r, o, "cause"))};
}

static void read_unhealthy(struct reader *r, const json_t *o, void *ret)
{
        *(struct doc_member *)ret =
                (struct doc_member){.id = known_count(r, o, "broker"), .health = read_health(r, o)};
}

static void read_check(struct reader *r, const json_t *o, struct check_doc *c)
{
        const json_t *estimate = required(r, o, "estimate", JSON_OBJECT);
        const json_t *budget = member(r, o, "budget", JSON_OBJECT);

        read_common(r, o, &c->common);
        read_risks(r, required(r, o, "risks", JSON_OBJECT), c);
        c->broker = known_count(r, o, "broker");
        c->leaders = count(r, o, "leaders");
        c->replicas = count(r, o, "replicas");
        c->stuck = count(r, o, "stuck");
        c->unclean = count(r, o, "unclean");
        c->delays = count(r, o, "delays");
        c->waiting_for = count(r, o, "waiting_for");
        c->too_few_replicas = count(r, o, "too_few_replicas");
        c->ruling = ruling_from_json(o);
        c->rack = text_or_null(r, o, "rack");
        c->drain_state = text(r, o, "drain_state");
        c->needs_no_slot = flag(r, o, "needs_no_slot");
        c->waits_for_slot = flag(r, o, "waits_for_slot");
        c->estimate.ms = number(r, estimate, "ms", INT64_MAX / 1024);
        c->estimate.measured = strcmp(text(r, estimate, "source"), "measured") == 0;
        c->estimate.drains = count(r, estimate, "drains");
        c->estimate.replicas_per_second = json_number_value(json_object_get(estimate, "replicas_per_second"));
        c->budget_ms = number(r, budget, "ms", INT64_MAX);
        c->budget_why = budget ? json_string_value(required(r, budget, "why", JSON_STRING)) : NULL;
        READ_LIST(r, o, "brokers", read_id, c->rack_brokers);
        READ_LIST(r, o, "conditions", read_condition, c->conditions);
        READ_LIST(r, o, "unhealthy", read_unhealthy, c->unhealthy);
        READ_LIST(r, o, "draining", read_drain, c->draining);
}

static void read_member(struct reader *r, const json_t *o, void *ret)
{
        *(struct doc_member *)ret = (struct doc_member){.id = known_count(r, o, "id"),
                                                        .port = (int32_t)number(r, o, "port", UINT16_MAX),
                                                        .leaders = count(r, o, "leaders"),
                                                        .replicas = count(r, o, "replicas"),
                                                        .behind = count(r, o, "catching_up_total"),
                                                        .failed = count(r, o, "replicas_failed"),
                                                        .silent = flag(r, o, "silent"),
                                                        .unresponsive = flag(r, o, "unresponsive"),
                                                        .epoch = number(r, o, "epoch", INT64_MAX),
                                                        .host = text(r, o, "host"),
                                                        .rack = text(r, o, "rack"),
                                                        .drain_state = text(r, o, "drain_state"),
                                                        .admin = text_or_null(r, o, "admin"),
                                                        .roles = text_or_null(r, o, "roles"),
                                                        .draining = flag(r, o, "draining"),
                                                        .health = read_health(r, o)};
}

static void read_cluster(struct reader *r, const json_t *o, struct cluster_doc *c)
{
        read_common(r, o, &c->common);
        c->cluster_id = text_or_null(r, o, "cluster_id");
        c->zookeeper_connect = text_or_null(r, o, "zookeeper_connect");
        c->topics = count(r, o, "topics");
        c->partitions = count(r, o, "partitions");
        c->under_replicated = count(r, o, "under_replicated");
        c->reassigning = count(r, o, "reassigning");
        c->in_transit = count(r, o, "in_transit");
        c->under_min_isr = count(r, o, "under_min_isr");
        c->offline = count(r, o, "offline");
        c->waiting_total = count(r, o, "waiting_partitions_total");
        (void)required(r, o, "brokers", JSON_ARRAY);
        READ_LIST(r, o, "brokers", read_member, c->brokers);
        READ_LIST(r, o, "brokers_down", read_id, c->down);
        READ_LIST(r, o, "waiting_partitions", read_partition, c->waiting);
}

static void read_broker(struct reader *r, const json_t *o, struct broker_doc *b)
{
        const json_t *registered = required(r, o, "registered", JSON_TRUE);
        const json_t *caught_up = required(r, o, "caught_up", JSON_TRUE);

        read_common(r, o, &b->common);
        b->broker = known_count(r, o, "broker");
        b->registered = json_is_true(registered);
        b->caught_up = json_is_true(caught_up);
        b->is_controller = flag(r, o, "is_controller");
        b->epoch = number(r, o, "epoch", INT64_MAX);
        b->since_ms = number(r, o, "since_ms", INT64_MAX);
        b->address = text(r, o, "address");
        b->replicas = count(r, o, "replicas");
        b->in_sync = b->behind = b->leaders = b->preferred = b->preferred_elsewhere = DOC_UNKNOWN;
        if (b->replicas != DOC_UNKNOWN) {
                b->in_sync = known_count(r, o, "in_sync");
                b->behind = known_count(r, o, "catching_up_total");
                b->leaders = known_count(r, o, "leaders");
                b->preferred = known_count(r, o, "preferred");
                b->preferred_elsewhere = known_count(r, o, "preferred_elsewhere");
        }
        b->failed = count(r, o, "replicas_failed");
        b->health = read_health(r, o);
        read_drain(r, member(r, o, "drain", JSON_OBJECT), &b->drain);
        READ_LIST(r, o, "catching_up", read_partition, b->catching_up);
}

/* --- drains --- */

static enum controller_drain_state read_drain_state(struct reader *r, const json_t *o)
{
        for (enum controller_drain_state s = 0; s < N_CONTROLLER_DRAIN_STATES; s++)
                if (json_has_text(o, "state", controller_state_name(s)))
                        return s;
        r->bad = true;
        return CONTROLLER_NONE;
}

static bool blames_zookeeper(const json_t *o)
{
        return json_is_false(json_object_get(o, "zookeeper_available")) ||
               strstr(json_get_text(o, "error"), "zookeeper");
}

/* No verdict rests on the holder, so an invalid one counts as missing. */
static struct slot_info read_slot(const json_t *o)
{
        struct reader r = {0};
        struct slot_info s = {.held = true};

        s.broker = known_count(&r, o, "broker");
        s.epoch = number(&r, o, "epoch", INT64_MAX);
        s.since_ms = number_or(&r, o, "since_ms", 0, MAX_WALL_MS);
        s.expires_ms = number_or(&r, o, "expires_ms", 0, MAX_WALL_MS);
        s.intent = stop_intent_or_undecided(json_string_value(json_object_get(o, "intent")));
        text_copy(s.drain_id, sizeof(s.drain_id), text(&r, o, "drain_id"));
        text_copy(s.state, sizeof(s.state), text(&r, o, "state"));
        return r.bad ? (struct slot_info){0} : s;
}

static void read_blocked(struct reader *r, const json_t *o, const char *reason_key, struct drain_details *d)
{
        int32_t partition = known_count(r, o, "partition");
        const char *topic = text(r, o, "topic"), *reason = text(r, o, reason_key);

        if (!r->bad)
                drain_details_add(d, topic, partition, reason);
}

/* The list also has partitions that the broker only follows. */
static void read_led(struct reader *r, const json_t *list, struct drain_details *d)
{
        for (size_t i = 0; i < json_array_size(list) && d->n_blocked < BLOCKED_MAX; i++)
                if (!json_is_false(json_object_get(json_array_get(list, i), "leads")))
                        read_blocked(r, json_array_get(list, i), "reason", d);
}

struct record_count unreplicated_from_json(const json_t *o)
{
        int64_t n = json_get_int(o, "unreplicated_records", -1);

        return (struct record_count){.known = n >= 0,
                                     .is_limit = n >= 0 && json_get_int(o, "records_at_risk", -1) == n,
                                     .n = MAX(n, INT64_C(0))};
}

static void read_drain_state_and_counts(struct reader *r, const json_t *o, struct drain_report *report)
{
        struct drain_reply *a = &report->reply;

        a->state = read_drain_state(r, o);
        a->broker = known_count(r, o, "broker");
        /* Without a drain there is nothing to count. */
        if (a->state == CONTROLLER_NONE || a->state == CONTROLLER_STALE ||
            a->state == CONTROLLER_CLUSTER_STOP)
                a->remaining = count_or_zero(r, o, "leaders_remaining");
        else
                a->remaining = known_count(r, o, "leaders_remaining");
        a->moved = count_or_zero(r, o, "moved");
        a->rf1_led = count_or_zero(r, o, "rf1_led");
        a->blocked_total = count_or_zero(r, o, "blocked_total");
        a->isr_needed = count_or_zero(r, o, "isr_needed");
        a->controller = count(r, o, "controller");
        a->epoch = number(r, o, "epoch", INT64_MAX);
        a->first_epoch = number_or(r, o, "first_epoch", 0, INT64_MAX);
        a->generation = number(r, o, "controller_epoch", INT64_MAX);
        text_copy(a->drain_id, sizeof(a->drain_id), text(r, o, "drain_id"));
        r->bad |= forced_moves_from_json(o, &a->forced) < 0;
        read_led(r, member(r, o, "blocked", JSON_ARRAY), &report->details);
        if (report->details.n_blocked == 0)
                read_led(r, member(r, o, "rf1", JSON_ARRAY), &report->details);
        a->slot = read_slot(json_object_get(o, "slot"));
}

/* The status has decided already, so an invalid member counts as missing. */
static void read_drain_wait(const json_t *o, bool for_slot, struct drain_report *report)
{
        const json_t *risks = json_object_get(o, "risks"), *list = json_object_get(risks, "list");
        struct drain_reply *a = &report->reply;
        struct reader r = {0};

        a->ruling = ruling_of_refusal(a->ruling, for_slot);
        a->slot = read_slot(json_object_get(o, "holder"));
        a->blocked_total = count_or_zero(&r, risks, "waiting_for");
        a->remaining = count(&r, o, "leaders_remaining");
        reason_format(&report->message, "%s", text(&r, o, "message"));
        for (size_t i = 0; i < json_array_size(list); i++) {
                const json_t *item = json_array_get(list, i);

                if (json_has_text(item, "risk", "unavailable") ||
                    json_has_text(item, "risk", "below_min_isr"))
                        read_blocked(&(struct reader){0}, item, "risk", &report->details);
        }
}

static void read_own_status(struct reader *r, const json_t *o, struct broker_answer *a)
{
        const char *zookeeper = text(r, o, "zookeeper");
        const json_t *health = json_object_get(o, "health");
        char fault[2 * DRAIN_TEXT_MAX];

        a->broker = known_count(r, o, "broker");
        a->no_epochs = json_get_flag(o, "no_epochs");
        a->on_this_host = json_get_flag(o, "on_this_host");
        /* Redpanda does not always count its leaders. */
        a->leaders = a->no_epochs ? count(r, o, "leaders") : known_count(r, o, "leaders");
        a->leaders_rf1 = count_or_zero(r, o, "leaders_rf1");
        a->controller = count(r, o, "controller");
        a->epoch = number(r, o, "epoch", INT64_MAX);
        a->pid = count_or_zero(r, o, "pid");
        a->abandoned_records = number(r, o, "abandoned_records", INT64_MAX);
        a->started_real_ms = number_or(r, o, "started_ms", 0, MAX_WALL_MS);
        text_copy(a->invocation_id, sizeof(a->invocation_id), text(r, o, "invocation_id"));
        text_copy(a->state, sizeof(a->state), text(r, o, "state"));
        /* The drivers of other kinds of broker send neither caught_up nor fenced. */
        a->in_sync = json_get_flag(o, "in_sync") || json_get_flag(o, "caught_up");
        a->fenced = !json_get_flag(o, "lease_valid") && !json_is_false(json_object_get(o, "fenced"));
        a->zookeeper_down = zookeeper[0] && strcmp(zookeeper, "connected") != 0;
        (void)snprintf(fault, sizeof(fault), "%s: %s", json_get_text(health, "state"),
                       json_get_text(health, "cause"));
        if (json_get_text(health, "cause")[0])
                text_copy(a->fault, sizeof(a->fault), fault);
}

static void read_demotion(struct reader *r, const json_t *o, struct progress_doc *p)
{
        (void)required(r, o, "pending", JSON_TRUE);
        (void)required(r, o, "leaders", JSON_INTEGER);
        (void)required(r, o, "demotions", JSON_ARRAY);
        p->pending = flag(r, o, "pending");
        p->leaders = count(r, o, "leaders");
        p->demotions = read_demotions(r, o);
}

static void check_history(struct reader *r, const json_t *drains)
{
        for (size_t i = 0; i < json_array_size(drains); i++) {
                (void)required(r, json_array_get(drains, i), "drain_id", JSON_STRING);
                (void)required(r, json_array_get(drains, i), "started_ms", JSON_INTEGER);
        }
}

int slot_from_json(const json_t *o, struct slot_info *ret)
{
        const json_t *slot = json_object_get(o, "slot");

        *ret = read_slot(slot);
        return ret->held || json_is_null(slot) ? 0 : -EBADMSG;
}

int forced_moves_from_json(const json_t *o, struct forced_report *ret)
{
        struct reader r = {0};
        struct forced_report f = {.reported = true};

        f.count = number(&r, o, "forced_moves", INT64_MAX);
        f.records_at_risk = number(&r, o, "records_at_risk", INT64_MAX);
        if (r.bad)
                return -EBADMSG;
        *ret = f.count == DOC_UNKNOWN ? (struct forced_report){0} : f;
        return 0;
}

/* --- documents --- */

json_t *document_load(const char *body, size_t len)
{
        json_auto_t *o = json_loadb(body, len, JSON_REJECT_DUPLICATES, NULL);

        return json_is_object(o) ? TAKE_PTR(o) : NULL;
}

int document_parse(enum driver_op op, const json_t *json, struct document *ret)
{
        struct reader r = {.arena = &ret->arena, .bad = !json};

        memset(ret, 0, sizeof(*ret));
        ret->json = json_incref((json_t *)json);
        if (op == DRIVER_CHECK)
                read_check(&r, json, &ret->check);
        else if (op == DRIVER_CLUSTER)
                read_cluster(&r, json, &ret->cluster);
        else if (op == DRIVER_BROKER)
                read_broker(&r, json, &ret->broker);
        else if (op == DRIVER_OWN_STATUS)
                read_own_status(&r, json, &ret->own);
        else if (driver_op_is_demotion(op))
                read_demotion(&r, json, &ret->progress);
        else if (op == DRIVER_UPKEEP || op == DRIVER_WATCH)
                ret->progress = (struct progress_doc){.pending = flag(&r, json, "pending"),
                                                      .holder = read_slot(json_object_get(json, "holder"))};
        else if (op == DRIVER_CATCH_UP)
                ret->catch_up = (struct catch_up_doc){count(&r, json, "broker"),
                                                      catch_up_from_json(json_object_get(json, "catch_up"))};
        else if (op == DRIVER_DRAINS)
                check_history(&r, required(&r, json, "drains", JSON_ARRAY));
        if (r.bad)
                document_done(ret);
        return r.bad ? -EBADMSG : 0;
}

struct refusal_doc document_parse_refusal(int status, const json_t *json)
{
        struct refusal_doc d = {.kind = response_of_status(status), .zookeeper_down = blames_zookeeper(json)};

        text_copy(d.code, sizeof(d.code),
                  d.zookeeper_down ? "zookeeper_unavailable" : json_get_text(json, "error"));
        text_copy(d.message, sizeof(d.message), json_get_text(json, "message"));
        d.has_replicas = json_get_flag(json, "has_replicas");
        if (status == DRIVER_UNKNOWN_BROKER && strcmp(d.code, "unknown_broker") == 0)
                d.kind = RESPONSE_UNKNOWN_NODE;
        else if (d.kind != RESPONSE_NONE && strcmp(d.code, "drain_ended") == 0)
                d.kind = RESPONSE_UNDONE;
        return d;
}

static void begin_drain_report(enum response_kind kind, const json_t *json, struct drain_report *ret)
{
        drain_report_init(ret, kind);
        if (kind == RESPONSE_NONE)
                return;
        ret->reply.zookeeper_down = blames_zookeeper(json);
        ret->reply.ruling = ruling_from_json(json);
        ret->reply.queue = queue_from_json(json_object_get(json, "queue"));
        affected_topics_from_json(json, &ret->details.affected);
        reason_format(&ret->cause, "%s", json_get_text(json, "cause"));
}

struct refusal_doc document_parse_drain(int status, const json_t *json, int32_t broker,
                                        struct drain_report *ret)
{
        /* The broker already drains under another ID, and the caller joins that drain. */
        bool joins = status == DRIVER_BUSY && json_get_text(json, "drain_id")[0];
        struct reader r = {.bad = !json};
        struct refusal_doc refusal;
        bool for_slot;

        if (status_is_success(status) || joins) {
                begin_drain_report(RESPONSE_OK, json, ret);
                read_drain_state_and_counts(&r, json, ret);
                /* The counts of another broker say nothing of this one. */
                if (!r.bad && ret->reply.broker == broker)
                        return (struct refusal_doc){.kind = RESPONSE_OK};
        }
        refusal = document_parse_refusal(status, json);
        for_slot = strcmp(refusal.code, "slot_held") == 0;
        begin_drain_report(refusal.kind, json, ret);
        if (refusal.kind == RESPONSE_WAIT && (for_slot || strcmp(refusal.code, "unsafe") == 0))
                read_drain_wait(json, for_slot, ret);
        return refusal;
}

void document_move(struct document *to, struct document *from)
{
        document_done(to);
        if (!from)
                return;
        *to = *from;
        memset(from, 0, sizeof(*from));
}

void document_done(struct document *d)
{
        json_decref(d->json);
        arena_done(&d->arena);
        memset(d, 0, sizeof(*d));
}
