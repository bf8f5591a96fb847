/* The table of keys, and what the keys must satisfy together. */
#include "drain/sidecar_config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/parse.h"

/* Of an answer: 300 partitions with the longest names take 180 KiB. Read as JSON it may need 90 times its
 * size, and the sidecar of a pod has 64 MiB. */
#define BODY_CEILING (512 * 1024)
#define REDIRECTS    3
#define UNDO_MS      10000
#define FORCE_MS     15000 /* at most so long before the deadline what can move is moved, safe or not */
#define DAY_MS       INT64_C(86400000)
#define AT(member)   offsetof(struct sidecar_config, member)

static const char *const unsafe_choices[] = {"wait", "refuse", "force", NULL};
static const char *const kind_choices[] = {"stepdown", "redpanda", NULL};
static const char *const single_choices[] = {"ignore", "wait", "refuse", NULL};
static const char *const policy_choices[] = {"proceed", "hold", "abort", NULL};

const struct config_row sidecar_config_rows[] = {
        {"broker.id", CONFIG_INT32, AT(broker_id), "-1", .min = -1, .max = INT32_MAX,
         .help = "Id of the broker on this host. -1: whatever the first admin endpoint says it is."},
        {"broker.name", CONFIG_STRING, AT(broker_name), "",
         .help = "Where broker.id is not set: a name that ends in '-' and the id, as the pods of a "
                 "StatefulSet "
                 "have it. With it a broker that does not answer yet need not be waited for."},
        {"broker.kind", CONFIG_ENUM, AT(broker_kind), "stepdown", .choices = kind_choices,
         .help = "What the broker is. redpanda: its maintenance mode is the drain; admin.endpoints are its "
                 "admin API, "
                 "admin.token.file holds user:password or a token."},
        {"admin.endpoints", CONFIG_STRING, AT(admin_endpoints), "http://127.0.0.1:9644",
         .help = "Admin listeners, this host's own broker first. Others are learnt from the cluster."},
        {"admin.token.file", CONFIG_STRING, AT(admin_token_file), "", .reloadable = true,
         .help = "File with the bearer token for the admin API; empty: none is sent."},
        {"admin.tls.ca.file", CONFIG_STRING, AT(admin_ca_file), "", .reloadable = true,
         .help = "PEM certificates of the CAs that sign those of https admin listeners; empty: the system's "
                 "CAs."},
        {"admin.tls.cert.file", CONFIG_STRING, AT(admin_cert_file), "", .reloadable = true,
         .help = "PEM certificate to show to admin listeners that ask for one (admin.tls.client.ca.file of "
                 "the broker)."},
        {"admin.tls.key.file", CONFIG_STRING, AT(admin_key_file), "", .reloadable = true,
         .help = "PEM key of that certificate, without a passphrase."},
        {"admin.connect.timeout", CONFIG_DURATION_MS, AT(connect_ms), "2s", .min = 1, .max = 60000,
         .help = "Limit for connecting to an admin listener."},
        {"admin.request.timeout", CONFIG_DURATION_MS, AT(request_ms), "5s", .min = 1, .max = 60000,
         .help = "Limit for one request, redirects included."},
        {"control.socket", CONFIG_STRING, AT(control_socket), "/run/stepdown-sidecar/ctl.sock",
         .help = "Unix socket on which the sidecar takes requests of root and of its own user."},
        {"http.listener", CONFIG_STRING, AT(http_listener), "",
         .help = "host:port of a listener for probes and metrics (/livez, /readyz, /status, /metrics); "
                 ":port: on "
                 "every address; empty: none."},
        {"http.tls.cert.file", CONFIG_STRING, AT(http_cert_file), "",
         .help = "PEM certificate of that listener, and those up to its CA; with it the listener speaks TLS "
                 "only."},
        {"http.tls.key.file", CONFIG_STRING, AT(http_key_file), "",
         .help = "PEM key of that certificate, without a passphrase."},
        {"gate.listener", CONFIG_STRING, AT(gate_listener), "",
         .help = "host:port of the eviction gate, a Kubernetes webhook on pods/eviction that lets a broker's "
                 "pod "
                 "go when it leads nothing; :port: on every address; empty: none."},
        {"gate.statefulset", CONFIG_STRING, AT(gate_statefulset), "", .reloadable = true,
         .help = "namespace/name of the brokers' StatefulSet; the number behind a pod's name is its "
                 "broker.id."},
        {"gate.tls.cert.file", CONFIG_STRING, AT(gate_cert_file), "",
         .help = "PEM certificate of the gate, and those up to its CA."},
        {"gate.tls.key.file", CONFIG_STRING, AT(gate_key_file), "",
         .help = "PEM key of that certificate, without a passphrase."},
        {"gate.tls.client.ca.file", CONFIG_STRING, AT(gate_client_ca_file), "",
         .help = "PEM certificates of CAs: then only who shows a certificate that one of them signed is "
                 "heard; "
                 "for API servers that have one for webhooks."},
        {"gate.lease", CONFIG_DURATION_MS, AT(gate_lease_ms), "2min", .min = 1000, .max = DAY_MS,
         .reloadable = true,
         .help = "A drain that an eviction began is undone when nobody has tried that eviction again for so "
                 "long."},
        {"kubernetes.pod", CONFIG_STRING, AT(kubernetes_pod), "",
         .help = "namespace/name/uid of the sidecar's pod: drains are reported as its events; empty: they "
                 "are not."},
        {"kubernetes.api", CONFIG_STRING, AT(kubernetes_api), "",
         .help = "https://host:port of the API server; empty: as the pod's environment says."},
        {"kubernetes.credentials", CONFIG_STRING, AT(kubernetes_credentials),
         "/var/run/secrets/kubernetes.io/serviceaccount",
         .help = "Folder with token and ca.crt; the token may create events."},
        {"drain.deadline", CONFIG_DURATION_MS, AT(drain_deadline_ms), "25min", .max = DAY_MS,
         .reloadable = true,
         .help = "Limit for a drain. With drain.reserve it must fit into stop.timeout. 0: all that "
                 "stop.timeout leaves."},
        {"drain.reserve", CONFIG_DURATION_MS, AT(drain_reserve_ms), "30s", .max = DAY_MS, .reloadable = true,
         .help = "Share of stop.timeout kept for the broker's own exit."},
        {"stop.timeout", CONFIG_DURATION_MS, AT(stop_timeout_ms), "30min", .min = 1, .max = DAY_MS,
         .reloadable = true,
         .help = "The platform's own limit for a stop: TimeoutStopSec= with its extensions (a reboot is cut "
                 "off after "
                 "30min), or terminationGracePeriodSeconds. The environment's "
                 "TERMINATION_GRACE_PERIOD_SECONDS shortens "
                 "it."},
        {"broker.unit", CONFIG_STRING, AT(broker_unit), "stepdown-broker.service",
         .help = "The broker's systemd unit. At its start the sidecar refuses a drain.deadline longer than "
                 "its "
                 "TimeoutStopSec=, unless its NotifyAccess= lets the drain extend that; empty: it does not "
                 "ask."},
        {"shutdown.delay", CONFIG_BOOL, AT(shutdown_delay), "false",
         .help = "Hold a shutdown or reboot of the host back until the broker is drained, while all else on "
                 "it "
                 "still runs "
                 "(logind's delay lock, for at most its InhibitDelayMaxSec=, 5 s by default). A shutdown "
                 "drains "
                 "without it, too."},
        {"exit.delay", CONFIG_DURATION_MS, AT(exit_delay_ms), "0", .max = DAY_MS,
         .help = "How long to stay at SIGTERM for a drain that may yet be asked for. For a container beside "
                 "the "
                 "broker's, which gets SIGTERM while the broker's preStop hook begins."},
        {"deadline.policy", CONFIG_ENUM, AT(deadline_policy), "proceed", .choices = policy_choices,
         .reloadable = true,
         .help = "At the deadline: proceed with the stop (the result names what stays), hold until "
                 "stop.timeout "
                 "is nearly used up, or abort (undo the drain)."},
        {"unsafe.policy", CONFIG_ENUM, AT(unsafe_policy), "wait", .choices = unsafe_choices,
         .reloadable = true,
         .help = "While stopping the broker would take a partition offline or below min.insync.replicas, and "
                 "waiting can "
                 "change that: wait (and move what can be moved shortly before the deadline), refuse (end at "
                 "once), or "
                 "force (do not wait)."},
        {"short.deadline", CONFIG_DURATION_MS, AT(short_deadline_ms), "30s", .max = DAY_MS,
         .reloadable = true,
         .help = "With at most so much time for a drain, unsafe.policy wait does not wait: all that can move "
                 "moves at "
                 "once, and what cannot is named."},
        {"single.replica.policy", CONFIG_ENUM, AT(single_policy), "ignore", .choices = single_choices,
         .reloadable = true,
         .help = "Partitions with one replica go offline with the broker. ignore: they are listed, and do "
                 "not hold it "
                 "up; wait: until somebody has given them another replica, or the deadline; refuse: end the "
                 "drain at "
                 "its beginning."},
        {"drained.hold", CONFIG_DURATION_MS, AT(drained_hold_ms), "1h", .max = 7 * DAY_MS, .reloadable = true,
         .help = "How long a broker that was drained and is not stopped is kept so, and with it the "
                 "cluster's drain "
                 "slot. Afterwards the lease runs out and the broker leads again; 0: from the start."},
        {"no.controller.budget", CONFIG_DURATION_MS, AT(no_controller_ms), "60s", .min = 1, .max = DAY_MS,
         .reloadable = true,
         .help = "How long a drain or its undo goes on while no controller answers, or none with a quorum."},
        {"broker.silent.budget", CONFIG_DURATION_MS, AT(broker_silent_ms), "30s", .min = 1, .max = DAY_MS,
         .reloadable = true,
         .help = "How long the controller's 0 waits for the broker's own 0 while the broker does not "
                 "answer."},
        {"settle.timeout", CONFIG_DURATION_MS, AT(settle_ms), "10s", .max = DAY_MS, .reloadable = true,
         .help = "How long a broker that leads nothing waits until the controller has taken it out of the "
                 "ISRs."},
        {"stall.timeout", CONFIG_DURATION_MS, AT(stall_ms), "30s", .min = 1, .max = DAY_MS,
         .reloadable = true, .help = "A drain that moved nothing for so long is called stalled."},
        {"poll.interval", CONFIG_DURATION_MS, AT(poll_ms), "200ms", .min = 1, .max = 60000,
         .reloadable = true, .help = "Between two polls of controller and broker."},
        {"retry.backoff.min", CONFIG_DURATION_MS, AT(backoff_min_ms), "100ms", .min = 1, .max = 60000,
         .reloadable = true, .help = "Shortest sleep after every known endpoint has failed."},
        {"retry.backoff.max", CONFIG_DURATION_MS, AT(backoff_max_ms), "5s", .min = 1, .max = 60000,
         .reloadable = true, .help = "Longest such sleep."},
        {"endpoints.refresh", CONFIG_DURATION_MS, AT(refresh_ms), "30s", .min = 100, .max = DAY_MS,
         .reloadable = true,
         .help = "How often an idle sidecar asks the cluster where its brokers' admin listeners are, looks "
                 "for "
                 "renewed certificates, and renews the slot of a drained broker: well below "
                 "drain.slot.lease.ms of "
                 "the brokers."},
        {"state.dir", CONFIG_STRING, AT(state_dir), "/var/lib/stepdown-sidecar",
         .help = "Where the sidecar keeps the drain that is active, and the record of the last one."},
        {"result.file", CONFIG_STRING, AT(result_file), "/var/lib/stepdown-broker/last-stop.json",
         .help = "Where `stepdown drain` leaves the record of a stop."},
};
const size_t sidecar_config_n_rows = ARRAY_SIZE(sidecar_config_rows);

