/* `stepdown doctor` for the stand-alone gate: it tests the way from the API server to the gate and on to
 * Kafka, and maps every pod. It stops and changes nothing, and has a driver of its own, so that it never
 * delays an admission. On the loop's thread only. */
#pragma once

#include "doctor/doctor.h"

struct gate_doctor;

/* @config must outlive it. -errno. */
int gate_doctor_new(struct loop *loop, const struct sidecar_config *config, doctor_fn fn, void *userdata,
                    struct gate_doctor **ret) must_check;
struct gate_doctor *gate_doctor_free(struct gate_doctor *d);
DEFINE_FREEP(struct gate_doctor, gate_doctor_free)

/* Calls the function once, later. Not while an examination runs. -ENOMEM. */
int gate_doctor_start(struct gate_doctor *d) must_check;
/* The rows of gate_doctor_add_pods() from the last examination; borrowed. */
json_t *gate_doctor_pods(const struct gate_doctor *d);
