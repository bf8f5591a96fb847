---
- name: Create the directory of the tunnel's drop-in
  ansible.builtin.file:
    path: /etc/systemd/system/stunnel@zookeeper.service.d
    state: directory
    mode: "0755"
  when: "'tunnel-unit.conf' in stepdown_stale"

- name: Write the tunnel's files
  ansible.builtin.import_tasks: write.yml
  vars:
    stepdown_writes: [stunnel@zookeeper]

# A broker keeps its session through this.
- name: Start or restart the tunnel
  ansible.builtin.systemd:
    name: stunnel@zookeeper
    daemon_reload: "{{ 'tunnel-unit.conf' in stepdown_stale }}"
    enabled: true
    state: "{{ 'restarted' if 'stunnel@zookeeper' in stepdown_restarts else 'started' }}"
  when: not ansible_check_mode
