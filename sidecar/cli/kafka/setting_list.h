/* Settings on a command line: "KEY=VALUE,KEY=VALUE". */
#pragma once

#include "base/arena.h"
#include "cli/common/cli.h"
#include "zk/znode.h"

/* A list value is written as a,b or, as in Kafka's tools, [a,b]. The result lives in @a. -ENOMEM; -EINVAL
 * after a line on stderr that starts with @option, such as "topics: --config". */
int setting_list_parse(struct arena *a, const char *option, const struct cli_list *l,
                       struct znode_config *ret) must_check;
