"""The base of versus_kafka's benchmarks. round(number) returns a dictionary of figures."""

from confluent_kafka.admin import AdminClient, NewTopic

from new_topics import wait_until_created


class Benchmark:
    def __init__(self, cluster, args):
        self.cluster, self.args = cluster, args
        self.security = {"security.protocol": "SSL", "ssl.ca.location": str(cluster.ca.cert)} if args.tls else {}
        self.client_config = {"bootstrap.servers": cluster.bootstrap, "log_level": 0} | self.security
        self.admin = AdminClient(self.client_config)

    def is_warm(self, _rounds):
        """Whether Kafka's figures have stopped improving. A broker that restarts in each round never gets warmer."""
        return True

    def close(self):
        """Ends the clients that outlive a round."""

    def create(self, topic, assignment):
        new = NewTopic(topic, len(assignment), replica_assignment=assignment, config={"min.insync.replicas": "2"})
        self.admin.create_topics([new])[topic].result()
        wait_until_created(self.cluster, topic, len(assignment))
