/* Configuration shared by the daemon and the one-shot client: one table, one check. */
#pragma once

#include <stdint.h>

#include "base/config.h"
#include "driver/query.h"
#include "base/reason.h"
#include "stop/run_core.h"

#define SIDECAR_CONFIG_DEFAULT    "/etc/stepdown/sidecar.yaml"
#define SIDECAR_CONFIG_INSTANCES  "/etc/stepdown/sidecar?*.yaml" /* of further nodes on a host */
#define SIDECAR_ENDPOINT_DEFAULT  "http://127.0.0.1:9644"
#define SIDECAR_BOOTSTRAP_DEFAULT "localhost:9092"
#define SIDECAR_BROKER_UNIT       "stepdown-broker.service"
#define SIDECAR_KEYS_MAX          96
#define SIDECAR_ENV_PREFIX        "STEPDOWN_SIDECAR_"

enum stop_mode { STOP_MODE_CLEAR, STOP_MODE_DRAIN };
enum gate_mode { GATE_MODE_ENFORCE, GATE_MODE_WARN };
enum gate_failure_policy { GATE_FAILURE_IGNORE, GATE_FAILURE_FAIL };

struct sidecar_config {
        int broker_kind;   /* enum broker_kind */
        int32_t broker_id; /* -1: ask the broker at the first endpoint */
        char *broker_name; /* "": broker_id was given, or nobody says */
        int32_t broker_id_offset;
        bool id_from_name; /* broker_id is derived from broker_name, so it is only an assumption */
        char *bootstrap_servers, *client_properties;
        int stop_mode; /* enum stop_mode */
        int64_t slot_lease_ms, slot_settle_ms, slot_leaders_wait_ms;
        int32_t slot_max_unavailable;
        char *slot_topic;
        char *admin_endpoints, *admin_token_file, *control_socket, *state_dir, *result_file, *broker_unit;
        char *admin_ca_file, *admin_cert_file, *admin_key_file;
        char *http_listener, *http_cert_file, *http_key_file; /* http_listener "": none */
        struct wait_limits limits;
        int single_policy; /* enum single_replica_policy */
        int64_t drained_hold_ms;
        bool shutdown_delay; /* hold logind's delay lock */
        bool shutdown_detect;
        int64_t exit_delay_ms, doctor_interval_ms, monitor_interval_ms;
        char *gate_listener, *gate_statefulset; /* gate_listener "": no eviction gate */
        char *gate_cert_file, *gate_key_file, *gate_client_ca_file;
        int64_t gate_lease_ms;
        char *gate_leaving_taints, *gate_zookeeper;
        char *gate_selector, *gate_namespace, *gate_id_label, *gate_id_names, *gate_token_file,
                *gate_probe_pod, *gate_pod_pattern;
        bool gate_deletions;
        int gate_mode;                                                  /* enum gate_mode */
        int gate_failure_policy;                                        /* enum gate_failure_policy */
        char *kubernetes_pod, *kubernetes_api, *kubernetes_credentials; /* kubernetes_pod "": no events */
        int64_t settle_ms, stall_ms, poll_ms, refresh_ms;
        int64_t backoff_min_ms, backoff_max_ms, connect_ms, request_ms;
        bool is_salvaged; /* see sidecar_config_salvage() */
        char *token;      /* read from admin_token_file by sidecar_config_load(), or NULL */
        char path[256];   /* of the file; empty if there is none, or it is the default one */
        bool filled;      /* every member has a value, even if sidecar_config_load() reported problems */
        bool given[SIDECAR_KEYS_MAX]; /* by row: set in the file, the environment or an override */
};

/* What the sidecar needs credentials for, its listeners must not do for a client without any. */
static inline bool sidecar_has_credentials(const struct sidecar_config *c)
{
        return c->admin_token_file[0] || c->admin_cert_file[0] || c->client_properties[0];
}

/* Whether the process is the stand-alone gate, which has no broker of its own. */
static inline bool sidecar_is_gate(const struct sidecar_config *c)
{
        return c->gate_selector && c->gate_selector[0];
}

struct sidecar_source {               /* where a configuration came from, so that it can be read again */
        const char *path;             /* or NULL */
        const char *const *overrides; /* NULL-terminated, or NULL */
};

extern const struct config_row sidecar_config_rows[];
extern const size_t sidecar_config_n_rows;

/* Load @path (NULL: defaults and environment alone), read the token, check everything (L2: both numbers are
 * named when the deadline does not fit). 0, or -errno and a sentence in *ret_error (owned by the caller). @c
 * must be zeroed before and be given to sidecar_config_done() afterwards either way. */
int sidecar_config_load(const char *path, const char *const *overrides, struct sidecar_config *c,
                        char **ret_error) must_check;
/* The same for a stop hook that must wait although that has failed. It keeps each setting that is valid, and
 * takes the default for every other. @may_read: false if the file is not to be trusted. -ENOMEM. */
int sidecar_config_salvage(const char *path, bool may_read, const char *const *overrides,
                           struct sidecar_config *c) must_check;
void sidecar_config_done(struct sidecar_config *c);
static inline void sidecar_config_donep(struct sidecar_config *c)
{
        sidecar_config_done(c);
}

struct stop_settings sidecar_config_settings(const struct sidecar_config *c);
/* "host:port", ":port" or "*:port" (every address). -EINVAL, -ERANGE. */
int sidecar_config_listener(const char *text, char host[256], uint16_t *ret_port) must_check;
void sidecar_config_limits(const struct sidecar_config *c, struct http_limits *ret);
/* Its strings are @c's. */
struct http_identity sidecar_config_identity(const struct sidecar_config *c);
struct driver_config sidecar_config_driver(const struct sidecar_config *c);
/* If bootstrap.servers are those of a Stepdown cluster, switches @c to its admin listeners, so that a command
 * uses that cluster's own drain slot. Call it after sidecar_config_log_in(). */
int sidecar_config_discover(struct sidecar_config *c, char **ret_error) must_check;
/* Applies client.properties to the whole process. Call it once, before any driver exists. */
int sidecar_config_log_in(const struct sidecar_config *c, char **ret_error) must_check;
