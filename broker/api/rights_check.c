#include "api/rights_check.h"

#include <assert.h>

#include "api/guards.h"
#include "api/session.h"

/* The security thread makes this check itself for ACLs, users and quotas, when their turn comes. */
static bool changes_cluster(int16_t key)
{
        switch (key) {
        case KEY_CREATE_TOPICS:
        case KEY_DELETE_TOPICS:
        case KEY_CREATE_PARTITIONS:
        case KEY_ELECT_LEADERS:
        case KEY_ALTER_PARTITION_REASSIGNMENTS:
        case KEY_ALTER_CONFIGS:
        case KEY_INCREMENTAL_ALTER_CONFIGS:
        case KEY_DELETE_RECORDS:
        case KEY_DELETE_GROUPS:
        case KEY_OFFSET_DELETE:
                return true;
        default:
                return false;
        }
}

static void resume(void *userdata)
{
        struct net_request *net = userdata;
        const struct api_session *s = *net->session;

        if (net_request_abandoned(net))
                net_request_abort(net);
        else
                api_on_request(net, s->rights.api);
}

static void on_confirmed(int r, void *userdata)
{
        struct net_request *net = userdata;
        struct api_session *s = *net->session;

        assert(s->rights.state == RIGHTS_UNCHECKED);
        s->rights.state = r < 0 ? RIGHTS_UNKNOWN : RIGHTS_CURRENT;
        net_request_yield(net, resume, net);
}

bool rights_check_defers(struct api *a, struct net_request *net, int16_t key)
{
        struct api_session *s = *net->session;

        if (!changes_cluster(key) || s->rights.state != RIGHTS_UNCHECKED || !session_is_revocable(s))
                return false;
        s->rights = (struct rights_check){.api = a, .confirmation = {.done = on_confirmed, .userdata = net}};
        net_request_hold(net);
        security_store_confirm(a->env.security, &s->rights.confirmation);
        return true;
}

bool rights_check_passes(struct api_request *r)
{
        struct rights_check *c = &r->session->rights;

        if (!changes_cluster(r->header.api_key))
                return true;
        const bool is_unknown = c->state == RIGHTS_UNKNOWN;

        c->state = RIGHTS_UNCHECKED;
        /* Either error makes a client try again, and another broker may reach ZooKeeper. */
        return !is_unknown ||
               api_deny_items(r, r->handler->when == API_ON_CONTROLLER ? KAFKA_NOT_CONTROLLER
                                                                       : KAFKA_REQUEST_TIMED_OUT);
}
