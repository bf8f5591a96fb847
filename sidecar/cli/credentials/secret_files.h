/* The files of `stepdown credentials` that are neither keys nor certificates. Main thread.
 *
 * Paths are relative to the working directory, and the files get mode 600. The functions return 1 if they
 * have written @path, 0 if not, or -EINVAL with a reason. */
#pragma once

#include "base/reason.h"

#define SHARED_DIR "cluster" /* what every broker gets */
#define GATE_DIR   "gate"    /* for the eviction gate of a rendered chart */

/* Writes @prefix and a random password, unless @path has one. */
int secret_provide_password(const char *path, const char *prefix, struct reason *why) must_check;
/* Writes the client settings of the user admin, unless @path exists. */
int secret_provide_client(const char *path, struct reason *why) must_check;
/* Makes @path a Kubernetes Secret with the files of SHARED_DIR. @namespace is a valid name. Its type has
 * @ca_id, and a type is immutable, so the Secret of another directory cannot replace a running cluster's. */
int secret_provide_manifest(const char *path, const char *namespace, uint32_t ca_id, struct reason *why)
        must_check;
/* The same for the certificate and the key in GATE_DIR. */
int secret_provide_gate_manifest(const char *path, const char *namespace, uint32_t ca_id, struct reason *why)
        must_check;
/* Makes @path the chart's values that name that Secret, and that hold the CA and the token in GATE_DIR. */
int secret_provide_gate_values(const char *path, struct reason *why) must_check;
