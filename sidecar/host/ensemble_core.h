/* What ZooKeeper's servers say about their ensemble, and whether it survives the stop of this host. Pure. */
#pragma once

#include "base/reason.h"
#include "stop/host_stop_core.h"
#include "host/address.h"
#include "host/quorum_core.h"

#define ENSEMBLE_MAX QUORUM_VOTERS_MAX

/* The later, the more a server has revealed. */
enum server_state {
        SERVER_DOWN,      /* it accepts no connection */
        SERVER_ELECTING,  /* it runs, but is not part of a quorum */
        SERVER_SILENT,    /* no response: it hangs, requires TLS, or is down behind a tunnel */
        SERVER_CONCEALED, /* it has `srvr` disabled */
        SERVER_OBSERVES,
        SERVER_STANDALONE,
        SERVER_VOTES,
};

struct ensemble {
        struct ensemble_server {
                char host[256];
                uint16_t port;
                enum place place;
                enum server_state state;
                uint8_t id_byte;      /* the low byte of its server ID; 0: unknown */
        } servers[ENSEMBLE_MAX],      /* of zookeeper.connect */
                voters[ENSEMBLE_MAX]; /* of the ensemble's own configuration; only `host` and `place` */
        int n_servers, n_voters;      /* 0: unknown */
        bool has_local_process;       /* a ZooKeeper process is visible on this host */
        struct quorum groups;         /* of the voters, in their order; empty if a plain majority decides */
};

/* Sets the servers from "host:port,…/chroot". A list that is too long leaves them unknown. A repeated
 * address counts once. */
void ensemble_parse_connect(const char *text, struct ensemble *e);
/* Sets the voters from the text of the znode /zookeeper/config. A malformed or unknown line, which
 * might change the quorum, leaves them unknown. */
void ensemble_parse_config(const char *text, struct ensemble *e);
enum server_state ensemble_parse_srvr(const char *response);

/* Whether the judgement depends on which servers are behind the loopback addresses. */
bool ensemble_needs_ids(const struct ensemble *e);
/* Lists the addresses of the servers that are out of the quorum. The text is empty if there are none. */
void ensemble_name_absent(const struct ensemble *e, struct reason *ret);

/* *@ret_text explains the result to an operator; it is empty for ENSEMBLE_UNAFFECTED. */
enum host_ensemble ensemble_judge(const struct ensemble *e, struct reason *ret_text);
