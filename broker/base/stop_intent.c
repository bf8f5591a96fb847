#include "base/stop_intent.h"

#include <errno.h>
#include <string.h>

const char *stop_intent_name(enum stop_intent intent)
{
        static const char *const names[] = {"undecided", "stop", "restart"};

        return names[intent - STOP_INTENT_UNDECIDED];
}

int stop_intent_parse(const char *name, enum stop_intent *ret)
{
        for (enum stop_intent i = STOP_INTENT_UNDECIDED; i <= STOP_INTENT_RESTART; i++)
                if (strcmp(name ? name : "stop", stop_intent_name(i)) == 0) {
                        *ret = i;
                        return 0;
                }
        return -EINVAL;
}

enum stop_intent stop_intent_or_undecided(const char *name)
{
        enum stop_intent intent;

        return stop_intent_parse(name, &intent) < 0 ? STOP_INTENT_UNDECIDED : intent;
}
