#include "host/ensemble_core.h"

#include <string.h>

#include "auth/security_settings.h"
#include "base/parse.h"

#define DEFAULT_PORT 2181

static bool is_listed(const struct ensemble *e, const struct ensemble_server *server)
{
        for (const struct ensemble_server *s = e->servers; s < e->servers + e->n_servers; s++)
                if (s->port == server->port && strcasecmp(s->host, server->host) == 0)
                        return true;
        return false;
}

void ensemble_parse_connect(const char *text, struct ensemble *e)
{
        struct wire_str item;

        for (e->n_servers = 0; list_next_item(&text, ',', &item);) {
                struct ensemble_server server = {.port = DEFAULT_PORT};
                char address[HOST_PORT_SIZE];

                if (e->n_servers == ENSEMBLE_MAX) {
                        e->n_servers = 0;
                        return;
                }
                (void)snprintf(address, sizeof(address), "%.*s", (int)item.len, item.data);
                address[strcspn(address, "/")] = '\0'; /* the chroot path */
                if (parse_host_port(address, server.host, &server.port) < 0)
                        (void)snprintf(server.host, sizeof(server.host), "%.255s", address);
                if (!is_listed(e, &server))
                        e->servers[e->n_servers++] = server;
        }
}

/* A line is "server.1=host:2888:3888:participant;0.0.0.0:2181". False if it is malformed. */
static bool add_voter(const char *line, struct ensemble *e)
{
        struct ensemble_server voter = {0};
        bool has_host = sscanf(line, "%*[^=]=[%255[^]]", voter.host) == 1 ||
                        sscanf(line, "%*[^=]=%255[^:]", voter.host) == 1;

        if (strstr(line, ":observer"))
                return true;
        if (!has_host || e->n_voters == ENSEMBLE_MAX)
                return false;
        e->groups.voters[e->n_voters] = (struct quorum_voter){
                .id = strtoll(line + strlen("server."), NULL, 10), .group = -1, .weight = 1};
        e->voters[e->n_voters++] = voter;
        return true;
}

/* Applies the lines about servers, or else all others. Returns how many there are, or -1. */
static int apply_lines(const char *text, bool about_servers, struct ensemble *e)
{
        struct wire_str item;
        int n = 0;

        while (list_next_item(&text, '\n', &item)) {
                char line[1024];

                if (snprintf(line, sizeof(line), "%.*s", (int)item.len, item.data) >= (int)sizeof(line))
                        return -1;
                if (!line[0] || strncmp(line, "version=", 8) == 0 ||
                    (strncmp(line, "server.", 7) == 0) != about_servers)
                        continue;
                if (about_servers ? !add_voter(line, e) : !quorum_apply_line(&e->groups, line))
                        return -1;
                n++;
        }
        return n;
}

void ensemble_parse_config(const char *text, struct ensemble *e)
{
        int rules;

        e->n_voters = 0;
        rules = apply_lines(text, true, e);
        e->groups.n = e->n_voters;
        if (rules >= 0)
                rules = apply_lines(text, false, e);
        if (rules < 0 || (rules > 0 && !quorum_is_complete(&e->groups)))
                e->n_voters = 0;
        e->groups.n = rules > 0 ? e->n_voters : 0;
}

enum server_state ensemble_parse_srvr(const char *response)
{
        if (strstr(response, "not currently serving") || strstr(response, "\nMode: read-only"))
                return SERVER_ELECTING;
        if (strstr(response, "\nMode: observer"))
                return SERVER_OBSERVES;
        if (strstr(response, "\nMode: standalone"))
                return SERVER_STANDALONE;
        if (strstr(response, "\nMode: leader") || strstr(response, "\nMode: follower"))
                return SERVER_VOTES;
        return strstr(response, "is not executed") ? SERVER_CONCEALED : SERVER_SILENT;
}

/* Counts of servers, without observers. */
struct tally {
        int listed, running, serving, unknown;
};

struct census {
        struct tally at[PLACE_HERE + 1];
        int listed;
        bool has_quorum_member, has_local_observer;
};

static struct census take_census(const struct ensemble *e)
{
        bool srvr_works = false;
        struct census c = {0};

        for (const struct ensemble_server *s = e->servers; s < e->servers + e->n_servers; s++)
                srvr_works |= s->state == SERVER_ELECTING || s->state >= SERVER_OBSERVES;
        for (const struct ensemble_server *s = e->servers; s < e->servers + e->n_servers; s++) {
                struct tally *t = &c.at[s->place];

                c.has_local_observer |= s->state == SERVER_OBSERVES && s->place != PLACE_ELSEWHERE;
                if (s->state == SERVER_OBSERVES)
                        continue;
                c.listed++;
                c.has_quorum_member |= s->state == SERVER_VOTES;
                t->listed++;
                t->running += s->state != SERVER_DOWN;
                t->serving += s->state == SERVER_VOTES; /* a standalone server is no part of the ensemble */
                /* If its peers respond in plaintext, a silent server is out of order. */
                t->unknown += s->state == SERVER_CONCEALED || (s->state == SERVER_SILENT && !srvr_works);
        }
        return c;
}

