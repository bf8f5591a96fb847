/* The table of keys, and what the keys must satisfy together. */
#include "drain/sidecar_config.h"

#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/parse.h"
#include "base/text.h"
#include "client/command_config.h"
#include "driver/discovery.h"
#include "io/token_file.h"

/* Of an answer: 300 partitions with the longest names take 180 KiB. Read as JSON it may need 90 times its
 * size, and the sidecar of a pod has 64 MiB. */
#define BODY_CEILING   (512 * 1024)
#define TOPIC_NAME_MAX 249
#define SOCKET_DIR     "/run/stepdown-sidecar"
#define SOCKET_NAME    "/ctl.sock"
#define REDIRECTS      3
#define DAY_MS         INT64_C(86400000)
#define AT(member)     offsetof(struct sidecar_config, member)

static const char *const unsafe_choices[] = {"wait", "refuse", "force", NULL};
static const char *const kind_choices[] = {"stepdown", "redpanda", "kafka", NULL};
static const char *const stop_choices[] = {"clear", "drain", NULL};
static const char *const single_choices[] = {"ignore", "wait", "refuse", NULL};
static const char *const gate_choices[] = {"enforce", "warn", NULL};
static const char *const failure_choices[] = {"ignore", "fail", NULL};
static const char *const exits_choices[] = {"all", "dead", NULL};
static const char *const policy_choices[] = {"proceed", "block", NULL};

