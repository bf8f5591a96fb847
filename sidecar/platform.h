/* What the platform allows a stop to take (L2), where it can be asked. Start-up only: may take a second or
 * two. */
#pragma once

#include "drain/sidecar_config.h"

/* Does drain.deadline fit into what systemd grants the broker's unit (broker.unit)? 0 also where there is no
 * systemd to ask; -EINVAL and a sentence with both numbers in *ret_error (the caller's). */
int platform_check(const struct sidecar_config *c, char **ret_error) must_check;
