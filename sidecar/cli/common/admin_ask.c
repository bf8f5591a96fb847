#include "cli/common/admin_ask.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "base/clock.h"
#include "base/loop.h"
#include "cli/common/json_out.h"
#include "drain/drain_status.h"
#include "driver/endpoints.h"
#include "io/http_client.h"
#include "drain/sidecar_config.h"

#define DEFAULT_ENDPOINT "http://127.0.0.1:9644"
#define BODY_BYTES       ((size_t)16 << 20)
#define AGAIN_MS         200

struct asking {
        const struct admin_options *o;
        const char *path;
        admin_accept_fn accept;
        struct loop *loop;
        struct loop_timer *again;
        struct http_client *client;
        struct http_call *call;
        struct endpoints endpoints;
        int next;
        bool between; /* somebody is there, but knows no controller that answers */
        bool heard;   /* what was answered says more than that a later try got no answer in time */
        int64_t until_ms;
        int status; /* exit status */
        json_t *body;
        char last[400];
};

static void ask_next(struct asking *a);

/* Nobody else would answer otherwise, and waiting does not help (L3). */
static bool is_refusal(int status)
{
        return status == 400 || status == 401 || status == 403;
}

/* A broker that is well says so, or names one that has just gone: the next controller will be there soon. */
static bool is_between_controllers(const struct asking *a, const struct http_reply *r)
{
        const char *asked = endpoints_get(&a->endpoints, a->next - 1);

        if (r->error < 0)
                return r->url && strncmp(r->url, asked, strlen(asked)) != 0;
        return r->status == 429 || r->status >= 500;
}

/* 404 is the controller's word: the next endpoint would say the same. */
static bool take(struct asking *a, const struct http_reply *r)
{
        json_t *body = r->error < 0 ? NULL : json_loadb(r->body, r->body_len, 0, NULL);
        const char *message = admin_text(body, "message");

        if (r->error < 0) {
                if (!a->heard)
                        (void)snprintf(a->last, sizeof(a->last), "%.200s: %.150s", r->url ? r->url : "",
                                       r->detail);
        } else if (r->status == 404 && strcmp(admin_text(body, "error"), "unknown_broker") == 0) {
                (void)snprintf(a->last, sizeof(a->last), "%s", message);
                a->status = CLI_FAILED;
        } else if (r->status != 200) {
                (void)snprintf(a->last, sizeof(a->last), "%.200s: HTTP %d %.150s", r->url, r->status,
                               message[0] ? message : r->body);
                if (is_refusal(r->status))
                        a->status = CLI_FAILED;
        } else if (!body || !a->accept(body)) {
                (void)snprintf(a->last, sizeof(a->last), "%.200s: unexpected response", r->url);
        } else {
                if (a->o->json)
                        json_out_text(r->body, r->body_len);
                a->body = json_incref(body);
                a->status = CLI_OK;
        }
        a->heard = a->heard || r->error == 0;
        json_decref(body);
        return a->status != CLI_UNAVAILABLE;
}

static void on_reply(const struct http_reply *r, void *userdata)
{
        struct asking *a = userdata;

        a->call = NULL;
        a->between = a->between || is_between_controllers(a, r);
        if (take(a, r))
                loop_stop(a->loop);
        else
                ask_next(a);
}

static void ask_next(struct asking *a)
{
        char url[600];

        while (a->next < a->endpoints.n) {
                (void)snprintf(url, sizeof(url), "%s%s", endpoints_get(&a->endpoints, a->next++), a->path);
                if (http_client_call(a->client, "GET", url, NULL, on_reply, a, &a->call) == 0)
                        return;
        }
        if (a->between && clock_mono_ms() + AGAIN_MS < a->until_ms)
                loop_timer_arm(a->again, AGAIN_MS, 0);
        else
                loop_stop(a->loop);
}

static int ask_again(struct loop *l, void *userdata)
{
        struct asking *a = userdata;

        (void)l;
        a->next = 0;
        a->between = false;
        ask_next(a);
        return 0;
}

static int ask(struct asking *a)
{
        struct http_limits limits = {
                .connect_ms = MIN(a->o->timeout_ms, INT64_C(2000)),
                .total_ms = a->o->timeout_ms,
                .body_bytes = BODY_BYTES,
                .redirects = 3,
        };
        struct http_identity who = {.ca = a->o->ca_file ? a->o->ca_file : getenv("STEPDOWN_CA_FILE")};
        int r;

        r = loop_new("admin", &a->loop);
        if (r == 0)
                r = loop_add_timer(a->loop, ask_again, a, &a->again);
        if (r == 0)
                r = http_client_new(a->loop, &limits, &who, &a->client);
        if (r == 0) {
                a->until_ms = clock_mono_ms() + a->o->timeout_ms;
                ask_next(a);
                r = loop_run(a->loop);
        }
        a->client = http_client_free(a->client);
        a->again = loop_timer_remove(a->again);
        a->loop = loop_free(a->loop);
        return r;
}

