/* DescribeConfigs: settings as they are in the mirror, over this broker's file, over the defaults. Any
 * thread.
 */
#pragma once

#include "server/server_internal.h"
#include "wire/describe_configs.h"

#define CONFIG_DESCRIBE_MAX 10000 /* resources in one request */

/* Fills in *@ret, in @a. @sync_error: why the mirror may be outdated, which fails each resource, or 0.
 * -ENOMEM.
 */
int config_describe(struct server *s, const struct describe_configs_request *req, int sync_error,
                    struct arena *a, struct describe_configs_response *ret) must_check;