bool ensemble_needs_ids(const struct ensemble *e)
{
        const struct tally tunnels = take_census(e).at[PLACE_LOOPBACK];

        return e->n_voters > 0 && tunnels.serving < tunnels.listed;
}

void ensemble_name_absent(const struct ensemble *e, struct reason *ret)
{
        ret->text[0] = '\0';
        for (const struct ensemble_server *s = e->servers; s < e->servers + e->n_servers; s++) {
                size_t len = strlen(ret->text);

                /* An observer has no vote by design, and a server without `srvr` may have one. */
                if (s->state < SERVER_CONCEALED || (s->state == SERVER_STANDALONE && e->n_servers > 1))
                        (void)snprintf(ret->text + len, sizeof(ret->text) - len, "%s%s:%u", len ? ", " : "",
                                       s->host, s->port);
        }
}

/* Only the low byte of an ID is known, so every voter that shares it must be on another host. */
static bool is_voter_elsewhere(const struct ensemble *e, uint8_t id_byte)
{
        bool found = false;

        for (int i = 0; id_byte != 0 && i < e->n_voters; i++) {
                if ((uint8_t)e->groups.voters[i].id != id_byte)
                        continue;
                if (e->voters[i].place != PLACE_ELSEWHERE)
                        return false;
                found = true;
        }
        return found;
}

/* How many different voters of other hosts are proven to serve behind loopback addresses. */
static int count_tunnelled(const struct ensemble *e)
{
        bool counted[UINT8_MAX + 1] = {false};
        int n = 0;

        for (const struct ensemble_server *s = e->servers; s < e->servers + e->n_servers; s++) {
                if (s->place != PLACE_LOOPBACK || s->state != SERVER_VOTES || counted[s->id_byte])
                        continue;
                counted[s->id_byte] = true;
                n += is_voter_elsewhere(e, s->id_byte);
        }
        return n;
}

/* How many voters this host has, or -1 if that is unknown. */
static int count_voters_here(const struct ensemble *e, const struct census *c)
{
        int configured[PLACE_HERE + 1] = {0};
        int listed = c->at[PLACE_HERE].listed;

        for (int i = 0; i < e->n_voters; i++)
                configured[e->voters[i].place]++;
        /* A server may list itself as 0.0.0.0, and that entry says nothing about its host. */
        if (configured[PLACE_HERE] > 0 || (e->n_voters > 0 && configured[PLACE_ELSEWHERE] == e->n_voters))
                return MAX(configured[PLACE_HERE], listed);
        /* Several loopback addresses are usually tunnels, and any of them may lead back to this host. */
        if (c->at[PLACE_LOOPBACK].listed > 1 || c->at[PLACE_UNKNOWN].listed == e->n_servers)
                return -1;
        listed += c->at[PLACE_LOOPBACK].listed;
        /* zookeeper.connect need not list this host's server, or may name it by a translated address. */
        if (listed == 0 && e->has_local_process && !c->has_local_observer)
                return -1;
        /* A name that does not resolve may be this host's. */
        return listed == 0 && c->at[PLACE_UNKNOWN].listed > 0 ? -1 : listed;
}

static enum host_ensemble report_unknown(struct reason *ret, const char *why)
{
        reason_format(ret, "cannot tell whether ZooKeeper keeps its quorum without this host: %s", why);
        return ENSEMBLE_UNKNOWN;
}

/* An address in zookeeper.connect does not show which voter it leads to, so the quorum must hold whichever
 * of the other voters are the @remaining ones that serve. At most @possible of them do. */
static enum host_ensemble judge_groups(const struct ensemble *e, int here, int remaining, int possible,
                                       struct reason *ret_text)
{
        unsigned others = 0;
        int n_others = 0;

