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

- name: Examine the host
  ansible.builtin.script: >-
    host-state {{ inventory_hostname | quote }} {{ stepdown_data_dir | quote }} {{ stepdown_units | join(',') }}
    {{ lookup('file', stepdown_own + '/tls.crt') | b64encode }} {{ stepdown_servers | map('quote') | join(' ') }}
  register: stepdown_state
  check_mode: false
  changed_when: false

- name: Render the host's files
  ansible.builtin.set_fact:
    stepdown_wanted: "{{ stepdown_files | dict2items | selectattr('value.part', 'in', stepdown_parts) | items2dict }}"
    stepdown_down: "{{ stepdown_state.stdout | regex_findall('(?m)^down ([!-~]+)') }}"
  no_log: true

- name: Compare the files
  ansible.builtin.import_tasks: compare.yml

# What is out of service cannot be harmed by a change, and the other hosts' turns would wait for it.
- name: Bring up the tunnel
  ansible.builtin.import_tasks: tunnel.yml
  when: "'stunnel@zookeeper' in stepdown_down"

- name: Bring up a ZooKeeper server that has the data
  ansible.builtin.import_tasks: zookeeper.yml
  when: "'zookeeper' in stepdown_down and 'empty' not in stepdown_state.stdout_lines"

- name: Bring up an empty ZooKeeper server
  when: "'zookeeper' in stepdown_down and 'empty' in stepdown_state.stdout_lines"
  block:
    # An empty server could otherwise elect one that lacks the metadata. A host outside --limit may have the data too.
    - name: Wait until the servers that have the data are in the quorum
      ansible.builtin.script: await-ensemble {{ stepdown_deadline_seconds | int }} {{ stepdown_ports_with_data }}
      vars:
        stepdown_ports_with_data: >-
          {% for server in stepdown_servers if 'empty' not in hostvars[server].stepdown_state.stdout_lines | default([]) %}
          {{ stepdown_tunnel_ports[stepdown_servers.index(server)] }}{% endfor %}
      changed_when: false

    - name: Set up the server
      ansible.builtin.import_tasks: zookeeper.yml

- name: Bring up the broker
  when: "'stepdown-broker' in stepdown_down"
  block:
    - name: Install the broker
      ansible.builtin.import_tasks: broker.yml

    - name: Start the broker
      ansible.builtin.import_tasks: start.yml

# Neither needs a restart. No stop is possible while the hosts' tokens differ, or while a certificate has expired.
# One that is about to expire cannot await the turns either, because a lost host holds them up.
- name: Replace the admin token, and a certificate that is about to expire
  ansible.builtin.import_tasks: write.yml
  vars:
    stepdown_writes: "{{ ['token'] + stepdown_down | intersect(['credentials']) }}"
  when: "'stepdown-broker' not in stepdown_down"

- name: Enable the units
  ansible.builtin.systemd:
    name: "{{ item }}"
    enabled: true
  loop: "{{ stepdown_state.stdout | regex_findall('(?m)^disabled ([!-~]+)') | difference(stepdown_down) }}"
