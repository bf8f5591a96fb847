/* What `stepdown roll` was asked for: the members that its table of options fills. Read only, once parsed. */
#pragma once

#include <stdint.h>

#include "base/util.h"
#include "cli/common/admin_ask.h"

struct roll_options {
        struct admin_target target;
        const char *state, *reason;
        /* what is restarted, and when */
        const char *brokers, *hosts;
        const char *hosts_text; /* of a new roll: that file, read before any change of user */
        int32_t max_unavailable;
        int64_t deadline_ms, return_ms, heal_ms, pause_ms, command_ms;
        bool refuse_rf1, degraded;
        bool is_local;        /* `stepdown restart` */
        const char *line_key; /* of that command; see force_line.h */
        /* what is measured */
        bool probe, no_probe;
        const char *probe_topic, *probe_groups;
        int64_t probe_slack_ms, probe_ms;
        /* by commands on hosts */
        const char *host_command, *restart, *stop, *start, *between, *verdict;
        const char *unit;        /* of this host's broker, if `is_local` */
        const char *record_file; /* this host's stop record, which replaces `verdict`; or NULL */
        /* by the pods of a StatefulSet */
        const char *statefulset, *namespace, *kube_server, *kube_token_file, *kube_ca_file;
        const char *kubeconfig, *context, *job;
        bool delete, all_pods;
        /* what to do */
        bool dry_run, resume, abort, status, json;
};
