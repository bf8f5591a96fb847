---
- name: Write ZooKeeper's files
  ansible.builtin.import_tasks: write.yml
  vars:
    stepdown_writes: [zookeeper]

# Debian's package does this for its own directory. Other users must not read it, because it holds credentials.
- name: Create the data directory, with a link to the server's ID
  ansible.builtin.file:
    path: "{{ item.path }}"
    src: "{{ item.src | default(omit) }}"
    state: "{{ item.state }}"
    owner: zookeeper
    group: zookeeper
    mode: "{{ item.mode | default(omit) }}"
    follow: false
  loop:
    - {path: "{{ stepdown_data_dir }}", state: directory, mode: o-rwx}
    - {path: "{{ stepdown_data_dir }}/myid", state: link, src: /etc/zookeeper/conf/myid}
  when: stepdown_data_dir != '/var/lib/zookeeper' and not ansible_check_mode

- name: Start or restart ZooKeeper
  ansible.builtin.systemd:
    name: zookeeper
    daemon_reload: "{{ 'zookeeper.service' in stepdown_stale }}"
    enabled: true
    state: "{{ 'restarted' if 'zookeeper' in stepdown_restarts else 'started' }}"
  when: not ansible_check_mode
