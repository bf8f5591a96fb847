---
- name: Select the host whose turn it is
  ansible.builtin.include_tasks: turn.yml
  when: stepdown_turn == inventory_hostname
