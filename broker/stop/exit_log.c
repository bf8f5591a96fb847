#include "stop/exit_log.h"

#include "base/slog.h"

void exit_log_change(int32_t node, const struct evidence *before, const struct evidence *after)
{
        if (before->kind == after->kind)
                return;
        if (before->kind != EXIT_NONE)
                slog_notice("exit-evidence-ended", "the evidence for an exit has ended",
                            SL_INT("broker", node),
                            SL_STR("wait_exit", exit_name((enum wait_exit)before->kind)));
        if (after->kind != EXIT_NONE)
                slog_notice("exit-evidence-began", exit_text((enum wait_exit)after->kind),
                            SL_INT("broker", node),
                            SL_STR("wait_exit", exit_name((enum wait_exit)after->kind)));
}