        for (int i = 0; i < e->n_voters; i++) {
                others |= (unsigned)(e->voters[i].place != PLACE_HERE) << i;
                n_others += e->voters[i].place != PLACE_HERE;
        }
        if (n_others != e->n_voters - here)
                return report_unknown(ret_text, "/zookeeper/config does not show the group of this host");
        if (!quorum_holds_with_any(&e->groups, others, n_others)) {
                reason_format(ret_text,
                              "ZooKeeper's groups have no quorum without this host, so ZooKeeper is "
                              "unavailable during every reboot");
                return ENSEMBLE_TOO_SMALL;
        }
        reason_format(
                ret_text,
                "ZooKeeper needs a majority in most of its groups, and %d of its %d voting servers would "
                "remain without this host%s",
                remaining, e->n_voters,
                quorum_holds_with_any(&e->groups, others, remaining) ? "" : ": start the others");
        if (quorum_holds_with_any(&e->groups, others, remaining))
                return ENSEMBLE_SURVIVES;
        /* Some server is known to be down, so waiting for it can help. */
        if (!quorum_holds_with_any(&e->groups, others, possible))
                return ENSEMBLE_AT_RISK;
        return report_unknown(ret_text,
                              "some of its servers are not in zookeeper.connect, or do not respond to "
                              "the command srvr in plaintext");
}

/* A server that listens on another address, or only with TLS, refuses connections but votes. A peer that
 * serves proves a quorum, which includes this host's server if the @remaining ones are too few. */
static bool may_vote_unseen(const struct ensemble *e, int remaining)
{
        bool quorum_needs_more = e->n_voters > 0 && e->groups.n == 0 && remaining <= e->n_voters / 2;

        return remaining > 0 && (e->has_local_process || quorum_needs_more);
}

enum host_ensemble ensemble_judge(const struct ensemble *e, struct reason *ret_text)
{
        const struct census c = take_census(e);
        const struct tally *local = &c.at[PLACE_HERE], *loopback = &c.at[PLACE_LOOPBACK],
                           *remote = &c.at[PLACE_ELSEWHERE];
        int here = count_voters_here(e, &c), voters = e->n_voters ?: c.listed, needed = voters / 2 + 1;
        /* Unless its ID proves otherwise, a loopback address that serves is taken for this host's server. */
        int here_by_loopback = MIN(here - local->listed, loopback->listed);
        int here_unlisted = here - local->listed - here_by_loopback;
        int unlisted = MAX(voters - c.listed - here_unlisted, 0);
        int remaining = remote->serving + MAX(loopback->serving - here_by_loopback, count_tunnelled(e));
        int unknown = remote->unknown + loopback->unknown + c.at[PLACE_UNKNOWN].serving;
        bool has_stopped =
                local->running + loopback->running + here_unlisted == 0 && !may_vote_unseen(e, remaining);
        /* A server that joins, or has been removed, reports that it is a follower but has no vote. */
        int strangers = MAX(c.listed + here_unlisted - voters, 0), proven = MAX(remaining - strangers, 0);

        ret_text->text[0] = '\0';
        if (e->n_servers == 0)
                return report_unknown(ret_text, "zookeeper.connect cannot be read; Apache Kafka requires the "
                                                "ACL DescribeConfigs on the cluster for that");
        if (here < 0)
                return report_unknown(
                        ret_text,
                        "neither zookeeper.connect nor /zookeeper/config shows where its servers run");
        if (here > 0 && has_stopped && remote->running + unlisted < needed) {
                reason_format(ret_text, "the ZooKeeper server on this host has stopped, and the others have "
                                        "no quorum: order the broker's unit After= ZooKeeper's");
                return ENSEMBLE_STOPPED;
        }
        /* The reboot takes nothing from ZooKeeper, and may be what brings its server back. */
        if (here == 0 || has_stopped)
                return ENSEMBLE_UNAFFECTED;
        if (e->n_voters == 0 && c.listed == 1 && c.has_quorum_member)
                return report_unknown(ret_text, "zookeeper.connect does not list all of its servers");
        if (e->groups.n > 0)
                return judge_groups(e, here, proven, remaining + unknown + unlisted, ret_text);
        if (voters - here < needed) {
                reason_format(ret_text,
                              "this host runs %d of ZooKeeper's %d voting servers, so ZooKeeper is "
                              "unavailable during every reboot",
                              here, voters);
                return ENSEMBLE_TOO_SMALL;
        }
        reason_format(ret_text,
                      "ZooKeeper needs %d of its %d voting servers, and %d would remain without this host%s",
                      needed, voters, remaining, remaining < needed ? ": start the others" : "");
        /* Only the configuration proves that there are no further voters, and no groups. */
        if (remaining >= needed && e->n_voters == 0)
                return report_unknown(ret_text, "/zookeeper/config cannot be read, or has an unknown line");
        if (proven >= needed)
                return ENSEMBLE_SURVIVES;
        if (remaining >= needed)
                return report_unknown(ret_text, "zookeeper.connect lists more servers than have a vote");
        /* Too many servers are known to be down, whatever the state of the rest is. */
        if (remaining + unknown + unlisted < needed)
                return ENSEMBLE_AT_RISK;
        return report_unknown(ret_text,
                              unknown > 0 ? "its servers do not respond to the command srvr in plaintext"
                                          : "zookeeper.connect does not list all of its servers");
}
