/* Finds the Kafka node that `stepdown protect` is to protect. It only reads, and it reads a node's files as
 * that node's user. Errors come with a reason. */
#pragma once

#include "host/model.h"
#include "host/server_core.h"
#include "host/unit.h"

#define CLIENT_TEXT_SIZE (256 * 1024)

/* What a node's user has reported. The address and the cluster ID are safe to write; the texts are untrusted.
 */
struct kafka_report {
        struct reason failure; /* empty, or why there is no report */
        int32_t id, is_broker; /* see struct server_node */
        int32_t is_kraft;
        char address[HOST_PORT_SIZE], cluster[KAFKA_CLUSTER_ID_SIZE];
        char client[CLIENT_TEXT_SIZE], shown[CLIENT_TEXT_SIZE]; /* from client_derive() */
        struct reason no_client;                                /* empty, or why that failed */
};

struct kafka_instance {
        json_t *command;           /* of its process, or from ExecStart= if it does not run */
        struct account user;       /* which its sidecar shares */
        struct kafka_report *node; /* NULL: there is no such instance */
};

struct kafka_host {
        json_t *unit, *processes; /* the other nodes, and own.command, have "is_broker" and "cluster" */
        struct kafka_instance own;
        struct kafka_instance other; /* beside a dedicated controller: a broker of its cluster on this host */
};

/* @unit NULL: the only service that runs Kafka. @properties NULL: the file on Kafka's command line. Fills the
 * zeroed @ret; release it with kafka_host_done() either way. */
int kafka_host_find(const char *unit, const char *properties, struct kafka_host *ret, struct reason *why)
        must_check;
void kafka_host_done(struct kafka_host *h);
/* Whether @text has only the characters of a list of host:port, so that root may write it to sidecar.yaml. */
bool is_address_list(const char *text);