static int fail(char **ret_error, const char *fmt, ...) printf_like(2, 3);

static int fail(char **ret_error, const char *fmt, ...)
{
        va_list ap;

        va_start(ap, fmt);
        if (ret_error && vasprintf(ret_error, fmt, ap) < 0)
                *ret_error = NULL;
        va_end(ap);
        return -EINVAL;
}

static int check_endpoints(const struct sidecar_config *c, char **ret_error)
{
        cleanup_with(freep) char *list = strdup(c->admin_endpoints);
        char *save = NULL, out[320];
        int n = 0;

        if (!list)
                return -ENOMEM;
        for (char *e = strtok_r(list, ", ", &save); e; e = strtok_r(NULL, ", ", &save), n++)
                if (endpoint_normalise(e, out, sizeof(out)) < 0)
                        return fail(ret_error, "admin.endpoints: '%s' is not http://host:port; write it so",
                                    e);
        return n > 0 ? 0 : fail(ret_error, "admin.endpoints is empty; name at least this host's broker");
}

int sidecar_config_listener(const char *text, char host[256], uint16_t *ret_port)
{
        int32_t port;
        int r;

        if (text[0] != ':')
                return parse_host_port(text, host, ret_port);
        r = parse_int32(text + 1, 0, UINT16_MAX, &port);
        if (r < 0)
                return r;
        host[0] = '\0';
        *ret_port = (uint16_t)port;
        return 0;
}

