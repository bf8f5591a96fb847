---
- name: Note the deadline
  ansible.builtin.set_fact:
    stepdown_until: "{{ now().timestamp() + stepdown_deadline_seconds | int }}"

# The node keeps the drain slot until it has caught up. In a reboot, the host's other nodes share the slot.
- name: Wait until the node is back in sync
  ansible.builtin.command:
    cmd: stepdown cluster --json --config {{ stepdown_node.config | quote }}
  register: stepdown_cluster
  vars:
    stepdown_id: "{{ (stepdown_drain.stdout | default('{}') | from_json).broker | default(stepdown_node.id) }}"
    stepdown_stopped: "{{ [stepdown_id] + (stepdown_ids.values() | list if stepdown_action == 'reboot' else []) }}"
    stepdown_view: "{{ stepdown_cluster.stdout | default('{}', true) | from_json }}"
    stepdown_is_back: >-
      {{ stepdown_id | int in stepdown_view.brokers | default([]) | map(attribute='id')
         and stepdown_view.slot_holders | default(none) is not none
         and not stepdown_view.slot_holders | map(attribute='broker') | list | intersect(stepdown_stopped | map('int') | list) }}
  until: stepdown_is_back | bool or now().timestamp() > stepdown_until | float
  retries: "{{ stepdown_deadline_seconds | int }}"
  delay: 2
  changed_when: false
  failed_when: not stepdown_is_back | bool
