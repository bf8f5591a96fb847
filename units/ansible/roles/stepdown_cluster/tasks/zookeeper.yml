---
- name: Write ZooKeeper's files
  ansible.builtin.import_tasks: write.yml
  vars:
    stepdown_writes: [zookeeper]

- name: Start or restart ZooKeeper
  ansible.builtin.systemd:
    name: zookeeper
    daemon_reload: "{{ 'zookeeper.service' in stepdown_stale }}"
    enabled: true
    state: "{{ 'restarted' if 'zookeeper' in stepdown_restarts else 'started' }}"
  when: not ansible_check_mode