const struct config_row sidecar_config_rows[] = {
        {"broker.id", CONFIG_INT32, AT(broker_id), "-1", .min = -1, .max = INT32_MAX,
         .help = "ID of the local broker. -1: query the first admin endpoint or bootstrap server."},
        {"broker.name", CONFIG_STRING, AT(broker_name), "",
         .help = "Alternative to broker.id: a name that ends in '-' and the ID, such as a StatefulSet pod "
                 "name. Avoids waiting for a broker that is not responding yet."},
        {"broker.id.offset", CONFIG_INT32, AT(broker_id_offset), "0", .max = INT32_MAX / 2,
         .help = "Added to a pod's ordinal to get its broker ID, for broker.name and the eviction gate."},
        {"broker.kind", CONFIG_ENUM, AT(broker_kind), "stepdown", .choices = kind_choices,
         .help = "Broker type. kafka: Apache Kafka at bootstrap.servers. redpanda: drains use maintenance "
                 "mode, admin.endpoints are its admin API, and "
                 "admin.token.file holds user:password or a token."},
        {"bootstrap.servers", CONFIG_STRING, AT(bootstrap_servers), SIDECAR_BOOTSTRAP_DEFAULT,
         .help = "Kafka only: broker listeners as host:port, the local broker first. List the others too, so "
                 "that the sidecar can work while the local broker is down."},
        {"client.properties", CONFIG_STRING, AT(client_properties), "",
         .help = "Kafka only: file with the TLS and SASL settings of a Kafka client; empty: "
                 "$STEPDOWN_COMMAND_CONFIG, or plaintext. It and the files that it names are read again for "
                 "each connection."},
        {"stop.mode", CONFIG_ENUM, AT(stop_mode), "clear", .choices = stop_choices,
         .help = "Kafka only: before a stop, clear (wait until it is safe, and let SIGTERM move the leaders) "
                 "or drain (also move them first, which needs the Alter ACL on the cluster)."},
        {"drain.slot.lease", CONFIG_DURATION_MS, AT(slot_lease_ms), "10min", .min = 1000, .max = DAY_MS,
         .help = "Kafka only: how long a broker keeps the drain slot without renewing it, as during its "
                 "restart."},
        {"drain.slot.settle", CONFIG_DURATION_MS, AT(slot_settle_ms), "0", .max = DAY_MS,
         .help = "Kafka only: how long a restarted node must stay in sync and responsive before its leaders "
                 "return and it releases the drain slot."},
        {"drain.slot.leaders.wait", CONFIG_DURATION_MS, AT(slot_leaders_wait_ms), "0", .max = DAY_MS,
         .default_may_repeat = true,
         .help = "Kafka only: how long it then keeps the slot at most, while preferred elections return its "
                 "leaders. They need the Alter ACL on the cluster, and can drop the last records written "
                 "with acks=1. 0: hold no elections, and leave this to Kafka's automatic rebalance."},
        {"drain.slot.max.unavailable", CONFIG_INT32, AT(slot_max_unavailable), "1", .min = 1, .max = 16,
         .help = "Kafka only: how many brokers with the same broker.rack may hold the drain slot together, "
                 "if their stops are safe together. The lowest value among their sidecars applies."},
        {"drain.slot.topic", CONFIG_STRING, AT(slot_topic), DRIVER_SLOT_TOPIC,
         .help = "Kafka only: the topic that holds the drain slot. Every sidecar and command of a cluster "
                 "must "
                 "use the same one."},
        {"admin.endpoints", CONFIG_STRING, AT(admin_endpoints), SIDECAR_ENDPOINT_DEFAULT,
         .help = "Admin listeners, the local broker first. Others are discovered from the cluster."},
        {"admin.token.file", CONFIG_STRING, AT(admin_token_file), "", .reloadable = true,
         .help = "File with the bearer token for the admin API, and for reading http.listener; empty: none."},
        {"admin.tls.ca.file", CONFIG_STRING, AT(admin_ca_file), "", .reloadable = true,
         .help = "PEM CA certificates for HTTPS admin listeners; empty: the system CAs."},
        {"admin.tls.cert.file", CONFIG_STRING, AT(admin_cert_file), "", .reloadable = true,
         .help = "PEM client certificate for brokers that set admin.tls.client.ca.file."},
        {"admin.tls.key.file", CONFIG_STRING, AT(admin_key_file), "", .reloadable = true,
         .help = "PEM key of that certificate, without a passphrase."},
        {"admin.connect.timeout", CONFIG_DURATION_MS, AT(connect_ms), "2s", .min = 1, .max = 60000,
         .help = "Timeout for connecting to an admin listener."},
        {"admin.request.timeout", CONFIG_DURATION_MS, AT(request_ms), "5s", .min = 1, .max = 60000,
         .help = "Timeout per request, including redirects."},
        {"control.socket", CONFIG_STRING, AT(control_socket), SOCKET_DIR SOCKET_NAME,
         .help = "Unix socket for requests from root and the sidecar's user."},
        {"http.listener", CONFIG_STRING, AT(http_listener), "",
         .help = "host:port for /livez, /readyz, /status, /protection, /metrics and Kafka's status page; "
                 ":port: all addresses; empty: disabled."},
        {"http.tls.cert.file", CONFIG_STRING, AT(http_cert_file), "",
         .help = "PEM certificate chain of http.listener; if set, the listener requires TLS."},
        {"http.tls.key.file", CONFIG_STRING, AT(http_key_file), "",
         .help = "PEM key of that certificate, without a passphrase."},
        {"gate.listener", CONFIG_STRING, AT(gate_listener), "",
         .help = "host:port of the eviction gate, a Kubernetes webhook that allows a pod's eviction once its "
                 "broker is drained; :port: all addresses; empty: disabled."},
        {"gate.statefulset", CONFIG_STRING, AT(gate_statefulset), "", .reloadable = true,
         .help = "namespace/name of the brokers' StatefulSet; a pod's ordinal is its broker.id."},
        {"gate.zookeeper", CONFIG_STRING, AT(gate_zookeeper), "",
         .help = "The StatefulSet of the chart's three ZooKeeper servers, whose pods then take turns; empty: "
                 "none."},
        {"gate.selector", CONFIG_STRING, AT(gate_selector), "", .reloadable = true,
         .help = "Kafka only: label selector of all broker and controller pods. It makes this process the "
                 "stand-alone gate, which has no broker of its own."},
        {"gate.namespace", CONFIG_STRING, AT(gate_namespace), "", .reloadable = true,
         .help = "Stand-alone gate: the namespace of those pods."},
        {"gate.id.label", CONFIG_STRING, AT(gate_id_label), "", .reloadable = true,
         .help = "Stand-alone gate: a pod label that holds the node ID. It must agree with the advertised "
                 "hosts and gate.id.names."},
        {"gate.id.names", CONFIG_STRING, AT(gate_id_names), "", .reloadable = true,
         .help = "Stand-alone gate: a list of SUFFIX=OFFSET. A pod whose name ends in SUFFIX-N is node N "
                 "plus OFFSET; the suffix * matches any name."},
        {"gate.mode", CONFIG_ENUM, AT(gate_mode), "enforce", .choices = gate_choices, .reloadable = true,
         .help = "Stand-alone gate: enforce, or warn (allow everything, and report what would be rejected)."},
        {"gate.failure.policy", CONFIG_ENUM, AT(gate_failure_policy), "fail", .choices = failure_choices,
         .reloadable = true,
         .help = "Once a gate has not reached a controller or the API server for "
                 "no.controller.budget, fail (keep rejecting stops) or ignore (allow them unchecked)."},
        {"gate.token.file", CONFIG_STRING, AT(gate_token_file), "",
         .help = "File with the token that the API server must append to the gate's path, as in "
                 "/v1/evictions/TOKEN. The stand-alone gate and a sidecar with credentials require it, or "
                 "gate.tls.client.ca.file."},
        {"gate.probe.pod", CONFIG_STRING, AT(gate_probe_pod), "", .reloadable = true,
         .help = "Stand-alone gate: a name that no pod has. `stepdown doctor` evicts it in a dry run to test "
                 "the webhook; empty: no test."},
        {"gate.pod.pattern", CONFIG_STRING, AT(gate_pod_pattern), "", .reloadable = true,
         .help = "Stand-alone gate: the extended regular expression for the pod names for which the webhook "
                 "fails closed. `stepdown doctor` fails if it misses a selected pod; empty: no test."},
        {"gate.deletions", CONFIG_BOOL, AT(gate_deletions), "true", .reloadable = true,
         .help = "Stand-alone gate: whether the webhook also covers pod deletions. If it does not, `stepdown "
                 "doctor` warns."},
        {"gate.tls.cert.file", CONFIG_STRING, AT(gate_cert_file), "",
         .help = "PEM certificate chain of the gate."},
        {"gate.tls.key.file", CONFIG_STRING, AT(gate_key_file), "",
         .help = "PEM key of that certificate, without a passphrase."},
        {"gate.tls.client.ca.file", CONFIG_STRING, AT(gate_client_ca_file), "",
         .help = "PEM CA certificates; if set, the API server must present a client certificate signed by "
                 "one of them."},
        {"gate.lease", CONFIG_DURATION_MS, AT(gate_lease_ms), "2min", .min = 1000, .max = DAY_MS,
         .reloadable = true,
         .help = "Undo an eviction's drain if the eviction is not retried within this time."},
        {"gate.leaving.taints", CONFIG_STRING, AT(gate_leaving_taints), "",
         .help = "Keys of node taints that announce the loss of a node. While its node has one, a broker is "
                 "demoted as leaving. Needs gate.selector or kubernetes.pod, and the right to get pods and "
                 "nodes."},
        {"kubernetes.pod", CONFIG_STRING, AT(kubernetes_pod), "",
         .help = "namespace/name/uid of the pod; empty: disabled. The sidecar reports drains as its events. "
                 "The preStop hook "
                 "reads from Kubernetes whether the pod will be replaced."},
        {"kubernetes.api", CONFIG_STRING, AT(kubernetes_api), "",
         .help = "https://host:port of the API server; empty: the in-cluster address."},
        {"kubernetes.credentials", CONFIG_STRING, AT(kubernetes_credentials),
         "/var/run/secrets/kubernetes.io/serviceaccount",
         .help = "Directory with the service account's token and ca.crt."},
        {"drain.deadline", CONFIG_DURATION_MS, AT(limits.deadline_ms), "25min", .max = DAY_MS,
         .reloadable = true,
         .help = "Drain timeout; at most stop.timeout minus drain.reserve. 0: that maximum. Unless it is "
                 "set, it counts from the last progress of the drain or of anything ahead of it."},
        {"drain.reserve", CONFIG_DURATION_MS, AT(limits.reserve_ms), "30s", .max = DAY_MS, .reloadable = true,
         .help = "Part of stop.timeout reserved for the broker to exit."},
        {"stop.timeout", CONFIG_DURATION_MS, AT(limits.stop_timeout_ms), "30min", .min = 1, .max = DAY_MS,
         .reloadable = true,
         .help = "The platform's stop timeout: TimeoutStopSec= with extensions (at most 30min during a "
                 "reboot), or terminationGracePeriodSeconds. $TERMINATION_GRACE_PERIOD_SECONDS can shorten "
                 "it. Unless it is set, it does not limit systemctl stop and restart."},
        {"broker.unit", CONFIG_STRING, AT(broker_unit), SIDECAR_BROKER_UNIT,
         .help = "The broker's systemd unit. At startup the sidecar rejects a drain.deadline above the "
                 "unit's TimeoutStopSec=, unless NotifyAccess= allows extending it; empty: no check."},
        {"shutdown.delay", CONFIG_BOOL, AT(shutdown_delay), "false",
         .help = "Delay a host shutdown or reboot so that the broker drains while other services still run "
                 "(a logind delay lock, limited by InhibitDelayMaxSec=, default 5 s). A shutdown also drains "
                 "without it."},
        {"shutdown.detect", CONFIG_BOOL, AT(shutdown_detect), "false", .default_may_repeat = true,
         .reloadable = true,
         .help = "Take systemctl stop on all brokers within ten seconds for a cluster shutdown, in which no "
                 "stop waits. If false, a shutdown needs stepdown drain --cluster-shutdown, or a poweroff of "
                 "all hosts."},
        {"exit.delay", CONFIG_DURATION_MS, AT(exit_delay_ms), "0", .max = DAY_MS,
         .help = "How long to wait for a drain request after SIGTERM. For a sidecar container that receives "
                 "SIGTERM as the broker's preStop hook starts."},
        {"deadline.policy", CONFIG_ENUM, AT(limits.deadline_policy), "block", .choices = policy_choices,
         .default_may_repeat = true, .reloadable = true,
         .help = "What a stop does if it stays unsafe or cannot be checked. block: systemctl stop and "
                 "restart wait "
                 "until it is safe or forced, or takes an exit; a reboot or a pod waits until its deadline. "
                 "proceed: every stop goes ahead at "
                 "its deadline, or after no.controller.budget without a controller, and is reported."},
        {"unsafe.policy", CONFIG_ENUM, AT(limits.unsafe_policy), "wait", .choices = unsafe_choices,
         .reloadable = true,
         .help = "While a stop would take a partition offline or below min.insync.replicas, and waiting can "
                 "help: wait (move what can move shortly before the deadline), refuse (fail immediately, "
                 "except under deadline.policy block) or force (do not wait). With Kafka, refuse also fails "
                 "if a replicated partition has too few replicas for any stop to be safe."},
        {"short.deadline", CONFIG_DURATION_MS, AT(limits.short_deadline_ms), "30s", .max = DAY_MS,
         .reloadable = true,
         .help = "With a deadline of at most this, unsafe.policy wait moves what it can immediately and "
                 "reports the rest."},
        {"single.replica.policy", CONFIG_ENUM, AT(single_policy), "ignore", .choices = single_choices,
         .reloadable = true,
         .help = "Single-replica partitions go offline with the broker: ignore (continue, and report the "
                 "stop as unprotected), "
                 "wait (until they have another replica, or the deadline) or refuse (fail immediately, "
                 "except under deadline.policy block)."},
        {"drained.hold", CONFIG_DURATION_MS, AT(drained_hold_ms), "1h", .max = 7 * DAY_MS, .reloadable = true,
         .help = "How long to renew the drain slot of a drained broker that keeps running. Then the lease "
                 "expires and the broker may lead again. 0: never renew."},
        {"no.controller.budget", CONFIG_DURATION_MS, AT(limits.budgets.no_controller_ms), "60s", .min = 1,
         .max = DAY_MS, .reloadable = true,
         .help = "How long a command retries while no controller with a quorum responds. A stop hook gives "
                 "up then only with deadline.policy proceed."},
        {"broker.silent.budget", CONFIG_DURATION_MS, AT(limits.budgets.silent_ms), "30s", .min = 1,
         .max = DAY_MS, .reloadable = true,
         .help = "How long to wait for an unresponsive broker to confirm that it leads no partitions, or for "
                 "a KRaft controller that is behind to catch up. It also times most exits, so a lower value "
                 "hastens unprotected stops."},
        {"wait.exits", CONFIG_ENUM, AT(limits.exits), "all", .choices = exits_choices, .reloadable = true,
         .help = "Which exits end a wait that is proven not to help: all, or dead (only that for a dead "
                 "process; every other stop waits for an operator or its deadline)."},
        {"settle.timeout", CONFIG_DURATION_MS, AT(settle_ms), "10s", .max = DAY_MS, .reloadable = true,
         .help = "How long to wait for the controller to remove a drained broker from the ISRs."},
        {"stall.timeout", CONFIG_DURATION_MS, AT(stall_ms), "30s", .min = 1, .max = DAY_MS,
         .reloadable = true, .help = "Report a drain as stalled after this long without progress."},
        {"poll.interval", CONFIG_DURATION_MS, AT(poll_ms), "200ms", .min = 1, .max = 60000,
         .reloadable = true, .help = "Interval for polling the controller and the broker."},
        {"retry.backoff.min", CONFIG_DURATION_MS, AT(backoff_min_ms), "100ms", .min = 1, .max = 60000,
         .reloadable = true, .help = "Minimum retry backoff after every known endpoint has failed."},
        {"retry.backoff.max", CONFIG_DURATION_MS, AT(backoff_max_ms), "5s", .min = 1, .max = 60000,
         .reloadable = true, .help = "Maximum retry backoff."},
        {"endpoints.refresh", CONFIG_DURATION_MS, AT(refresh_ms), "30s", .min = 100, .max = DAY_MS,
         .reloadable = true,
         .help = "How often an idle sidecar discovers admin listeners, reloads certificates and renews a "
                 "drained broker's slot. Keep it well below the brokers' drain.slot.lease.ms."},
        {"doctor.interval", CONFIG_DURATION_MS, AT(doctor_interval_ms), "5min", .max = DAY_MS,
         .help = "How often to run the checks of `stepdown doctor` for /protection and the metrics; at least "
                 "every minute while they fail. 0: only on request."},
        {"monitor.interval", CONFIG_DURATION_MS, AT(monitor_interval_ms), "30s", .max = DAY_MS,
         .help = "Kafka only: how often to read the cluster's state for the metrics on http.listener. 0: "
                 "serve "
                 "neither those metrics nor the status page."},
        {"state.dir", CONFIG_STRING, AT(state_dir), "/var/lib/stepdown-sidecar",
         .help = "Directory for the active drain's state and the last drain's record."},
        {"result.file", CONFIG_STRING, AT(result_file), "/var/lib/stepdown-broker/last-stop.json",
         .help = "File where `stepdown drain` writes the stop record."},
};
const size_t sidecar_config_n_rows = ARRAY_SIZE(sidecar_config_rows);
_Static_assert(ARRAY_SIZE(sidecar_config_rows) <= SIDECAR_KEYS_MAX, "raise SIDECAR_KEYS_MAX");

