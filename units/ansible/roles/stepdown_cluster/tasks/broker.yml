---
- name: Copy the packages
  ansible.builtin.copy:
    src: "{{ item }}"
    dest: /var/cache/{{ (item | basename).split('_')[0] | replace('-debian12', '') }}.deb
    mode: "0644"
  loop: "{{ stepdown_debs }}"

# The module apt takes one file at a time, but the two packages must have the same version.
- name: Install the packages  # noqa: command-instead-of-module
  ansible.builtin.command:
    cmd: apt-get install --yes --no-install-recommends --option DPkg::Lock::Timeout=300 /var/cache/stepdown.deb /var/cache/stepdown-broker.deb
  environment: {DEBIAN_FRONTEND: noninteractive, LC_ALL: C, NEEDRESTART_SUSPEND: "1"}
  register: stepdown_installation
  changed_when: "'Setting up' in stepdown_installation.stdout"

- name: Create the configuration's directory
  ansible.builtin.file:
    path: /etc/stepdown
    state: directory
    mode: "0755"

- name: Copy the broker's credentials
  ansible.builtin.copy:
    src: "{{ item.value }}"
    dest: /etc/stepdown/{{ item.key }}
    group: stepdown
    mode: "0640"
  diff: false
  with_dict:
    ca.crt: "{{ stepdown_shared }}/ca.crt"
    tls.key: "{{ stepdown_own }}/tls.key"
    tls.crt: "{{ stepdown_own }}/tls.crt"
    admin.token: "{{ stepdown_shared }}/token"
    zookeeper.digest: "{{ stepdown_shared }}/digest"

- name: Write the configuration
  ansible.builtin.copy:
    content: "{{ stepdown_files[item] }}"
    dest: /etc/stepdown/{{ item }}.yaml
    group: stepdown
    mode: "0640"
    validate: /usr/sbin/stepdown-{{ item }} --check-config --config %s
  diff: false
  loop: [broker, sidecar]

- name: Find out whether the broker is running
  ansible.builtin.systemd:
    name: stepdown-broker
  register: stepdown_service

# A running broker proves that they exist. ZooKeeper is then not needed, and may be what this run repairs.
- name: Create the first users
  when: inventory_hostname == stepdown_brokers[0] and stepdown_service.status.ActiveState != 'active' and not ansible_check_mode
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
