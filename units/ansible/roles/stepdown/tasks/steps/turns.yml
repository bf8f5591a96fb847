---
- name: Find the unit
  ansible.builtin.import_tasks: find_unit.yml

# Ansible finishes a task on all hosts before it begins the next, but only one host can have the drain slot. Each host
# therefore gets its own copy of the tasks, which makes `serial` unnecessary. A condition here would order the turns by
# which of Ansible's workers finishes first.
- name: Take turns
  ansible.builtin.include_tasks: select_host.yml
  loop: "{{ ansible_play_batch }}"
  loop_control:
    loop_var: stepdown_turn
