---
# All stops begin together, even if there are more hosts than forks.
- name: Begin the stop
  ansible.builtin.systemd:
    name: "{{ stepdown_node.unit }}"
    state: stopped
    no_block: true

- name: Wait until the unit has stopped
  ansible.builtin.command:
    cmd: timeout --verbose {{ stepdown_deadline_seconds | int }} systemctl stop {{ stepdown_node.unit | quote }}
  changed_when: false
