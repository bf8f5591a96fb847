---
stepdown_servers: "{{ groups.zookeeper | default([]) | sort }}"
stepdown_brokers: "{{ groups.brokers | default([]) | sort }}"
stepdown_members: "{{ stepdown_brokers | union(stepdown_servers) }}"
stepdown_tunnel_ports: "{{ range(12181, 12181 + stepdown_servers | length) | map('string') | list }}"
stepdown_connect: "127.0.0.1:{{ stepdown_tunnel_ports | join(',127.0.0.1:') }}"
stepdown_needed: "{{ ['stunnel4'] + (['zookeeper'] if inventory_hostname in stepdown_servers else []) }}"
# A release's packages have "-debian12" in their names. Its stepdown_*.deb is the portable package, which has no broker.
stepdown_released_debs: "{{ query('fileglob', stepdown_packages + '/stepdown*-debian12_*.deb') }}"
stepdown_built_debs: "{{ query('fileglob', stepdown_packages + '/stepdown_*.deb') + query('fileglob', stepdown_packages + '/stepdown-broker_*.deb') }}"
stepdown_debs: "{{ stepdown_released_debs or stepdown_built_debs }}"
stepdown_shared: "{{ stepdown_credentials }}/cluster"
stepdown_own: "{{ stepdown_credentials }}/hosts/{{ inventory_hostname }}"
stepdown_pem: |
  {{ lookup('file', stepdown_own + '/tls.key') }}
  {{ lookup('file', stepdown_own + '/tls.crt') }}
# What no rolling restart can change.
stepdown_identity: |
  id {{ stepdown_id }}
  ensemble {{ stepdown_servers | join(',') }}
  passwords {{ lookup('file', stepdown_shared + '/broker', stepdown_shared + '/digest') | hash('sha256') }}

stepdown_broker_defaults:
  broker.id: "{{ stepdown_id }}"
  broker.rack: "{{ stepdown_rack }}"
  listeners: SASL_SSL://:9092
  advertised.listeners: "SASL_SSL://{{ inventory_hostname }}:9092"
  inter.broker.listener.name: SASL_SSL
  admin.listener: ":9644"
  admin.token.file: /etc/stepdown/admin.token
  zookeeper.connect: "{{ stepdown_connect }}"
  zookeeper.session.timeout.ms: 6000
  zookeeper.digest.file: /etc/stepdown/zookeeper.digest
  zookeeper.set.acl: true
  default.replication.factor: 3
  min.insync.replicas: 2
  auto.create.topics.enable: false
  memory.limit.bytes: 2147483648
  ssl.certificate.location: /etc/stepdown/tls.crt
  ssl.key.location: /etc/stepdown/tls.key
  ssl.truststore.location: /etc/stepdown/ca.crt
  sasl.enabled.mechanisms: SCRAM-SHA-512
  sasl.mechanism.inter.broker.protocol: SCRAM-SHA-512
  sasl.jaas.config: ScramLoginModule required username="broker" password={{ lookup('file', stepdown_shared + '/broker') | to_json(ensure_ascii=false) }};
  authorizer.class.name: AclAuthorizer
  super.users: User:broker;User:admin

stepdown_sidecar_defaults:
  broker.id: "{{ stepdown_id }}"
  broker.unit: stepdown-broker.service
  admin.endpoints: "http://{{ (['127.0.0.1'] + stepdown_brokers[:7]) | join(':9644,http://') }}:9644"
  admin.token.file: /etc/stepdown/admin.token
  http.listener: ":9645"
  deadline.policy: block
  shutdown.detect: false

stepdown_files:
  broker: "{{ stepdown_broker_defaults | combine(stepdown_settings) | to_nice_yaml(width=10000) }}"
  sidecar: "{{ stepdown_sidecar_defaults | combine(stepdown_sidecar_settings) | to_nice_yaml(width=10000) }}"
