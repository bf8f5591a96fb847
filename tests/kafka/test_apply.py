"""`stepdown apply` on Apache Kafka 4.4."""

import unittest

from apply_cases import ApplyCases
from secure_cluster import jaas, write_properties
from stock_kafka import StockKafka, StockKafkaCase

TIER = "monthly"


class WithLogins(StockKafka):
    def kafka_settings(self, node):
        ports = node.settings
        return {
            "listeners": f"CLIENT://{node.address},CONTROLLER://127.0.0.1:{ports['controller']},"
                         f"USERS://127.0.0.1:{ports['other']}",
            "listener.security.protocol.map": "CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
            "listener.name.users.plain.sasl.jaas.config": jaas("admin", "PLAIN", ["admin"]),
            "listener.name.users.scram-sha-256.sasl.jaas.config": jaas("admin", "SCRAM-SHA-256"),
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS;User:admin",
        }


class Apply(ApplyCases, StockKafkaCase):
    cluster_class = WithLogins

    def logged_in(self, settings, *args):
        login = write_properties(self.cluster.dir / "login.properties",
                                 {"security.protocol": "SASL_PLAINTEXT"} | settings)
        return self.cluster.client(*args, "--bootstrap-server", f"127.0.0.1:{self.cluster[1].settings['other']}",
                                   "--command-config", login, timeout=180)

    def admin(self, *args):
        return self.logged_in({"sasl.mechanism": "PLAIN", "sasl.jaas.config": jaas("admin")}, *args)

    def as_user(self, user, password, *args):
        return self.logged_in({"sasl.mechanism": "SCRAM-SHA-256", "sasl.username": user, "sasl.password": password},
                              *args)


if __name__ == "__main__":
    unittest.main()
