#include "controller/model/standing_core.h"

#include <assert.h>

#include "base/util.h"

enum answer { NO, LAST, YES }; /* LAST is a reservation */

/* clang-format off */
static const struct {
        enum replica_condition condition;
        enum answer uses[N_REPLICA_USES];
} rows[] = {
        /*                leads       takes joins gets      regains  is
         *                new   leads over  ISR   replicas  leaders  advertised */
        /* It may be dead, which only a partition that still has a leader can wait to find out. */
        {IS_UNHEARD,     {YES,  YES,  LAST, YES,  YES,      YES,     YES}},
        /* Elections order their candidates by rank. */
        {IS_DEMOTED,     {YES,  YES,  YES,  YES,  YES,      NO,      YES}},
        /* Its log is about to be deleted (KAFKA-1097). */
        {IS_LEAVING,     {YES,  LAST, NO,   NO,   YES,      NO,      YES}},
        /* A fault that all replicas share must not take the partition offline. */
        {IS_SICK,        {LAST, LAST, LAST, LAST, NO,       LAST,    YES}},
        /* It may have lost its tail, so it leads only after its log has been compared. */
        {IS_BOUNCED,     {YES,  LAST, NO,   YES,  YES,      NO,      YES}},
        /* Its broker runs, so a partition that cannot do without it still gets it. */
        {IS_DRAINING,    {LAST, LAST, NO,   LAST, NO,       NO,      NO}},
        /* Its process is about to exit. */
        {IS_RELEASED,    {LAST, NO,   NO,   NO,   NO,       NO,      NO}},
        /* It stays in the ISR, so that it can lead at the next start. */
        {IS_STOPPING,    {LAST, NO,   NO,   YES,  YES,      NO,      YES}},
        {IS_OFFLINE,     {NO,   NO,   NO,   NO,   NO,       NO,      NO}},
        {IS_UNASSIGNED,  {NO,   NO,   NO,   NO,   YES,      NO,      YES}},
};
/* clang-format on */

bool standing_allows(unsigned conditions, enum replica_use use, unsigned tolerated)
{
        for (size_t i = 0; conditions != 0; i++) {
                unsigned condition;

                assert(i < ARRAY_SIZE(rows));
                condition = conditions & rows[i].condition;
                if (condition && rows[i].uses[use] < (condition & tolerated ? LAST : YES))
                        return false;
                conditions &= ~condition;
        }
        return true;
}
