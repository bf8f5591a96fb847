/* Carries out a plan. Nothing here signals or restarts Kafka. Errors come with a reason. */
#pragma once

#include "cli/protect/plan.h"

enum file_action { ACTION_NONE, ACTION_CREATE, ACTION_UPDATE, ACTION_DELETE };

struct install_steps {
        enum file_action files[N_PLAN_FILES];
        bool reload;        /* systemd must read the unit files again */
        bool start_sidecar; /* or restart it */
        bool stop_sidecar;
        bool make_record_dir;
};

/* Compares the plan with the host. @host NULL: the plan removes the protection. */
void install_compare(const struct plan *p, const struct kafka_host *host, struct install_steps *ret);
bool install_changes(const struct install_steps *s);
/* It may be repeated after a failure. */
int install_apply(const struct plan *p, const struct kafka_host *host, const struct install_steps *s,
                  struct reason *why) must_check;
