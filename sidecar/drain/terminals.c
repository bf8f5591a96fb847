#include "drain/terminals.h"

#include <syslog.h>
#include <systemd/sd-journal.h>
#include <utmpx.h>

#define MESSAGE_ID "b81c47e2d95a4063a7f03e6c2d194b58"

/* Monitoring may page for an emergency, so an unattended restart must not log one. */
static bool may_be_attended(void)
{
        bool found = false, has_records = false;

        setutxent();
        for (const struct utmpx *u; !found && (u = getutxent());) {
                has_records = true;
                found = u->ut_type == USER_PROCESS;
        }
        endutxent();
        /* Some distributions no longer keep that file. */
        return found || !has_records;
}

void terminals_announce_wait(const struct stop_status *s)
{
        char text[DRAIN_LINE_SIZE + 512];

        drain_status_notice(s, text, sizeof(text));
        (void)sd_journal_send("MESSAGE=%s", text, "PRIORITY=%d", may_be_attended() ? LOG_EMERG : LOG_NOTICE,
                              "MESSAGE_ID=" MESSAGE_ID, "SYSLOG_IDENTIFIER=stepdown", "EVENT=stop-waits",
                              NULL);
}