/* L7: one configuration serves every pod of a StatefulSet. */
static int take_id(struct sidecar_config *c, char **ret_error)
{
        const char *dash = strrchr(c->broker_name, '-');

        if (c->broker_id >= 0 || c->broker_name[0] == '\0')
                return 0;
        if (!dash || parse_int32(dash + 1, 0, INT32_MAX, &c->broker_id) < 0)
                return fail(ret_error, "broker.name: '%s' does not end in '-' and a number", c->broker_name);
        return 0;
}

/* L2: Kubernetes tells nobody the grace period of a pod; its manifest gives the same value twice. */
static int take_grace_period(struct sidecar_config *c, char **ret_error)
{
        const char *text = getenv("TERMINATION_GRACE_PERIOD_SECONDS");
        int64_t seconds;

        if (!text || text[0] == '\0')
                return 0;
        if (parse_int64(text, 1, INT64_MAX / 1000, &seconds) < 0)
                return fail(ret_error, "TERMINATION_GRACE_PERIOD_SECONDS: '%s' is no number of seconds",
                            text);
        c->stop_timeout_ms = MIN(c->stop_timeout_ms, seconds * 1000);
        return 0;
}

static int check(const struct sidecar_config *c, char **ret_error)
{
        char host[256];
        uint16_t port;

        if (c->drain_reserve_ms >= c->stop_timeout_ms)
                return fail(ret_error,
                            "drain.reserve (%" PRId64 " s) leaves nothing of stop.timeout (%" PRId64
                            " s) for the drain; shorten the one or raise the other",
                            c->drain_reserve_ms / 1000, c->stop_timeout_ms / 1000);
        if (c->drain_deadline_ms + c->drain_reserve_ms > c->stop_timeout_ms)
                return fail(ret_error,
                            "drain.deadline (%" PRId64 " s) plus drain.reserve (%" PRId64
                            " s) is longer than stop.timeout (%" PRId64
                            " s): the platform would end the stop first; shorten the deadline (0: all that "
                            "is left) or raise the limit",
                            c->drain_deadline_ms / 1000, c->drain_reserve_ms / 1000,
                            c->stop_timeout_ms / 1000);
        if (c->backoff_min_ms > c->backoff_max_ms)
                return fail(ret_error,
                            "retry.backoff.min (%" PRId64 " ms) is above retry.backoff.max (%" PRId64 " ms)",
                            c->backoff_min_ms, c->backoff_max_ms);
        if (c->connect_ms > c->request_ms)
                return fail(ret_error,
                            "admin.connect.timeout (%" PRId64 " ms) is above admin.request.timeout (%" PRId64
                            " ms)",
                            c->connect_ms, c->request_ms);
        if (c->http_listener[0] != '\0' && sidecar_config_listener(c->http_listener, host, &port) < 0)
                return fail(ret_error, "http.listener: '%s' is not of the form host:port", c->http_listener);
        return check_endpoints(c, ret_error);
}

