---
- name: Find the unit and its configuration
  ansible.builtin.command:
    argv: "{{ stepdown_protect_command + ['--dry-run', '--no-verify'] }}"
  register: stepdown_plan
  check_mode: false
  changed_when: false

- name: Check that the unit is protected
  ansible.builtin.assert:
    that: stepdown_node.config not in stepdown_node.files | selectattr('action', 'eq', 'create') | map(attribute='path')
    fail_msg: "{{ stepdown_node.unit }} is not protected. Apply the role stepdown first."
    quiet: true
