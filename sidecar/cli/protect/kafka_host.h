/* Finds the Kafka node that `stepdown protect` is to protect. It only reads. Errors come with a reason. */
#pragma once

#include "host/server_core.h"
#include "host/unit.h"

struct kafka_instance {
        json_t *command;  /* of its process, or from ExecStart= if it does not run */
        json_t *settings; /* NULL: there is no such instance */
        struct server_node node;
};

struct kafka_host {
        json_t *unit;
        struct kafka_instance own;
        struct kafka_instance other;  /* a node of the opposite role that runs on this host */
        struct unit_user hook, kafka; /* the users of the unit and of Kafka's process */
        bool outside_cgroup;
};

/* @unit NULL: the only service that runs Kafka. @properties NULL: the file on Kafka's command line. Fills the
 * zeroed @ret; release it with kafka_host_done() either way. */
int kafka_host_find(const char *unit, const char *properties, struct kafka_host *ret, struct reason *why)
        must_check;
void kafka_host_done(struct kafka_host *h);
