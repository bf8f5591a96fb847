#include "stop/host_stop_core.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/parse.h"

static const char *const scope_names[N_HOST_SCOPES] = {
        [HOST_STAYS] = "stays", [HOST_MAY_GO_DOWN] = "may_go_down", [HOST_GOES_DOWN] = "goes_down"};

static const char *const ensemble_names[N_HOST_ENSEMBLES] = {
        [ENSEMBLE_UNAFFECTED] = "unaffected", [ENSEMBLE_SURVIVES] = "survives",
        [ENSEMBLE_AT_RISK] = "at_risk",       [ENSEMBLE_TOO_SMALL] = "too_small",
        [ENSEMBLE_STOPPED] = "stopped",       [ENSEMBLE_PENDING] = "pending",
        [ENSEMBLE_UNKNOWN] = "unknown",
};

bool host_stop_add_neighbour(struct host_stop *h, int32_t node)
{
        if (ids_contain(h->neighbours, h->n_neighbours, node))
                return true;
        if (h->n_neighbours == HOST_NEIGHBOURS_MAX)
                return false;
        h->neighbours[h->n_neighbours++] = node;
        return true;
}

bool host_stop_includes(const struct host_stop *h, int32_t node)
{
        return h->scope == HOST_GOES_DOWN && ids_contain(h->neighbours, h->n_neighbours, node);
}

bool host_stop_is_shared(const struct host_stop *h)
{
        bool may_have_voter = h->ensemble == ENSEMBLE_SURVIVES || h->ensemble == ENSEMBLE_AT_RISK ||
                              h->ensemble == ENSEMBLE_UNKNOWN;

        return h->scope != HOST_STAYS && (h->n_neighbours > 0 || may_have_voter);
}

bool host_stop_is_judged_together(const struct host_stop *h, bool never_safe)
{
        if (h->scope == HOST_STAYS || h->n_neighbours == 0)
                return false;
        /* A ruling accepts harm that no wait avoids. If the neighbours keep running after all, that harm was
         * avoidable, so the node is then judged alone. */
        return h->scope == HOST_GOES_DOWN || !never_safe;
}

void host_stop_add_facts(const struct host_stop *h, struct stop_facts *facts)
{
        if (h->scope == HOST_STAYS)
                return;
        if (h->ensemble == ENSEMBLE_AT_RISK)
                facts->cure[CAUSE_ZOOKEEPER_QUORUM] = STOP_WAIT_OFFLINE;
        if (h->ensemble == ENSEMBLE_PENDING)
                facts->cure[CAUSE_HOST_UNKNOWN] = STOP_WAIT_CATCH_UP;
        /* If a reboot follows, its own hook reports the gaps. */
        if (h->scope == HOST_MAY_GO_DOWN)
                return;
        if (h->ensemble == ENSEMBLE_TOO_SMALL)
                facts->cure[CAUSE_TOO_FEW_ZOOKEEPERS] = STOP_WAIT_NEVER;
        if (h->ensemble == ENSEMBLE_UNKNOWN)
                facts->cure[CAUSE_HOST_UNKNOWN] = STOP_WAIT_NEVER;
}

const char *host_scope_name(enum host_scope scope)
{
        return scope_names[scope];
}

void host_stop_format(const struct host_stop *h, char out[HOST_QUERY_SIZE])
{
        (void)snprintf(out, HOST_QUERY_SIZE, "host=%s&zookeeper=%s", scope_names[h->scope],
                       ensemble_names[h->ensemble]);
        for (int32_t i = 0; i < h->n_neighbours; i++)
                (void)snprintf(out + strlen(out), HOST_QUERY_SIZE - strlen(out), "%s%d",
                               i == 0 ? "&neighbours=" : ",", (int)h->neighbours[i]);
}

/* A missing @name selects the first entry, which is the default. */
static int find_name(const char *name, const char *const *names, int n)
{
        for (int i = 0; i < n; i++)
                if (!name || strcmp(name, names[i]) == 0)
                        return i;
        return -EINVAL;
}

int host_stop_parse(const char *host, const char *zookeeper, const char *neighbours, struct host_stop *ret)
{
        int scope = find_name(host, scope_names, N_HOST_SCOPES);
        int ensemble = find_name(zookeeper, ensemble_names, N_HOST_ENSEMBLES);
        struct host_stop h;

        if (scope < 0 || ensemble < 0)
                return -EINVAL;
        h = (struct host_stop){.scope = (enum host_scope)scope, .ensemble = (enum host_ensemble)ensemble};
        while (neighbours) {
                size_t len = strcspn(neighbours, ",");
                char number[12] = "";
                int32_t node;

                if (len >= sizeof(number))
                        return -EINVAL;
                memcpy(number, neighbours, len);
                if (parse_int32(number, 0, INT32_MAX, &node) < 0 || !host_stop_add_neighbour(&h, node))
                        return -EINVAL;
                neighbours = neighbours[len] ? neighbours + len + 1 : NULL;
        }
        *ret = h;
        return 0;
}
