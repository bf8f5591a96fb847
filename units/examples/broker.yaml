# /etc/stepdown/broker.yaml; to list all keys and defaults: stepdown-broker --help-config
broker.id: 1
listeners: PLAINTEXT://10.0.0.11:9092
admin.listener: 10.0.0.11:9644
zookeeper.connect: 10.0.0.1:2181,10.0.0.2:2181,10.0.0.3:2181
log.dirs: /var/lib/stepdown-broker/data
# Three copies of each record, of which two must exist before an acks=all write is acknowledged.
default.replication.factor: 3
min.insync.replicas: 2
# A mistyped name is an error instead of a new topic.
auto.create.topics.enable: false
# For production, also set these; see docs/operating/checklist.md.
# broker.rack: zone-1
# memory.limit.bytes: 2147483648
# admin.token.file: /etc/stepdown/admin.token
