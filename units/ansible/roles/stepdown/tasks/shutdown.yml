---
# A later batch could hold brokers whose controllers have stopped already.
- name: Check that the play has no serial
  ansible.builtin.assert:
    that: ansible_play_batch | length == ansible_play_hosts | length
    fail_msg: A cluster shutdown stops all hosts together. Remove serial from the play.
    quiet: true

- name: Find the unit
  ansible.builtin.import_tasks: steps/find_unit.yml

- name: Read the unit's state
  ansible.builtin.systemd:
    name: "{{ stepdown_node.unit }}"
  register: stepdown_service

- name: Declare the shutdown
  ansible.builtin.import_tasks: steps/declare.yml

- name: Shut down the nodes that are running
  when: stepdown_service.status.ActiveState not in ['inactive', 'failed']
  any_errors_fatal: true
  block:
    - name: Find out whether the node is a dedicated controller
      ansible.builtin.command:
        cmd: grep -q ^X-StepdownController= /etc/systemd/system/{{ stepdown_node.unit | quote }}.d/stepdown.conf
      register: stepdown_controller
      check_mode: false
      changed_when: false
      failed_when: stepdown_controller.rc > 1

    # Kafka's own shutdown needs the controllers.
    - name: Stop the brokers
      ansible.builtin.import_tasks: steps/stop.yml
      when: stepdown_controller.rc != 0

    - name: Stop the dedicated controllers
      ansible.builtin.import_tasks: steps/stop.yml
      when: stepdown_controller.rc == 0
