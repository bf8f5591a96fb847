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