static int read_token(struct sidecar_config *c, char **ret_error)
{
        cleanup_with(buf_donep) struct buf b = {0};
        const char *text;
        size_t len;
        int r;

        buf_init(&b, 4096);
        if (c->admin_token_file[0] == '\0')
                return 0;
        r = fs_read_file(c->admin_token_file, 4000, &b);
        if (r < 0) {
                (void)fail(ret_error, "admin.token.file %s: %s", c->admin_token_file, strerrordesc_np(-r));
                return r;
        }
        text = buf_cstr(&b);
        if (!text)
                return -ENOMEM;
        len = strcspn(text, "\r\n");
        /* The token becomes part of a header line: nothing in it may end that line. */
        if (len == 0 || strlen(text) != b.len || strspn(text + len, "\r\n") != b.len - len)
                return fail(ret_error, "admin.token.file %s: one line with the token is wanted",
                            c->admin_token_file);
        c->token = strndup(text, len);
        return c->token ? 0 : -ENOMEM;
}

int sidecar_config_load(const char *path, const char *const *overrides, struct sidecar_config *c,
                        char **ret_error)
{
        int r;

        r = config_load(sidecar_config_rows, sidecar_config_n_rows, path, SIDECAR_ENV_PREFIX, overrides, c,
                        ret_error);
        if (r == 0)
                r = take_id(c, ret_error);
        if (r == 0)
                r = take_grace_period(c, ret_error);
        if (r == 0)
                r = check(c, ret_error);
        if (r == 0)
                r = read_token(c, ret_error);
        return r;
}

