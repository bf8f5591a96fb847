---
- name: Write the tunnel's files
  ansible.builtin.copy:
    content: "{{ item.content }}\n"
    dest: /etc/stunnel/{{ item.name }}
    mode: "0600"
  diff: false
  no_log: "{{ item.name == 'broker.pem' }}"
  loop:
    - {name: broker.pem, content: "{{ stepdown_pem }}"}
    - {name: ca.pem, content: "{{ lookup('file', stepdown_shared + '/ca.crt') }}"}
    - {name: zookeeper.conf, content: "{{ lookup('template', 'tunnel.conf.j2') }}"}
  loop_control:
    label: "{{ item.name }}"

- name: Install the tunnel's drop-in
  ansible.builtin.copy:
    src: tunnel-unit.conf
    dest: /etc/systemd/system/stunnel@zookeeper.service.d/
    mode: "0644"
  register: stepdown_tunnel_unit

- name: Start the tunnel
  ansible.builtin.systemd:
    name: stunnel@zookeeper
    daemon_reload: "{{ stepdown_tunnel_unit.changed }}"
    enabled: true
    state: started