static int check_endpoints(const struct sidecar_config *c, char **ret_error)
{
        cleanup_with(freep) char *list = strdup(c->admin_endpoints);
        char *save = NULL, out[320];
        int n = 0;

        if (!list)
                return -ENOMEM;
        for (char *e = strtok_r(list, ", ", &save); e; e = strtok_r(NULL, ", ", &save), n++)
                if (endpoint_normalise(e, out, sizeof(out)) < 0)
                        return config_problem(ret_error,
                                              "admin.endpoints: '%s' is not of the form http://host:port", e);
        return n > 0 ? 0
                     : config_problem(ret_error, "admin.endpoints is empty; list at least the local broker");
}

static int check_bootstrap(const struct sidecar_config *c, char **ret_error)
{
        const char *list = c->bootstrap_servers;
        char host[256];
        uint16_t port;
        int r, n = 0;

        while ((r = bootstrap_next(&list, host, &port)) > 0)
                n++;
        if (r < 0 || n == 0)
                return config_problem(
                        ret_error, "bootstrap.servers (--bootstrap-server): '%s' is not a list of host:port",
                        c->bootstrap_servers);
        /* Otherwise every stop would wait for an admin API that Kafka does not have. */
        if (c->broker_kind != BROKER_KAFKA && strcmp(c->bootstrap_servers, SIDECAR_BOOTSTRAP_DEFAULT) != 0)
                return config_problem(
                        ret_error, "bootstrap.servers applies only to Apache Kafka: add broker.kind: kafka");
        return 0;
}

