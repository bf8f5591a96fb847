/* What a unit from unit_load() says, and the text of its files. Pure. */
#pragma once

#include <jansson.h>

#include "base/buf.h"

#define UNIT_DIR     "/etc/systemd/system/"
#define UNIT_DROP_IN "stepdown.conf" /* the name of Stepdown's drop-in */
/* The generator writes this one, which systemd reads next, if UNIT_DROP_IN has the key UNIT_FOLLOWS_EDITS. */
#define UNIT_CURRENT_DROP_IN "stepdown.current.conf"
#define UNIT_FOLLOWS_EDITS   "X-StepdownFollowsEdits"
/* While UNIT_OUTLAST "NAME.target" is active, a shutdown stops the units after it before NAME.service. */
#define UNIT_OUTLAST "stepdown-outlast@"
/* In UNIT_DROP_IN of a dedicated controller, for sidecars that may not read its files. */
#define UNIT_IS_CONTROLLER "X-StepdownController"
#define UNIT_CLUSTER       "X-StepdownCluster"
/* In the generator's directory, if it could extend the timeouts at the last reload. */
#define UNIT_RELOAD_PROOF      "stepdown-extends-timeouts"
#define UNIT_RELOAD_PROOF_PATH "/run/systemd/generator/" UNIT_RELOAD_PROOF

bool unit_is_active(const json_t *unit);
bool unit_is_stopping(const json_t *unit);
/* Whether a list such as "After" has @name. */
bool unit_lists(const json_t *unit, const char *property, const char *name);
/* Whether NotifyAccess= keeps the stop hook from extending TimeoutStopSec=. False if @unit is NULL. */
bool unit_timeout_is_fixed(const json_t *unit);

/* The values that @text assigns to @key in [Service], as written, are appended to the array @values. An empty
 * assignment clears it, as in systemd. -ENOMEM. */
int unit_file_values(const char *text, const char *key, json_t *values) must_check;
/* The same for all files that systemd reads before UNIT_DROP_IN: the unit as it is without Stepdown. The
 * caller releases the array. NULL: out of memory. */
json_t *unit_own_values(const json_t *unit, const char *key);
/* Its TimeoutStopSec= by those files; @unset_ms if they have none. INT64_MAX: no limit, or an unknown
 * spelling. */
int64_t unit_own_stop_timeout_ms(const json_t *unit, int64_t unset_ms);
/* The text of the unit's UNIT_DROP_IN, or NULL. */
const char *unit_drop_in_text(const json_t *unit);

/* Appends the ExecStop= lines that run the command line @hook, and then the unit's own commands. -ENOMEM. */
int unit_write_stop_commands(const json_t *unit, const char *hook, struct buf *out) must_check;
/* Fills the empty @out with UNIT_CURRENT_DROP_IN, unless the unit needs none. -ENOMEM. */
int unit_write_current_drop_in(const json_t *unit, struct buf *out) must_check;
/* The index of the command in ExecStop= that waits for the drain, or -1. */
int unit_find_hook(const json_t *unit);
/* The value of the hook's --config, or NULL. */
const char *unit_hook_config(const json_t *unit);

/* "1min 30s" as systemctl prints it, in milliseconds; INT64_MAX for "infinity" and what is longer than days.
 * -EINVAL. */
int unit_parse_span(const char *text, int64_t *ret_ms) must_check;
/* The path of a drop-in that systemd reads after ours and that resets ExecStop=, or NULL. */
const char *unit_overriding_drop_in(const json_t *unit);

/* Why a stop has no record of its hook. */
enum hook_outcome {
        HOOK_NOT_DUE,     /* the main process had exited, or had never started */
        HOOK_DIED,        /* it failed, or systemd could not start it */
        HOOK_LOST_RECORD, /* it succeeded, but could not write, as on a full disk */
};

/* @unit is NULL if systemd does not respond. @has_begun: the hook has left its marker. @is_executable: its
 * program is, in the unit's sandbox. */
enum hook_outcome unit_hook_outcome(const json_t *unit, bool has_begun, bool is_executable);
/* The program of the stop hook, or "". */
const char *unit_hook_program(const json_t *unit);
