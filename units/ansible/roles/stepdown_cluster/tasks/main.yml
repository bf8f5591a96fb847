---
- name: Check the inventory and the hosts
  ansible.builtin.import_tasks: checks.yml

- name: Look for Debian's packages
  ansible.builtin.command:
    argv: "{{ ['dpkg-query', '--show', '--showformat=${db:Status-Status} '] + stepdown_needed }}"
  register: stepdown_present
  check_mode: false
  changed_when: false
  failed_when: false

- name: Install Debian's packages
  ansible.builtin.apt:
    name: "{{ stepdown_needed }}"
    install_recommends: false
    update_cache: true
  when: stepdown_present.stdout.split() != ['installed'] * stepdown_needed | length

- name: Set up ZooKeeper
  ansible.builtin.import_tasks: zookeeper.yml
  when: inventory_hostname in stepdown_servers

- name: Set up the tunnel
  ansible.builtin.import_tasks: tunnel.yml

- name: Replace expired certificates
  ansible.builtin.import_tasks: expired.yml

- name: Set up the broker
  ansible.builtin.import_tasks: broker.yml
  when: inventory_hostname in stepdown_brokers
