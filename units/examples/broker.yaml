# /etc/stepdown/broker.yaml; to list all keys and defaults: stepdown-broker --help-config
broker.id: 1
listeners: PLAINTEXT://10.0.0.11:9092
admin.listener: 10.0.0.11:9644
zookeeper.connect: 10.0.0.1:2181,10.0.0.2:2181,10.0.0.3:2181
# How long the partitions of a lost host wait for a new leader.
zookeeper.session.timeout.ms: 6000
log.dirs: /var/lib/stepdown-broker/data
min.insync.replicas: 2
