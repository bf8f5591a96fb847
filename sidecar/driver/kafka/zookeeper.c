/* Asks ZooKeeper's servers whether they serve, with the four-letter command `srvr`. No Kafka request reveals
 * an outage of ZooKeeper without occupying a request thread until it ends. */
#include "driver/kafka/kafka.h"
#include "host/ensemble.h"

static enum zookeeper_state zookeeper_ask(const char *connect_string)
{
        enum server_state best = SERVER_DOWN;
        struct ensemble e;

        ensemble_parse_connect(connect_string, &e);
        for (int i = 0; i < e.n_servers; i++) {
                enum server_state state = ensemble_ask_server(&e.servers[i]);

                if (state >= SERVER_OBSERVES)
                        return ZOOKEEPER_SERVES;
                best = MAX(best, state);
        }
        return e.n_servers > 0 && best <= SERVER_ELECTING ? ZOOKEEPER_DOWN : ZOOKEEPER_UNKNOWN;
}

enum zookeeper_state kafka_zookeeper_state(struct kafka *k, const struct kafka_node *n)
{
        struct reason why = k->reply->why;
        enum zookeeper_state state = ZOOKEEPER_UNKNOWN;
        const char *servers = n ? kafka_broker_setting(k, n, "zookeeper.connect") : NULL;

        k->reply->why = why;
        if (servers)
                state = zookeeper_ask(servers);
        /* From another host, a firewall looks like an outage. */
        return state == ZOOKEEPER_DOWN && n->id != k->local_id ? ZOOKEEPER_UNKNOWN : state;
}
