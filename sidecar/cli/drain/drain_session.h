/* One wait for a drain: by the sidecar while it is there, by ourselves when it is not (L6).
 *
 * The sidecar is asked over its socket; when it is absent, dead, silent or serves another broker, the same
 * drain id goes on in this process. A caller that may withdraw waits for a silent one instead. Ends with a
 * verdict in every case. Runs its own loop on the calling thread. */
#pragma once

#include "drain/drain_status.h"
#include "drain/sidecar_config.h"

struct drain_session_options {
        int32_t broker; /* -1: the configured one */
        bool named;     /* without one, and without a sidecar that knows its own: refuse with -EDESTADDRREQ */
        const char *socket; /* of the sidecar; "": do not ask it */
        /* BY_SERVICE, whose status goes to systemd; BY_SCRIPT for any other command that precedes a stop; or
         * the exact caller. caller.h refines the first two. */
        enum stop_caller caller;
        int64_t deadline_ms, main_pid; /* 0: none */
        const char *reason, *requested_by;
        enum host_scope host;
        bool force, cluster_stop;
        bool restart;            /* the caller has said that the broker starts again */
        const char *config_path; /* a service's stop follows the changes of this file; may be NULL */
        const char *line_key;    /* of a hook, or of the stop whose status is wanted; may be NULL */
        bool undo;               /* undo instead of drain */
        bool wait;               /* else: leave as soon as the drain is accepted or has to wait */
        bool live;               /* a progress line on the terminal */
        bool progress_lines;     /* without a terminal: periodic lines on stderr */
};

/* 0 and the last status, or -errno when nothing could even be tried. *ret_by_sidecar: the sidecar runs the
 * drain, so an unfinished one continues. */
int drain_session_run(const struct drain_session_options *o, const struct sidecar_config *config,
                      struct stop_status *ret, bool *ret_by_sidecar) must_check;
/* Ask how the drain stands and leave: the sidecar first, then a stop that waits on this host, then the
 * controller. -EHOSTUNREACH and a message when nobody answers; -EKEYREJECTED for a missing or wrong token. */
int drain_session_status(const struct drain_session_options *o, const struct sidecar_config *config,
                         struct stop_status *ret) must_check;
