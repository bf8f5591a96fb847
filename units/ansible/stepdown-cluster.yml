---
# Sets up or updates a secured cluster on Debian hosts. See docs/operating/production.md.
- name: Set up what is new or out of service
  hosts: brokers:zookeeper
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles: [stepdown_cluster]

- name: Restart what has changed, one host at a time
  hosts: brokers:zookeeper
  become: true
  gather_facts: false
  any_errors_fatal: true
  serial: 1
  tasks:
    - name: Take this host's turn
      ansible.builtin.import_role:
        name: stepdown_cluster
        tasks_from: restart

- name: Set up the applications
  hosts: brokers
  gather_facts: false
  tasks:
    - name: Apply their file
      ansible.builtin.import_role:
        name: stepdown_cluster
        tasks_from: apply
