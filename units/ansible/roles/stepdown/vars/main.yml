---
stepdown_protect_command: "{{ ['stepdown', 'protect', '--json'] + ([stepdown_unit] if stepdown_unit else []) + stepdown_protect_arguments }}"
stepdown_package_copy: /var/cache/stepdown.{{ stepdown_package.split('.') | last }}
# From steps/find_unit.yml: pairs of a configuration file and its unit, and each file's node ID.
stepdown_protected: "{{ stepdown_configs.stdout | regex_findall('(?m)^(.*):broker.unit: *[^A-Za-z0-9 ]?([A-Za-z0-9_.@-]+)') }}"
stepdown_ids: "{{ dict(stepdown_configs.stdout | regex_findall('(?m)^(.*):broker.id: *[^A-Za-z0-9 -]?([0-9]+)')) }}"
stepdown_matches: >-
  {{ stepdown_protected | selectattr(1, 'in', [stepdown_unit, stepdown_unit + '.service']) | list
     if stepdown_unit else stepdown_protected }}
stepdown_node:
  config: "{{ stepdown_matches[0][0] }}"
  unit: "{{ stepdown_matches[0][1] }}"
  id: "{{ stepdown_ids.get(stepdown_matches[0][0], '') }}"
# Undoes the drain if the same process still runs this long after it was cleared. If the play was only slow, the stop's
# hook waits for the slot again.
stepdown_unused_seconds: 60
stepdown_release_unused: >-
  systemctl is-active --quiet {{ stepdown_node.unit | quote }}
  && systemctl show --property InvocationID {{ stepdown_node.unit | quote }}
  | grep -qx InvocationID={{ stepdown_service.status.InvocationID | default('') }}
  && stepdown drain --status --json --config {{ stepdown_node.config | quote }} | grep -Eq '"state": ?"(cleared|drained)"'
  && stepdown drain --undo --config {{ stepdown_node.config | quote }} || true
