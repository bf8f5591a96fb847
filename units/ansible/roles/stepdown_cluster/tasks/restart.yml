---
# A running host gets its files and packages only here, so that a bad change stops at the first host.
- name: Compare the files
  ansible.builtin.import_tasks: compare.yml

- name: Update the tunnel
  ansible.builtin.import_tasks: tunnel.yml
  when: "'stunnel@zookeeper' in stepdown_restarts"

- name: Update ZooKeeper
  when: "'zookeeper' in stepdown_restarts"
  block:
    - name: Wait until all other servers are in the quorum
      ansible.builtin.script: await-ensemble {{ stepdown_deadline_seconds | int }} {{ stepdown_tunnel_ports | difference([stepdown_own_port]) | join(' ') }}
      changed_when: false

    - name: Update the server
      ansible.builtin.import_tasks: zookeeper.yml

- name: Wait until this host's ZooKeeper server votes
  ansible.builtin.script: await-ensemble {{ stepdown_deadline_seconds | int }} {{ stepdown_own_port }}
  when: inventory_hostname in stepdown_servers
  changed_when: false

- name: Update the broker's packages and files
  ansible.builtin.import_tasks: broker.yml
  when: inventory_hostname in stepdown_brokers

- name: Report the restarts that check mode skips
  ansible.builtin.debug:
    msg: The playbook would restart {{ stepdown_skipped | sort | join(', ') }}.
  vars:
    stepdown_skipped: "{{ stepdown_restarts | union(['stepdown-broker', 'stepdown-sidecar'] if stepdown_copies.changed else []) }}"
  when: ansible_check_mode and stepdown_skipped | length > 0
  changed_when: true

- name: Update the broker
  when: inventory_hostname in stepdown_brokers and not ansible_check_mode
  block:
    - name: Restart the sidecar
      ansible.builtin.systemd:
        name: stepdown-sidecar
        state: restarted
      when: "'stepdown-sidecar' in stepdown_restarts"

    - name: Restart the broker
      when: "'stepdown-broker' in stepdown_restarts or stepdown_installation is changed"
      block:
        # Another version may reject a file that has not changed.
        - name: Check the broker's configuration
          ansible.builtin.command:
            cmd: /usr/sbin/stepdown-broker --check-config --config /etc/stepdown/broker.yaml
          changed_when: false

        - name: Restart it when that is safe
          ansible.builtin.include_role:
            name: stepdown
            tasks_from: restart

    - name: Wait until this host's broker is in sync
      ansible.builtin.shell:
        cmd: |
          until report=$(stepdown broker {{ stepdown_id | int }} --config /etc/stepdown/sidecar.yaml 2>&1); do
              [ "$SECONDS" -lt {{ stepdown_deadline_seconds | int }} ] || { echo "$report" >&2; exit 1; }
              sleep 1
          done
        executable: /bin/bash
      changed_when: false
