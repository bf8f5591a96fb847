---
stepdown_protect_command: "{{ ['stepdown', 'protect', '--json'] + ([stepdown_unit] if stepdown_unit else []) + stepdown_protect_arguments }}"
stepdown_package_copy: /var/cache/stepdown.{{ stepdown_package.split('.') | last }}
# From steps/find_unit.yml.
stepdown_node: "{{ stepdown_plan.stdout | from_json }}"