void sidecar_config_done(struct sidecar_config *c)
{
        config_done(sidecar_config_rows, sidecar_config_n_rows, c);
        if (c->token)
                explicit_bzero(c->token, strlen(c->token));
        free(TAKE_PTR(c->token));
}

void sidecar_config_params(const struct sidecar_config *c, int64_t deadline_ms, struct drain_params *ret)
{
        int64_t hard_ms = MAX(c->stop_timeout_ms - c->drain_reserve_ms, INT64_C(1));
        int64_t wanted_ms = deadline_ms > 0 ? deadline_ms : c->drain_deadline_ms;
        int64_t own_ms = wanted_ms > 0 ? MIN(wanted_ms, hard_ms) : hard_ms;
        bool hurry = own_ms <= c->short_deadline_ms;

        *ret = (struct drain_params){
                .deadline_ms = own_ms,
                .hard_limit_ms = hard_ms,
                .no_controller_ms = c->no_controller_ms,
                .broker_silent_ms = c->broker_silent_ms,
                .settle_ms = hurry ? MIN(c->settle_ms, own_ms / 5) : c->settle_ms,
                .undo_ms = UNDO_MS,
                .stall_ms = c->stall_ms,
                .poll_ms = c->poll_ms,
                .force_ms = hurry ? own_ms : MIN(own_ms / 3, (int64_t)FORCE_MS),
                .backoff_min_ms = c->backoff_min_ms,
                .backoff_max_ms = c->backoff_max_ms,
                .policy = (enum drain_policy)c->deadline_policy,
                .unsafe = (enum drain_unsafe)c->unsafe_policy,
                .single = (enum drain_single)c->single_policy,
        };
}

void sidecar_config_limits(const struct sidecar_config *c, struct http_limits *ret)
{
        *ret = (struct http_limits){
                .connect_ms = c->connect_ms,
                .total_ms = c->request_ms,
                .body_bytes = BODY_CEILING,
                .redirects = REDIRECTS,
        };
}

struct http_identity sidecar_config_identity(const struct sidecar_config *c)
{
        return (struct http_identity){
                .token = c->token,
                .basic = c->broker_kind == BROKER_REDPANDA && c->token && strchr(c->token, ':'),
                .ca = c->admin_ca_file,
                .cert = c->admin_cert_file,
                .key = c->admin_key_file,
        };
}
