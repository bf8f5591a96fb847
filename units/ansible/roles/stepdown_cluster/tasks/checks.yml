---
- name: Check the inventory
  vars:
    stepdown_all_ids: "{{ stepdown_members | map('extract', hostvars) | map(attribute='stepdown_id', default=0) | map('int') | list }}"
  ansible.builtin.assert:
    that:
      - stepdown_brokers | length >= 3 and stepdown_servers | length >= 3
      - stepdown_all_ids | select('gt', 0) | unique | length == stepdown_members | length
      - stepdown_rack is defined or inventory_hostname not in stepdown_brokers
    fail_msg: >-
      The groups brokers and zookeeper each need three or more hosts. Give each host a different positive stepdown_id,
      and each broker a stepdown_rack.
    quiet: true

- name: Check the control node's files
  ansible.builtin.assert:
    that:
      - stepdown_debs | length == 2
      - stepdown_debs | map('basename') | select('match', 'stepdown-broker') | list | length == 1
      - (stepdown_own + '/tls.crt') is file
    fail_msg: >-
      Put one version of the packages stepdown and stepdown-broker, for one architecture, in {{ stepdown_packages }}, and run:
      stepdown credentials --dir {{ stepdown_credentials | quote }} --hosts {{ stepdown_members | sort | join(',') }}
    quiet: true

- name: Warn of passwords that Ansible reads as an inventory
  ansible.builtin.debug:
    msg: Ansible lists the passwords in {{ stepdown_credentials }} as hosts. Rename that directory to .credentials.
  when: stepdown_inventory_is_directory and stepdown_credentials == inventory_dir + '/credentials'

# Other passwords would lock the brokers out, and another ensemble could lose the metadata.
- name: Check that the host is new or belongs to this cluster
  ansible.builtin.shell:
    cmd: |
      identity=$(cat)  # Ansible fails if the script exits without reading it
      if [ -e /etc/stepdown-cluster ]; then
          printf '%s\n' "$identity" | diff /etc/stepdown-cluster - >&2 && exit
          echo "The playbook cannot change these. Use the previous inventory and credentials." >&2
      elif [ -e /etc/stepdown/broker.yaml ] || [ -e /var/lib/zookeeper/version-2 ]; then
          echo "This host has a broker or ZooKeeper data that the playbook did not set up. Use another host." >&2
      else
          exit 0
      fi
      exit 1
    stdin: "{{ stepdown_identity | trim }}"
  check_mode: false
  changed_when: false

- name: Record the cluster on the host
  ansible.builtin.copy:
    content: "{{ stepdown_identity }}"
    dest: /etc/stepdown-cluster
    mode: "0600"
