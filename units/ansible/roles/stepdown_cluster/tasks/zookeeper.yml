---
- name: Write ZooKeeper's files
  ansible.builtin.copy:
    content: "{{ item.content }}\n"
    dest: /etc/zookeeper/{{ item.name }}
    group: zookeeper
    mode: "0640"
  diff: false
  no_log: "{{ item.name == 'server.pem' }}"
  loop:
    - {name: server.pem, content: "{{ stepdown_pem }}"}
    - {name: ca.pem, content: "{{ lookup('file', stepdown_shared + '/ca.crt') }}"}
    - {name: conf/myid, content: "{{ stepdown_id }}"}
    - {name: conf/zoo.cfg, content: "{{ lookup('template', 'zoo.cfg.j2') }}"}
  loop_control:
    label: "{{ item.name }}"

- name: Install ZooKeeper's unit
  ansible.builtin.copy:
    src: zookeeper.service
    dest: /etc/systemd/system/
    mode: "0644"
  register: stepdown_zookeeper_unit

- name: Start ZooKeeper
  ansible.builtin.systemd:
    name: zookeeper
    daemon_reload: "{{ stepdown_zookeeper_unit.changed }}"
    enabled: true
    state: started
