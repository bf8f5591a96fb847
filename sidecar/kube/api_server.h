/* The client of the Kubernetes API server, for the gates and for `stepdown roll`. On the loop's thread only.
 */
#pragma once

#include <jansson.h>

#include "base/reason.h"
#include "drain/sidecar_config.h"

struct api_server;
struct api_call;

/* The caller's way to the API server. Everything is copied, except @userdata. */
struct api_access {
        const char *url;
        int64_t timeout_ms;
        /* "": none. The kubelet replaces the token from time to time, so every call reads it. */
        const char *token_file, *ca_file;
        /* If set, it replaces those two files. */
        int (*identify)(void *userdata, struct http_identity *ret, struct reason *why);
        void *userdata;
};

struct api_reply {
        int status;         /* 0: there is no response */
        const json_t *body; /* of any status; NULL unless it is a JSON object */
        json_t *object;     /* the same, but NULL unless the request has succeeded */
        struct reason why;  /* without @object */
};

/* @r is valid until this returns. It may start and cancel other calls. */
typedef void (*api_reply_fn)(const struct api_reply *r, void *userdata);

/* The URL that Kubernetes gives a pod. False outside a pod. */
bool api_server_in_pod(char url[ENDPOINT_SIZE]);
/* Reads a file of one line, such as a service account's. -errno. */
int api_read_line(const char *path, char *out, size_t size) must_check;
/* -ENOMEM. */
int api_server_open(struct loop *loop, const struct api_access *access, struct api_server **ret) must_check;

struct pod_event {
        const char *name; /* NULL: a new one */
        const char *component, *namespace, *pod, *uid;
        const char *reason, *type, *message;
};

/* With the pod's service account. @config must outlive it. -EINVAL, with a message in *ret_error (the
 * caller's); -ENOMEM. */
int api_server_new(struct loop *loop, const struct sidecar_config *config, struct api_server **ret,
                   char **ret_error) must_check;
struct api_server *api_server_free(struct api_server *s); /* cancels all calls */
DEFINE_FREEP(struct api_server, api_server_free)
const char *api_server_url(const struct api_server *s);

/* Calls @fn once, later, unless the call is cancelled. *@handle, if given, holds the call and becomes NULL
 * before that. @body may be NULL. -errno, with the reason in api_server_error(). */
int api_server_call(struct api_server *s, const char *method, const char *path, const json_t *body,
                    api_reply_fn fn, void *userdata, struct api_call **handle) must_check;
const char *api_server_error(const struct api_server *s);
struct api_call *api_call_cancel(struct api_call *c); /* accepts and returns NULL */
/* Lists the pods of gate.selector: only the one called @name, or else the page after @next (NULL: the first).
 */
int api_server_list_pods(struct api_server *s, const char *name, const char *next, api_reply_fn fn,
                         void *userdata, struct api_call **handle) must_check;
/* The same for another @selector. */
int api_server_select_pods(struct api_server *s, const char *selector, const char *name, const char *next,
                           api_reply_fn fn, void *userdata, struct api_call **handle) must_check;
int api_server_post_event(struct api_server *s, const struct pod_event *e, api_reply_fn fn, void *userdata,
                          struct api_call **handle) must_check;
