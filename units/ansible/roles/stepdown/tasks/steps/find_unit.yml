---
# The turns and the shutdown need all hosts at the same task. No variable names the play's strategy, but Ansible ends a
# play with `free` or `host_pinned` when it reaches this module, even if the task is skipped.
- name: Require the strategy linear
  ansible.builtin.pause:
    seconds: 1
  when: false

# Unlike `stepdown protect`, this also finds the unit of a Kafka that is down.
- name: List the protected units
  ansible.builtin.command:
    cmd: grep -r --include=sidecar.yaml --include=sidecar-*.yaml -E '^broker[.](unit|id):' /etc/stepdown
  register: stepdown_configs
  check_mode: false
  changed_when: false
  failed_when: false

- name: Check that one protected unit matches
  ansible.builtin.assert:
    that: stepdown_matches | length == 1
    fail_msg: >-
      Found {{ stepdown_matches | length }} protected units instead of one.
      Apply the role stepdown first. If the host has several, set stepdown_unit.
    quiet: true
