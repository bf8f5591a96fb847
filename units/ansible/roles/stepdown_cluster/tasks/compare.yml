---
- name: List the outdated units and the checksums
  ansible.builtin.script:
    cmd: outdated-units {{ stepdown_wanted.values() | map(attribute='path') | join(' ') }}
  register: stepdown_outdated
  check_mode: false
  changed_when: false

- name: Note the files that differ
  ansible.builtin.set_fact:
    stepdown_stale: >-
      {% set names = [] %}{% for name, file in stepdown_wanted.items()
         if [file.path, file.mode, file.group, file.content | hash('sha256')] | join(' ') not in stepdown_outdated.stdout_lines
      %}{% set _ = names.append(name) %}{% endfor %}{{ names }}
