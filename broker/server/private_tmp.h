/* Detects log directories in the /tmp or /var/tmp of a systemd unit with PrivateTmp=yes, which systemd
 * deletes at every stop. It blocks on the file system. */
#pragma once

#include "config/config.h"

/* -EINVAL, with a line added to *@error, if this process is a unit's and has such a log directory. */
int private_tmp_check(const struct broker_config *c, char **error) must_check;
