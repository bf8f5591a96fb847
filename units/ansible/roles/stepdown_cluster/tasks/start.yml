---
# Only once: the cluster owns admin's password from then on, so a later run must not undo a change.
- name: Create the first users
  when: inventory_hostname == stepdown_brokers[0] and not ansible_check_mode
  environment: {STEPDOWN_ZOOKEEPER_DIGEST_FILE: /etc/stepdown/zookeeper.digest}
  block:
    - name: List the users
      ansible.builtin.command:
        cmd: stepdown users list --json --zookeeper {{ stepdown_connect }} --timeout {{ stepdown_deadline_seconds | int }}
      register: stepdown_users
      changed_when: false

    - name: Close the znodes, and store the passwords
      ansible.builtin.command:
        cmd: stepdown users set {{ item }} --protect-znodes --mechanism SCRAM-SHA-512 --zookeeper {{ stepdown_connect }} --timeout 60
        stdin: "{{ lookup('file', stepdown_shared + '/' + item) }}"
      no_log: true
      changed_when: true
      when: "'broker' not in (stepdown_users.stdout | from_json).users | map(attribute='user')"
      loop: [admin, broker]

- name: Start the broker
  ansible.builtin.systemd:
    name: stepdown-broker
    enabled: true
    state: started
  when: not ansible_check_mode
