---
- name: Copy the packages
  ansible.builtin.copy:
    src: "{{ item }}"
    dest: /var/cache/{{ (item | basename).split('_')[0] | replace('-debian12', '') }}.deb
    mode: "0644"
  loop: "{{ stepdown_debs }}"
  register: stepdown_copies

# The module apt takes one file at a time, but the two packages must have the same version.
- name: Install the packages  # noqa: command-instead-of-module no-handler
  ansible.builtin.command:
    cmd: >-
      apt-get install --yes --allow-downgrades --no-install-recommends --option DPkg::Lock::Timeout=300
      /var/cache/stepdown.deb /var/cache/stepdown-broker.deb
  environment: {DEBIAN_FRONTEND: noninteractive, LC_ALL: C, NEEDRESTART_SUSPEND: "1"}
  register: stepdown_installation
  when: stepdown_copies is changed or 'uninstalled' in stepdown_state.stdout_lines
  changed_when: "'Setting up' in stepdown_installation.stdout"

- name: Create the configuration's directory
  ansible.builtin.file:
    path: /etc/stepdown
    state: directory
    mode: "0755"
  when: "'broker' in stepdown_stale"

- name: Write the broker's and the sidecar's files
  ansible.builtin.import_tasks: write.yml
  vars:
    stepdown_writes: [credentials, token, stepdown-broker, stepdown-sidecar]
