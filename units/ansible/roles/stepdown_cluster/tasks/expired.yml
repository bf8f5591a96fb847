---
# With expired certificates, only the old connections work. A server or tunnel that restarted alone could not reconnect.
- name: Find out whether ZooKeeper serves an expired certificate
  ansible.builtin.script: expired-certificates
  register: stepdown_expired
  when: not ansible_check_mode
  changed_when: false

- name: Restart those servers and all tunnels together  # noqa: command-instead-of-module
  ansible.builtin.command:
    cmd: systemctl restart stunnel@zookeeper {{ stepdown_expired.stdout_lines | select('eq', 'zookeeper') | join }}
  when: stepdown_members | map('extract', hostvars) | map(attribute='stepdown_expired.stdout', default='') | select('search', 'zookeeper') | list | length > 0
  changed_when: true
