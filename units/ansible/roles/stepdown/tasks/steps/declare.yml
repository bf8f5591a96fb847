---
- name: List the brokers that are online
  ansible.builtin.command:
    cmd: stepdown cluster --json --config {{ stepdown_node.config | quote }}
  register: stepdown_cluster
  when: stepdown_service.status.ActiveState not in ['inactive', 'failed']
  check_mode: false
  changed_when: false
  failed_when: false

- name: Note this host's nodes
  ansible.builtin.set_fact:
    stepdown_local_ids: "{{ stepdown_ids.values() | map('int') | list }}"
    stepdown_is_identified: "{{ stepdown_node.id != '' }}"

# A broker that --limit or a lost connection has left out would keep running, and its stop would not wait.
- name: Check that the play includes every broker that is online
  ansible.builtin.assert:
    that: stepdown_left_out | length == 0 or not stepdown_hosts | map(attribute='stepdown_is_identified') is all
    fail_msg: >-
      A cluster shutdown stops all brokers, but no host of the play runs broker {{ stepdown_left_out | join(', ') }}.
      Add the missing hosts.
    quiet: true
  vars:
    stepdown_hosts: "{{ ansible_play_hosts | map('extract', hostvars) | list }}"
    stepdown_left_out: >-
      {{ (stepdown_cluster.stdout | default('{}', true) | from_json).brokers | default([])
         | selectattr('roles', 'search', 'broker') | map(attribute='id')
         | difference(stepdown_hosts | map(attribute='stepdown_local_ids') | flatten) }}
  any_errors_fatal: true

# On every host, because a cluster without a quorum cannot record it.
- name: Declare the cluster shutdown
  ansible.builtin.command:
    cmd: stepdown drain --cluster-shutdown --config {{ stepdown_node.config | quote }} --reason 'Ansible shutdown'
  register: stepdown_declaration
  when: stepdown_service.status.ActiveState not in ['inactive', 'failed']
  changed_when: true
  ignore_errors: true
  ignore_unreachable: true

- name: Call the shutdown off if a host could not declare it
  when: stepdown_declarations | select('failed') | list | length + stepdown_declarations | select('unreachable') | list | length > 0
  vars:
    stepdown_declarations: "{{ ansible_play_hosts | map('extract', hostvars, 'stepdown_declaration') | list }}"
  block:
    - name: Undo the declaration
      ansible.builtin.command:
        cmd: stepdown drain --undo --config {{ stepdown_node.config | quote }}
      when: stepdown_declaration.rc | default(1) == 0
      changed_when: true

    - name: Report the failure
      ansible.builtin.fail:
        msg: >-
          No node was stopped, because a host could not declare the shutdown.
          {{ stepdown_declaration.stderr | default('', true) or stepdown_declaration.msg | default('')
             if stepdown_declaration.rc | default(1) != 0 else '' }}
