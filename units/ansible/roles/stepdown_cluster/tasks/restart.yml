---
- name: List the outdated units
  ansible.builtin.script: outdated-units
  register: stepdown_outdated
  check_mode: false
  changed_when: false

# A broker keeps its session through these.
- name: Restart the tunnel and the sidecar
  ansible.builtin.systemd:
    name: "{{ item }}"
    state: restarted
  loop: "{{ stepdown_outdated.stdout_lines | select('in', ['stunnel@zookeeper', 'stepdown-sidecar']) | list }}"

- name: Restart ZooKeeper
  when: "'zookeeper' in stepdown_outdated.stdout_lines"
  vars:
    stepdown_own_port: "{{ stepdown_tunnel_ports[stepdown_servers.index(inventory_hostname)] }}"
  block:
    - name: Wait until all other servers are in the quorum
      ansible.builtin.script: await-ensemble {{ stepdown_deadline_seconds | int }} {{ stepdown_tunnel_ports | difference([stepdown_own_port]) | join(' ') }}
      changed_when: false

    - name: Restart the server
      ansible.builtin.systemd:
        name: zookeeper
        state: restarted

    - name: Wait until it has rejoined
      ansible.builtin.script: await-ensemble {{ stepdown_deadline_seconds | int }} {{ stepdown_tunnel_ports | join(' ') }}
      changed_when: false

- name: Restart the broker
  ansible.builtin.include_role:
    name: stepdown
    tasks_from: restart
  when: "'stepdown-broker' in stepdown_outdated.stdout_lines"
