"""Both kinds of cluster with one TLS listener for clients and replication, and default cipher suites."""

import functools

import cluster as c
from certificates import Authority
from kraft_cluster import KraftCluster
from secure_cluster import reconfigure


class WithTls:
    @functools.cached_property
    def ca(self):
        return Authority(self.dir)

    def trust(self):
        return {"ssl.truststore.type": "PEM", "ssl.truststore.location": str(self.ca.cert)}

    def settings(self, broker):
        if broker not in self.brokers:
            return {}
        store = broker.dir / "keystore.pem"
        store.write_text("".join(path.read_text() for path in self.ca.issue("broker")))
        return self.trust() | {"listeners": f"SSL://{broker.address}", "inter.broker.listener.name": "SSL",
                               "listener.security.protocol.map": "SSL:SSL,CONTROLLER:PLAINTEXT",
                               "ssl.keystore.type": "PEM", "ssl.keystore.location": str(store)}


class TlsBroker(c.Broker):
    def configure(self, extra):
        super().configure(extra)
        reconfigure(self, self.cluster.settings(self))


class TlsStepdown(WithTls, c.Cluster):
    broker_class = TlsBroker


class TlsKafka(WithTls, KraftCluster):
    pass
