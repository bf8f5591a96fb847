/* The status page and the cluster's metrics for Apache Kafka, whose brokers serve neither.
 *
 * It needs no local broker, and writes nothing to the cluster. It has a driver of its own, so that it cannot
 * delay a stop. The listener may be open to anyone, so all clients share each result for a few seconds and
 * queries run one at a time: more clients cause no more load on the brokers. On the loop's thread only. */
#pragma once

#include "drain/sidecar_config.h"
#include "http/http_server.h"

/* Rows of a route table. @handler must call monitor_serve(). */
#define MONITOR_ROUTE(path, access, handler) {"GET", path, access, handler}
#define MONITOR_ROUTES(handler)                                                                              \
        MONITOR_ROUTE("/", HTTP_OPEN, handler), MONITOR_ROUTE("/status.css", HTTP_OPEN, handler),            \
                MONITOR_ROUTE("/status.js", HTTP_OPEN, handler),                                             \
                MONITOR_ROUTE("/v1/cluster", HTTP_READS, handler),                                           \
                MONITOR_ROUTE("/v1/drains", HTTP_READS, handler),                                            \
                MONITOR_ROUTE("/v1/brokers/{id}/check", HTTP_READS, handler),                                \
                MONITOR_ROUTE("/v1/brokers/{id}/catch-up", HTTP_READS, handler)

struct monitor;

/* Sets *@ret to NULL if @config, which must outlive it, asks for none. -ENOMEM, -EINVAL. */
int monitor_new(struct loop *loop, const struct sidecar_config *config, struct monitor **ret) must_check;
/* Responds to waiting requests with 503, so free it before the server. */
struct monitor *monitor_free(struct monitor *m);
/* @m may be NULL; the response then says why there is no page. */
void monitor_serve(struct monitor *m, struct http_request *r);