static int check_slot_topic(const char *name, char **ret_error)
{
        static const char legal[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";

        if (name[strspn(name, legal)] || strlen(name) > TOPIC_NAME_MAX || !name[strspn(name, ".")])
                return config_problem(
                        ret_error,
                        "drain.slot.topic: '%s' is not a topic name; use up to %d letters, digits, "
                        "'.', '_' and '-'",
                        name, TOPIC_NAME_MAX);
        return 0;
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
        if (!dash || parse_int32(dash + 1, 0, INT32_MAX - c->broker_id_offset, &c->broker_id) < 0)
                return config_problem(ret_error, "broker.name: '%s' does not end in '-' and a number",
                                      c->broker_name);
        c->broker_id += c->broker_id_offset;
        c->id_from_name = true;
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
                return config_problem(
                        ret_error, "TERMINATION_GRACE_PERIOD_SECONDS: '%s' is not a number of seconds", text);
        c->limits.stop_timeout_ms = MIN(c->limits.stop_timeout_ms, seconds * 1000);
        c->limits.stop_timeout_is_set = true;
        return 0;
}

static int first_error(int r, int next)
{
        return r < 0 ? r : next;
}

static int check(const struct sidecar_config *c, char **ret_error)
{
        char host[256];
        uint16_t port;
        int r = 0;

        if (c->limits.reserve_ms >= c->limits.stop_timeout_ms)
                r = config_problem(ret_error,
                                   "drain.reserve (%" PRId64 " s) leaves nothing of stop.timeout (%" PRId64
                                   " s) for the drain; shorten drain.reserve or raise stop.timeout",
                                   c->limits.reserve_ms / 1000, c->limits.stop_timeout_ms / 1000);
        else if ((c->limits.deadline_is_set || c->limits.stop_timeout_is_set) &&
                 c->limits.deadline_ms + c->limits.reserve_ms > c->limits.stop_timeout_ms)
                r = config_problem(
                        ret_error,
                        "drain.deadline (%" PRId64 " s) plus drain.reserve (%" PRId64
                        " s) is longer than stop.timeout (%" PRId64
                        " s): the platform would kill the broker first; shorten the deadline (0: the "
                        "maximum) or raise stop.timeout",
                        c->limits.deadline_ms / 1000, c->limits.reserve_ms / 1000,
                        c->limits.stop_timeout_ms / 1000);
        if (c->backoff_min_ms > c->backoff_max_ms)
                r = config_problem(ret_error,
                                   "retry.backoff.min (%" PRId64 " ms) is above retry.backoff.max (%" PRId64
                                   " ms)",
                                   c->backoff_min_ms, c->backoff_max_ms);
        if (c->connect_ms > c->request_ms)
                r = config_problem(ret_error,
                                   "admin.connect.timeout (%" PRId64
                                   " ms) is above admin.request.timeout (%" PRId64 " ms)",
                                   c->connect_ms, c->request_ms);
        if (c->http_listener[0] != '\0' && sidecar_config_listener(c->http_listener, host, &port) < 0)
                r = config_problem(ret_error, "http.listener: '%s' is not of the form host:port",
                                   c->http_listener);
        r = first_error(r, check_bootstrap(c, ret_error));
        r = first_error(r, check_slot_topic(c->slot_topic, ret_error));
        return first_error(r, check_endpoints(c, ret_error));
}

static int read_token(struct sidecar_config *c, char **ret_error)
{
        int r = c->admin_token_file[0] ? token_file_read(c->admin_token_file, &c->token) : 0;

        if (r < 0)
                (void)config_problem(ret_error, "admin.token.file %s: %s", c->admin_token_file,
                                     r == -EINVAL ? "expected one line with the token" : strerrordesc_np(-r));
        return r;
}

static int load(const struct config_sources *from, struct sidecar_config *c, char **ret_error)
{
        const char *path = from->path;
        struct config_outcome outcome = {.given = c->given};
        int r;

        if (ret_error)
                *ret_error = NULL;
        r = config_read(sidecar_config_rows, sidecar_config_n_rows, from, c, &outcome, ret_error);
        c->filled = outcome.filled;
        if (!c->filled)
                return r;
        if (path && strcmp(path, SIDECAR_CONFIG_DEFAULT) != 0)
                text_copy(c->path, sizeof(c->path), path);
        for (size_t i = 0; i < sidecar_config_n_rows; i++) {
                c->limits.deadline_is_set |=
                        c->given[i] && sidecar_config_rows[i].offset == AT(limits.deadline_ms);
                c->limits.stop_timeout_is_set |=
                        c->given[i] && sidecar_config_rows[i].offset == AT(limits.stop_timeout_ms);
        }
        r = first_error(r, take_id(c, ret_error));
        r = first_error(r, take_grace_period(c, ret_error));
        r = first_error(r, check(c, ret_error));

        return first_error(r, read_token(c, ret_error));
}

int sidecar_config_load(const char *path, const char *const *overrides, struct sidecar_config *c,
                        char **ret_error)
{
        return load(&(struct config_sources){.path = path,
                                             .env_prefix = SIDECAR_ENV_PREFIX,
                                             .overrides = overrides},
                    c, ret_error);
}

static int replace_text(char **member, const char *text)
{
        free(*member);
        *member = strdup(text);
        return *member ? 0 : -ENOMEM;
}

/* The default socket would be the sidecar of another node on this host. */
static int guess_socket(const char *path, struct sidecar_config *c)
{
        size_t before = strlen(SIDECAR_CONFIG_DEFAULT) - strlen(".yaml");
        char socket[PATH_MAX];

        if (!path || fnmatch(SIDECAR_CONFIG_INSTANCES, path, FNM_PATHNAME) != 0 ||
            strcmp(c->control_socket, SOCKET_DIR SOCKET_NAME) != 0)
                return 0;
        (void)snprintf(socket, sizeof(socket), SOCKET_DIR "%.*s" SOCKET_NAME,
                       (int)(strlen(path) - strlen(SIDECAR_CONFIG_DEFAULT)), path + before);
        return replace_text(&c->control_socket, socket);
}

int sidecar_config_salvage(const char *path, bool may_read, const char *const *overrides,
                           struct sidecar_config *c)
{
        const struct config_sources from = {.path = may_read ? path : NULL,
                                            .env_prefix = SIDECAR_ENV_PREFIX,
                                            .overrides = overrides,
                                            .salvages = true};
        int r = 0;

        (void)!load(&from, c, NULL); /* the caller has reported the problems */
        if (!c->filled)
                return -ENOMEM;
        c->is_salvaged = true;
        if (path && strcmp(path, SIDECAR_CONFIG_DEFAULT) != 0)
                text_copy(c->path, sizeof(c->path), path);
        /* Such a reserve would leave the stop no time to wait. */
        if (c->limits.reserve_ms >= c->limits.stop_timeout_ms)
                c->limits.reserve_ms = c->limits.stop_timeout_ms / 2;
        if (check_endpoints(c, NULL) < 0)
                r = replace_text(&c->admin_endpoints, SIDECAR_ENDPOINT_DEFAULT);
        /* Either that list is malformed, or it belongs to a broker.kind that was misspelled. */
        if (r == 0 && check_bootstrap(c, NULL) < 0)
                c->broker_kind = BROKER_KAFKA;
        if (r == 0 && check_bootstrap(c, NULL) < 0)
                r = replace_text(&c->bootstrap_servers, SIDECAR_BOOTSTRAP_DEFAULT);
        return r ?: guess_socket(path, c);
}

void sidecar_config_done(struct sidecar_config *c)
{
        config_done(sidecar_config_rows, sidecar_config_n_rows, c);
        c->token = token_free(c->token);
}

struct stop_settings sidecar_config_settings(const struct sidecar_config *c)
{
        return (struct stop_settings){
                .limits = c->limits,
                .pace = {.settle_ms = c->settle_ms,
                         .stall_ms = c->stall_ms,
                         .poll_ms = MAX(c->poll_ms, driver_of(c->broker_kind)->min_poll_ms),
                         .backoff_min_ms = c->backoff_min_ms,
                         .backoff_max_ms = c->backoff_max_ms,
                         .single = (enum single_replica_policy)c->single_policy}};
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
                .token_file = c->admin_token_file,
                .basic = c->broker_kind == BROKER_REDPANDA && c->token && strchr(c->token, ':'),
                .ca = c->admin_ca_file,
                .cert = c->admin_cert_file,
                .key = c->admin_key_file,
        };
}

