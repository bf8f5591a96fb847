/* Logs when the evidence for an exit begins and ends. Any thread. */
#pragma once

#include "stop/exits_core.h"

/* @before and @after: the evidence about @node around one observation. */
void exit_log_change(int32_t node, const struct evidence *before, const struct evidence *after);
