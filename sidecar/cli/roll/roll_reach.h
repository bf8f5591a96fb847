/* Before a rolling restart begins: does --host-command reach every host? A typo, or a host that is off, is
 * better known now than with half of the brokers done. Blocks; main thread. */
#pragma once

#include "cli/roll/roll_record.h"

/* CLI_OK, or CLI_FAILED after a line on stderr for each host that is not. */
int roll_reach(const struct roll_record *record) must_check;
