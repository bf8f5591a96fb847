/* What an Apache Kafka node's command line and server.properties say about it. Pure.
 *
 * Settings are a JSON object of strings. Errors are -EINVAL with a reason, or -ENOMEM. */
#pragma once

#include <jansson.h>

#include "base/parse.h"
#include "base/reason.h"

struct server_node {
        int32_t id;                   /* -1: the file does not state it, as with a generated broker ID */
        bool is_broker;               /* otherwise it is only a controller */
        char listener[128];           /* the inter-broker listener's name, in lower case */
        char protocol[32];            /* its security protocol, in upper case */
        char address[HOST_PORT_SIZE]; /* as it is advertised; empty for a controller */
        bool is_controller_listener;  /* the last three describe that listener instead */
};

/* From an array of arguments: {"properties": path, "overrides": settings, "jaas": path, "krb5": path,
 * "truststore": path, "truststore_password": text}. The last four may be missing. @launcher: the program may
 * be a script such as kafka-server-start.sh, not only the JVM. NULL if the command does not start a Kafka
 * node. */
json_t *server_command_parse(const json_t *arguments, bool launcher);
/* The absolute form of @path, by the "cwd" of @command; to be freed. NULL: out of memory. */
char *server_command_path(const json_t *command, const char *path);

/* @text is in ISO 8859-1, and the result in UTF-8. */
int server_settings_parse(const char *text, json_t **ret, struct reason *why) must_check;
/* Applies "key=value"; text without an equal sign is ignored. Negative if memory runs out. */
int server_settings_assign(json_t *settings, const char *assignment);
/* The value of @key; @absent if it is missing. */
const char *server_setting(const json_t *settings, const char *key, const char *absent);
/* node.id, or else broker.id; -1 if neither is a number. */
int32_t server_node_id(const json_t *settings);
/* @hostname: what Kafka advertises for a listener without a host. */
int server_node_derive(const json_t *settings, const char *hostname, struct server_node *ret,
                       struct reason *why) must_check;
/* The same for the listener of a KRaft controller. False if it is none, or the settings do not say. */
bool server_controller_derive(const json_t *settings, const char *hostname, struct server_node *ret);
