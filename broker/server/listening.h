/* The Kafka listeners of a running broker, their certificates, and its own credentials. Control loop. */
#pragma once

#include "api/api.h"
#include "auth/scram.h"
#include "base/metrics.h"
#include "config/config.h"
#include "server/own_address.h"

struct open_listener {
        struct api_listener api;
        struct tls_context *tls;
        uint16_t bound_port, advertised_port;
        struct metric expiry;
        char label[80];
};

struct listening {
        const struct listeners *config;
        struct open_listener items[LISTENERS_MAX];
        struct loop_timer *reload_timer;
        struct own_address *own_address;
        bool uses_scram;
        struct scram_account own_account;
};

/* Reads all certificates and credentials. @l is zeroed before and needs listening_done() either way. */
int listening_prepare(struct listening *l, const struct broker_config *c, struct reason *why) must_check;
/* Binds the ports and starts to watch the certificate files and to test the advertised address. */
int listening_open(struct listening *l, struct net_server *net, struct loop *control_loop) must_check;
void listening_reload(struct listening *l, bool force);
void listening_done(struct listening *l); /* after the network threads have ended */
/* After listening_prepare(). -EINVAL if other brokers would reject the certificate; warns if clients would.
 */
int listening_check_certificates(const struct listening *l, struct reason *why) must_check;
