---
# Whatever has kept one node from returning, such as a bad configuration, may do the same to the next.
- name: Check that no earlier host has failed
  ansible.builtin.assert:
    that: stepdown_failed_hosts | length == 0
    fail_msg: No {{ stepdown_action }} was attempted, because it failed on {{ stepdown_failed_hosts | join(', ') }}.
    quiet: true
  vars:
    stepdown_failed_hosts: >-
      {{ ansible_play_hosts_all | map('extract', hostvars) | selectattr('stepdown_failed', 'defined')
         | map(attribute='inventory_hostname') | list }}

- name: Take this host's turn
  block:
    - name: Find out whether the unit is running
      ansible.builtin.systemd:
        name: "{{ stepdown_node.unit }}"
      register: stepdown_service

    # Otherwise the restart would ignore an edit of the unit. A reload could cost a stop that waits its hook.
    - name: Reload the unit's changed files
      ansible.builtin.systemd:
        daemon_reload: true
      when:
        - stepdown_action == 'restart'
        - stepdown_service.status.NeedDaemonReload == 'yes'
        - stepdown_service.status.ActiveState != 'deactivating'

    # If it fails, the command gives up the slot and its place in the queue. A restart of a stopped unit stops nothing,
    # and the cluster cannot tell a stopped controller from a slow one.
    # The host itself releases a slot that no stop uses, because the play may be interrupted at any time.
    - name: Wait until the node can stop safely
      ansible.builtin.shell:
        cmd: >-
          stepdown drain --wait --restart --before-stop --json --config {{ stepdown_node.config | quote }}
          --deadline {{ stepdown_deadline_seconds | int }}s --reason 'Ansible {{ stepdown_action }}' || exit;
          systemd-run --quiet --collect --on-active={{ stepdown_unused_seconds }} --timer-property=AccuracySec=1
          sh -c {{ stepdown_release_unused | quote }} || true
      register: stepdown_drain
      when: >-
        stepdown_action == 'reboot' or stepdown_node.id == ''
        or stepdown_service.status.ActiveState not in ['inactive', 'failed']
      changed_when: true

    # The hook judges the stop again, and would wait without a limit if another node had failed in between.
    - name: Restart Kafka
      ansible.builtin.command:
        cmd: timeout --verbose {{ stepdown_deadline_seconds | int }} systemctl restart {{ stepdown_node.unit | quote }}
      when: stepdown_action == 'restart'
      changed_when: true

    - name: Reboot the host
      ansible.builtin.reboot:
        reboot_command: systemctl reboot
        reboot_timeout: "{{ stepdown_deadline_seconds | int }}"
      when: stepdown_action == 'reboot'

    - name: Wait for the node
      ansible.builtin.import_tasks: await_node.yml
      when: not ansible_check_mode

    - name: Report the change that check mode has skipped
      ansible.builtin.debug:
        msg: The {{ stepdown_action }} would wait until {{ stepdown_node.unit }} can stop safely.
      when: ansible_check_mode
      changed_when: true

  rescue:
    - name: Keep the other hosts from continuing
      ansible.builtin.set_fact:
        stepdown_failed: >-
          {{ ansible_failed_task.name }}: {{ (stepdown_drain.stdout | default('{}', true) | from_json).message | default('')
             if stepdown_drain | default({}) is failed else '' }}
          {{ ansible_failed_result.stderr | default('', true) or ansible_failed_result.msg | default('') }}
          {% for holder in (stepdown_cluster.stdout | default('{}', true) | from_json).slot_holders | default([], true) %}
          Node {{ holder.broker }} still has the drain slot.
          {% endfor %}

    - name: Read the unit's state
      ansible.builtin.systemd:
        name: "{{ stepdown_node.unit }}"
      register: stepdown_service

    # A stop that systemd has begun cannot be cancelled, and must keep its place in the queue.
    - name: Release the drain slot
      ansible.builtin.command:
        cmd: stepdown drain --undo --config {{ stepdown_node.config | quote }}
      when: stepdown_drain.rc | default(1) == 0 and stepdown_service.status.SubState != 'stop'
      changed_when: true
      failed_when: false

    - name: Report the failure
      ansible.builtin.fail:
        msg: >-
          The {{ stepdown_action }} failed. {{ stepdown_failed }}
          {{ stepdown_node.unit }} is {{ stepdown_service.status.ActiveState }}.
          {{ stepdown_service.status.StatusText | default('') }}
