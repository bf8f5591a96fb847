---
# On the control node, so that the passwords of admin and the applications are stored on no host.
- name: Make the topics, users, ACLs and quotas match their file
  ansible.builtin.command:
    argv: >-
      {{ ['stepdown', 'apply', stepdown_apply, '--json', '--timeout', stepdown_deadline_seconds | int | string,
          '--bootstrap', stepdown_brokers | join(':9092,') + ':9092',
          '--command-config', stepdown_credentials + '/client.properties']
         + (['--dry-run'] if ansible_check_mode else [])
         + stepdown_allow_deletion | map('regex_replace', '^', '--allow-deletion=') | list }}
    chdir: "{{ inventory_dir }}"
  delegate_to: localhost
  become: false
  register: stepdown_applied
  check_mode: false
  changed_when: stepdown_applied.rc == 0 and (stepdown_applied.stdout | from_json).changes | length > 0
  when: stepdown_apply | length > 0 and inventory_hostname == ansible_play_hosts[0]
