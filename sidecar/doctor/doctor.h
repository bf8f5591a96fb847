/* Examines the stop path of the local broker without stopping or changing anything.
 *
 * An examination reads the configuration again, inspects the host on a thread of its own, and then sends the
 * requests of a stop through a driver of its own, so that it never delays a drain. Use it on its loop's
 * thread. */
#pragma once

#include "base/loop.h"
#include "doctor/findings.h"
#include "drain/sidecar_config.h"

struct doctor;

/* @f is valid until the next examination starts. The doctor must not be freed inside. */
typedef void (*doctor_fn)(const struct findings *f, void *userdata);

/* @config and the members of @from must outlive it. -errno. */
int doctor_new(struct loop *loop, const struct sidecar_config *config, const struct sidecar_source *from,
               doctor_fn fn, void *userdata, struct doctor **ret) must_check;
struct doctor *doctor_free(struct doctor *d);
DEFINE_FREEP(struct doctor, doctor_free)

/* Calls the function once, later. -EBUSY while an examination runs; -errno. */
int doctor_start(struct doctor *d) must_check;
/* Records that a hook in the broker's container has reached the sidecar. The record lasts as long as the pod.
 */
void doctor_note_hook(const struct sidecar_config *config);
