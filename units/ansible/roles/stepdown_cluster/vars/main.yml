---
stepdown_servers: "{{ groups.zookeeper | default([]) | sort }}"
stepdown_brokers: "{{ groups.brokers | default([]) | sort }}"
stepdown_members: "{{ stepdown_brokers | union(stepdown_servers) }}"
stepdown_tunnel_ports: "{{ range(12181, 12181 + stepdown_servers | length) | map('string') | list }}"
stepdown_connect: "127.0.0.1:{{ stepdown_tunnel_ports | join(',127.0.0.1:') }}"
stepdown_needed: "{{ ['stunnel4'] + (['zookeeper'] if inventory_hostname in stepdown_servers else []) }}"
stepdown_own_port: "{{ stepdown_tunnel_ports[stepdown_servers.index(inventory_hostname)] }}"
stepdown_data_dir: "{{ stepdown_zookeeper_settings.dataDir | default('/var/lib/zookeeper') }}"
stepdown_units: >-
  {{ ['stunnel@zookeeper'] + (['zookeeper'] if inventory_hostname in stepdown_servers else [])
     + (['stepdown-broker'] if inventory_hostname in stepdown_brokers else []) }}
stepdown_parts: "{{ stepdown_units + (['stepdown-sidecar', 'credentials', 'token'] if inventory_hostname in stepdown_brokers else []) }}"
# From compare.yml: the units whose files differ, or have changed since their start.
stepdown_restarts: >-
  {{ (stepdown_outdated.stdout_lines + stepdown_stale | map('extract', stepdown_wanted, 'part') | list)
     | intersect(stepdown_units + ['stepdown-sidecar']) }}
# Ansible parses every file below an inventory directory, except hidden ones, and would list the passwords as hosts.
stepdown_inventory_is_directory: "{{ ansible_inventory_sources | select('directory') | list | length > 0 }}"
stepdown_default_credentials: >-
  {{ inventory_dir }}/{{ '.' if (inventory_dir + '/credentials') is not directory
                         and (stepdown_inventory_is_directory or (inventory_dir + '/.credentials') is directory) else '' }}credentials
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
  broker.rack: "{{ stepdown_rack | default('') }}"
  listeners: SASL_SSL://:9092
  advertised.listeners: "SASL_SSL://{{ inventory_hostname }}:9092"
  inter.broker.listener.name: SASL_SSL
  admin.listener: ":9644"
  admin.token.file: /etc/stepdown/admin.token
  zookeeper.connect: "{{ stepdown_connect }}"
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

# The brokers log in to each other as User:broker, so a list without it would stop the replication.
stepdown_own_super_users: "{{ stepdown_settings['super.users'] | default(stepdown_broker_defaults['super.users']) or '' }}"
stepdown_broker_overrides:
  super.users: "{{ (stepdown_own_super_users.split(';') | map('trim') | select | list + ['User:broker']) | unique(case_sensitive=true) | join(';') }}"

# A file's part is the unit that reads it at its start. A broker reloads its credentials and its token.
stepdown_files:
  broker.pem:
    part: stunnel@zookeeper
    path: /etc/stunnel/broker.pem
    mode: "0600"
    group: root
    content: "{{ stepdown_pem }}\n"
  tunnel-ca.pem:
    part: stunnel@zookeeper
    path: /etc/stunnel/ca.pem
    mode: "0600"
    group: root
    content: "{{ lookup('file', stepdown_shared + '/ca.crt') }}\n"
  tunnel.conf:
    part: stunnel@zookeeper
    path: /etc/stunnel/zookeeper.conf
    mode: "0600"
    group: root
    content: "{{ lookup('template', 'tunnel.conf.j2') }}\n"
  tunnel-unit.conf:
    part: stunnel@zookeeper
    path: /etc/systemd/system/stunnel@zookeeper.service.d/tunnel-unit.conf
    mode: "0644"
    group: root
    content: "{{ lookup('file', 'tunnel-unit.conf', rstrip=false) }}"
  server.pem:
    part: zookeeper
    path: /etc/zookeeper/server.pem
    mode: "0640"
    group: zookeeper
    content: "{{ stepdown_pem }}\n"
  ca.pem:
    part: zookeeper
    path: /etc/zookeeper/ca.pem
    mode: "0640"
    group: zookeeper
    content: "{{ lookup('file', stepdown_shared + '/ca.crt') }}\n"
  myid:
    part: zookeeper
    path: /etc/zookeeper/conf/myid
    mode: "0640"
    group: zookeeper
    content: "{{ stepdown_id }}\n"
  zoo.cfg:
    part: zookeeper
    path: /etc/zookeeper/conf/zoo.cfg
    mode: "0640"
    group: zookeeper
    content: "{{ lookup('template', 'zoo.cfg.j2') }}\n"
  zookeeper.service:
    part: zookeeper
    path: /etc/systemd/system/zookeeper.service
    mode: "0644"
    group: root
    content: "{{ lookup('file', 'zookeeper.service', rstrip=false) }}"
  ca.crt:
    part: credentials
    path: /etc/stepdown/ca.crt
    mode: "0640"
    group: stepdown
    content: "{{ lookup('file', stepdown_shared + '/ca.crt', rstrip=false) }}"
  tls.key:
    part: credentials
    path: /etc/stepdown/tls.key
    mode: "0640"
    group: stepdown
    content: "{{ lookup('file', stepdown_own + '/tls.key', rstrip=false) }}"
  tls.crt:
    part: credentials
    path: /etc/stepdown/tls.crt
    mode: "0640"
    group: stepdown
    content: "{{ lookup('file', stepdown_own + '/tls.crt', rstrip=false) }}"
  zookeeper.digest:
    part: credentials
    path: /etc/stepdown/zookeeper.digest
    mode: "0640"
    group: stepdown
    content: "{{ lookup('file', stepdown_shared + '/digest', rstrip=false) }}"
  admin.token:
    part: token
    path: /etc/stepdown/admin.token
    mode: "0640"
    group: stepdown
    content: "{{ lookup('file', stepdown_shared + '/token', rstrip=false) }}"
  broker:
    part: stepdown-broker
    path: /etc/stepdown/broker.yaml
    mode: "0640"
    group: stepdown
    content: "{{ stepdown_broker_defaults | combine(stepdown_settings, stepdown_broker_overrides) | to_nice_yaml(width=10000) }}"
    validate: /usr/sbin/stepdown-broker --check-config --config %s
  sidecar:
    part: stepdown-sidecar
    path: /etc/stepdown/sidecar.yaml
    mode: "0640"
    group: stepdown
    content: "{{ stepdown_sidecar_defaults | combine(stepdown_sidecar_settings) | to_nice_yaml(width=10000) }}"
    validate: /usr/sbin/stepdown-sidecar --check-config --config %s
