"""A cluster with TLS, SASL and ACLs, and the settings of its clients."""

import json
import os

import cluster as c
from certificates import Authority

MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")


def password(user):
    return f"{user}-s3cret"


def jaas(user, mechanism="PLAIN", users=()):
    module = "plain.PlainLoginModule" if mechanism == "PLAIN" else "scram.ScramLoginModule"
    options = {"username": user, "password": password(user)} | {f"user_{name}": password(name) for name in users}
    text = " ".join(f'{key}="{value}"' for key, value in options.items())
    return f"org.apache.kafka.common.security.{module} required {text};"


def write_properties(path, settings):
    path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    return path


def reconfigure(broker, changes):
    """A value of None removes its key."""
    path = broker.dir / "broker.yaml"
    old = {key: json.loads(value) for key, value in (line.split(": ", 1) for line in path.read_text().splitlines())}
    broker.write_config(old | changes)


class SecureCluster(c.Cluster):
    """Brokers replicate over SASL_SSL, which is also the bootstrap listener. `admin` is a super user."""

    LISTENERS = ("SASL_SSL", "SASL_PLAINTEXT", "SSL", "MUTUAL")

    def start_zookeeper(self):
        first = self.zookeeper is None
        super().start_zookeeper()
        if first:
            self.ca, self.addresses = Authority(self.dir), {}
            self.admin_config = self.properties(self.login("admin"), "admin")
            for user in ("broker", "admin", "alice"):
                self.set_user(user, "--zookeeper", self.zookeeper)

    def set_user(self, user, *where):
        (self.dir / "password").write_text(password(user) + "\n")
        self.must("users", "set", user, "--password-file", self.dir / "password", *where)

    def security_settings(self, broker):
        cert, key = self.ca.issue(f"broker{broker.id}")
        own = {name: f"127.0.0.1:{c.free_port()}" for name in self.LISTENERS} | {"SASL_SSL": broker.address}
        self.addresses[broker.id] = own
        return {
            "listeners": [f"{name}://{address}" for name, address in own.items()],
            "listener.security.protocol.map": "MUTUAL:SSL",
            "listener.name.mutual.ssl.client.auth": "required",
            "inter.broker.listener.name": "SASL_SSL",
            "ssl.certificate.location": str(cert),
            "ssl.key.location": str(key),
            "ssl.truststore.location": str(self.ca.cert),
            "sasl.enabled.mechanisms": MECHANISMS,
            "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512",
            "sasl.jaas.config": jaas("broker", users=("admin", "alice", "nobody")),
            "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer",
            "super.users": "User:broker; User:admin",
        }

    class broker_class(c.Broker):
        def configure(self, extra):
            super().configure({})
            reconfigure(self, self.cluster.security_settings(self) | extra)

    def address(self, listener):
        return self.addresses[1][listener]

    def tls_only(self, certificate=None):
        """Client settings under librdkafka's names, which `stepdown` reads too."""
        own = dict(zip(("ssl.certificate.location", "ssl.key.location"), certificate or (), strict=False))
        return {"security.protocol": "SSL", "ssl.ca.location": self.ca.cert} | own

    def login(self, user, mechanism="PLAIN"):
        return self.tls_only() | {"security.protocol": "SASL_SSL", "sasl.mechanism": mechanism,
                                  "sasl.username": user, "sasl.password": password(user)}

    def properties(self, settings, name="client"):
        return write_properties(self.dir / f"{name}.properties", settings)

    def client(self, *args, **kwargs):
        env = {"STEPDOWN_COMMAND_CONFIG": str(self.admin_config), "STEPDOWN_BOOTSTRAP": self.bootstrap}
        return super().client(*args, env=os.environ | env | kwargs.pop("env", {}), **kwargs)

    def must(self, *args):
        r = self.client(*args)
        if r.returncode != 0:
            raise c.ClusterError(r.stdout + r.stderr)
        return r.stdout

    def allow(self, user, operations, *resources):
        self.must("acls", "add", "--principal", f"User:{user}", "--operation", operations, *resources)
