/* The facts of a check document, so that a client can call stop_ruling() with its own policy, also for a
 * controller that gives no ruling. Pure; any thread. */
#pragma once

#include "base/reason.h"
#include "driver/documents.h"

struct stop_facts check_facts(const struct check_doc *c);
/* Describes a @cause that holds for the checked broker. */
void check_explain(const struct check_doc *c, enum stop_cause cause, struct reason *ret);

/* What every stop of a node lacks, however long it waits. */
struct layout_flaw {
        enum stop_cause cause; /* CAUSE_NONE: nothing */
        bool fails;            /* the doctor fails; otherwise it warns */
        const char *fix;
};

struct layout_flaw layout_judge(const struct stop_facts *facts);
