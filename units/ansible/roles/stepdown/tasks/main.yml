---
- name: Install Stepdown
  ansible.builtin.import_tasks: steps/install.yml
  when: stepdown_package | length > 0

# In check mode, a new package has not been installed, so its plan is unknown.
- name: Protect Kafka
  ansible.builtin.command:
    argv: "{{ stepdown_protect_command + (['--dry-run'] if ansible_check_mode else []) }}"
  register: stepdown_protect
  check_mode: false
  when: not (ansible_check_mode and stepdown_copy is changed)
  changed_when: stepdown_protect.stdout | length > 0 and (stepdown_protect.stdout | from_json).changed | default(false)
