---
# Several files hold a key or a password.
- name: Write the files of {{ stepdown_writes | join(', ') }}
  ansible.builtin.copy:
    content: "{{ stepdown_wanted[item].content }}"
    dest: "{{ stepdown_wanted[item].path }}"
    group: "{{ stepdown_wanted[item].group }}"
    mode: "{{ stepdown_wanted[item].mode }}"
    validate: "{{ stepdown_wanted[item].validate | default(omit) }}"
  diff: false
  loop: "{{ stepdown_wanted | dict2items | selectattr('value.part', 'in', stepdown_writes) | map(attribute='key') | select('in', stepdown_stale) | list }}"
