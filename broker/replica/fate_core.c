#include "replica/fate_core.h"

#include <assert.h>

static enum fate fate_when_unassigned(const struct local_replica *r, const struct fate_evidence *e)
{
        /* A leader is told to stop by a request. The others may have been assigned again since. */
        bool is_news_outdated = r->leads || r->leader_epoch > e->leader_epoch ||
                                (r->follows && r->leader_epoch == e->leader_epoch);
        /* The record is about one topic, and says nothing of an earlier one with the same name. */
        bool is_removal_recorded = e->was_removed && uuid_equal(&r->topic_id, &e->topic_id);

        if (r->is_offline || is_news_outdated)
                return FATE_UNCHANGED;
        return !uuid_is_zero(&e->topic_id) && (r->is_blank || is_removal_recorded) ? FATE_DELETE : FATE_STOP;
}

enum fate replica_fate(const struct local_replica *r, const struct fate_evidence *e)
{
        bool has_same_id = uuid_equal(&r->topic_id, &e->topic_id);
        bool has_other_id = !has_same_id && !uuid_is_zero(&r->topic_id);
        /* Otherwise a controller has confirmed the ID, and it is the news that may be outdated. */
        bool is_id_from_disk = !r->leads && !r->follows && !r->is_offline && r->leader_epoch < 0;

        assert(r->leads + r->follows + r->is_offline <= 1);
        switch (e->news) {
        case NEWS_STOP_ORDERED:
        case NEWS_NAME_UNLISTED:
                return FATE_STOP;
        case NEWS_DELETION_ORDERED:
                return FATE_DELETE;
        case NEWS_TOPIC_DELETED: /* a log without an ID would be served under the next topic of that name */
                return has_other_id ? FATE_UNCHANGED : FATE_DELETE;
        case NEWS_TOPIC_ERASED: /* a new topic may have the same name already */
                return has_same_id ? FATE_STOP : FATE_UNCHANGED;
        case NEWS_UNASSIGNED:
                return fate_when_unassigned(r, e);
        case NEWS_OUT_OF_SYNC: /* the other replicas have every record of the present topic */
                return has_other_id && !uuid_is_zero(&e->topic_id) && is_id_from_disk ? FATE_SET_ASIDE
                                                                                      : FATE_UNCHANGED;
        }
        return FATE_UNCHANGED;
}
