---
- name: Reboot one host at a time
  ansible.builtin.import_tasks: steps/turns.yml
  vars:
    stepdown_action: reboot
