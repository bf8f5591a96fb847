/* Collects what doctor_core.c judges. It blocks on D-Bus and files, and may run on any thread. */
#pragma once

#include "doctor/doctor_core.h"

/* Fills the members about the systemd service @unit. @config_path: the file under examination, or empty. The
 * caller releases host->unit. */
void host_facts_collect(const char *unit, const char *config_path, struct doctor_host *host);