struct driver_config sidecar_config_driver(const struct sidecar_config *c)
{
        struct driver_config d = {
                .kind = (enum broker_kind)c->broker_kind,
                .identity = sidecar_config_identity(c),
                .endpoints = c->admin_endpoints,
                .bootstrap = c->bootstrap_servers,
                .slot_lease_ms = c->slot_lease_ms,
                .slot_settle_ms = c->slot_settle_ms,
                .slot_leaders_wait_ms = c->slot_leaders_wait_ms,
                .slot_max_holders = c->slot_max_unavailable,
                .drain_on_stop = c->stop_mode == STOP_MODE_DRAIN,
                .for_gate = sidecar_is_gate(c),
                .slot_topic = c->slot_topic,
                .state_dir = c->state_dir,
                .budgets = c->limits.budgets,
        };

        sidecar_config_limits(c, &d.limits);
        return d;
}

int sidecar_config_log_in(const struct sidecar_config *c, char **ret_error)
{
        struct reason why = {"out of memory"};

        if (c->broker_kind == BROKER_KAFKA &&
            command_config_load(c->client_properties[0] ? c->client_properties : NULL, &why) < 0)
                return config_problem(ret_error, "%s", why.text);
        return 0;
}

int sidecar_config_discover(struct sidecar_config *c, char **ret_error)
{
        struct discovery found;
        struct reason why;
        char *endpoints;
        int r = discover_stepdown(c->bootstrap_servers, &found, &why);

        if (r <= 0)
                return r < 0 ? config_problem(ret_error, "%s", why.text) : 0;
        endpoints = strdup(found.endpoints);
        if (!endpoints)
                return -ENOMEM;
        free(c->admin_endpoints);
        c->admin_endpoints = endpoints;
        c->broker_kind = BROKER_STEPDOWN;
        /* In a mixed cluster, the first endpoint may be another broker's. */
        if (c->broker_id < 0)
                c->broker_id = found.broker;
        return 0;
}