int admin_ask(const char *verb, const struct admin_options *o, const char *path, admin_accept_fn accept,
              json_t **ret)
{
        struct asking a = {.o = o, .path = path, .accept = accept, .status = CLI_UNAVAILABLE};
        const char *endpoints = o->endpoints ? o->endpoints : getenv("STEPDOWN_ENDPOINTS");

        if (endpoints_parse(&a.endpoints, endpoints ? endpoints : DEFAULT_ENDPOINT) < 0) {
                (void)fprintf(stderr, "stepdown %s: --endpoints must be a list of http://host:port\n", verb);
                return CLI_USAGE;
        }
        if (ask(&a) < 0) {
                (void)fprintf(stderr, "stepdown %s: cannot send the request: out of memory\n", verb);
                return CLI_FAILED;
        }
        if (a.status == CLI_UNAVAILABLE)
                (void)fprintf(stderr, "stepdown %s: no response from a controller (last: %s)%s\n", verb,
                              a.last, endpoints ? "" : ADMIN_HINT);
        else if (a.status != CLI_OK)
                (void)fprintf(stderr, "stepdown %s: %s\n", verb, a.last);
        else
                *ret = a.body;
        return a.status;
}

static int add_override(const char *key, const char *value, const char **ret)
{
        char *line = NULL;

        if (value && asprintf(&line, "%s=%s", key, value) < 0)
                return -ENOMEM;
        *ret = line;
        return 0;
}

int admin_load_config(const char *verb, const char *file, const char *endpoints, struct sidecar_config *ret)
{
        const char *path = file ? file : SIDECAR_CONFIG_DEFAULT, *overrides[3] = {NULL, NULL, NULL};
        cleanup_with(freep) char *error = NULL;
        size_t n = 0;
        int r;

        r = add_override("admin.endpoints", endpoints ? endpoints : getenv("STEPDOWN_ENDPOINTS"),
                         &overrides[n]);
        n += overrides[n] != NULL;
        if (r == 0)
                r = add_override("admin.tls.ca.file", getenv("STEPDOWN_CA_FILE"), &overrides[n]);
        if (!file && access(path, F_OK) < 0)
                path = NULL;
        if (r == 0)
                r = sidecar_config_load(path, overrides, ret, &error);
        if (r < 0)
                (void)fprintf(stderr, "stepdown %s: %s\n", verb, error ? error : strerrordesc_np(-r));
        for (size_t i = 0; i < ARRAY_SIZE(overrides); i++)
                free((char *)overrides[i]);
        return r;
}

int64_t admin_int(const json_t *o, const char *key)
{
        return json_integer_value(json_object_get(o, key));
}

const char *admin_text(const json_t *o, const char *key)
{
        const char *s = json_string_value(json_object_get(o, key));

        return s ? s : "";
}

bool admin_flag(const json_t *o, const char *key)
{
        return json_is_true(json_object_get(o, key));
}

void admin_format_ms(int64_t ms, char out[32])
{
        if (ms < 1000)
                (void)snprintf(out, 32, "%" PRId64 " ms", ms);
        else if (ms < 120000)
                (void)snprintf(out, 32, "%" PRId64 ".%" PRId64 " s", ms / 1000, ms % 1000 / 100);
        else
                (void)snprintf(out, 32, "%" PRId64 " min", ms / 60000);
}

void admin_print_slot(const json_t *response)
{
        const json_t *holders = json_object_get(response, "slot_holders");

        if (admin_flag(response, "cluster_shutdown"))
                printf("cluster shutdown in progress: no broker waits for the drain slot\n");
        for (size_t i = 0; i < json_array_size(holders); i++) {
                const json_t *h = json_array_get(holders, i);
                char until[32], by[DRAIN_TEXT_MAX], reason[DRAIN_TEXT_MAX];

                format_time_utc(admin_int(h, "expires_ms"), until);
                text_copy(by, sizeof(by), admin_text(h, "requested_by"));
                text_copy(reason, sizeof(reason), admin_text(h, "reason"));
                printf("drain slot: held by broker %lld (%s), lease expires %.19sZ%s%s%s%s\n",
                       (long long)admin_int(h, "broker"), admin_text(h, "state"), until,
                       by[0] ? "; requested by " : "", by, reason[0] ? "; reason: " : "", reason);
        }
}
